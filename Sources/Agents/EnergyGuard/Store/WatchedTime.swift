/// Since when a detector has looked after the meters without a longer break, as it is kept under `energy:detector:watched`.
///
/// Nobody can say that a meter was silent while nobody was there: the cluster may have been off, or the detector's machine asleep, and
/// readings of that time may never have come.
struct WatchedTime: Equatable, Codable, Sendable {
    /// ms since 1970.
    private(set) var sinceMs: Int64
    /// When it was last noted, ms since 1970.
    private(set) var untilMs: Int64

    enum CodingKeys: String, CodingKey {
        case sinceMs = "since_ms"
        case untilMs = "until_ms"
    }

    /// Begins now.
    init(nowMs: Int64) { (sinceMs, untilMs) = (nowMs, nowMs) }

    /// Goes on until now, or begins again after a break of more than `breakMaxMs`.
    mutating func extend(nowMs: Int64, breakMaxMs: Int64) {
        if nowMs - untilMs > breakMaxMs { sinceMs = nowMs }
        untilMs = nowMs
    }
}
