/// Tracks since when the total and each phase have been beyond one limit.
///
/// A breach is pending until it has lasted the limit's duration, and any value within the limit ends it. Once confirmed, it ends
/// only with a value that is back by the hysteresis. A missing value neither confirms nor ends a breach.
struct LimitBreaches: Equatable, Codable, Sendable {
    private struct Breach: Equatable, Codable, Sendable {
        /// Nil for the total.
        let phase: PhaseName?
        /// The times of its first value, and of the last one while it was pending.
        var sinceMs: Int64
        var lastMs: Int64
        /// The time between its last two values. A meter may send one quantity more rarely than the others.
        var gapMs: Int64 = 0
        var isConfirmed = false

        enum CodingKeys: String, CodingKey {
            case phase
            case sinceMs = "since_ms"
            case lastMs = "last_ms"
            case gapMs = "gap_ms"
            case isConfirmed = "confirmed"
        }

        /// Adds a value beyond the limit. After an outage the time counts again, because the values in between are unknown.
        mutating func extend(toMs atMs: Int64, _ check: LimitCheck) {
            guard !isConfirmed else { return }
            let elapsedMs = atMs - lastMs
            if elapsedMs < 0 || elapsedMs > max(check.durationMs, 3 * max(gapMs, check.usualMs)) { sinceMs = atMs }
            if elapsedMs > 0 { gapMs = elapsedMs }
            lastMs = atMs
            isConfirmed = atMs - sinceMs >= check.durationMs
        }
    }

    private var items: [Breach] = []

    /// - Parameter alertSinceMs: the start of an alert that is firing although no breaches were stored. Release 0.1.0 raised it,
    ///   and judged only totals.
    init(alertSinceMs: Int64?) {
        items = alertSinceMs.map { [Breach(phase: nil, sinceMs: $0, lastMs: $0, isConfirmed: true)] } ?? []
    }

    var isEmpty: Bool { items.isEmpty }

    /// The start of the earliest confirmed breach.
    var sinceMs: Int64? { items.filter(\.isConfirmed).map(\.sinceMs).min() }

    /// Takes in a reading and returns what it means for the alert. The breach of a limit that no longer exists is dropped.
    mutating func judge(_ check: LimitCheck, atMs: Int64) -> AlertCondition.Judgement {
        let known = items
        items = check.channels.compactMap { channel in
            let present = known.first { $0.phase == channel.phase }
            guard let value = channel.value else { return present }
            guard channel.bound.isPassed(by: value) else {
                return present?.isConfirmed == true && !channel.bound.isCleared(by: value) ? present : nil
            }
            var breach = present ?? Breach(phase: channel.phase, sinceMs: atMs, lastMs: atMs)
            breach.extend(toMs: atMs, check)
            return breach
        }
        let confirmed = items.filter(\.isConfirmed).map(\.phase)
        guard !confirmed.isEmpty else { return .cleared }
        return check.finding(on: confirmed).map { .beyond($0) } ?? .undecided
    }
}
