import EnergyGuardRules

/// Joins the messages of one device into readings.
///
/// A reading stays open for further messages until ``joinMs`` have passed or a value in it would be replaced. The state is stored
/// with its open reading, so a message can be acknowledged before the reading is complete.
struct DeviceState: Equatable, Sendable, Codable {
    /// A reading of floor 0, and whether its time is by the device's clock.
    typealias Joined = (reading: Reading, hasOwnTime: Bool)

    private struct OpenReading: Equatable, Sendable, Codable {
        var at: Int64
        var received: Int64
        /// Whether `at` is by the device's clock.
        var timed: Bool
        /// Whether a message of this reading gave the time itself.
        var stamped: Bool
    }

    private struct Clock: Equatable, Sendable, Codable {
        var shown: Int64
        var received: Int64
    }

    /// How far apart the messages of one reading may be, ms.
    static let joinMs: Int64 = 2_000
    /// How long a device's last timestamp also dates its messages that have none, ms.
    private static let clockLifeMs: Int64 = 600_000
    /// After this time without a register, ms, messages in quick succession are taken for the broker's backlog.
    private static let outageMs: Int64 = 300_000
    /// The longest time that such a backlog takes to arrive, ms.
    private static let backlogMs: Int64 = 30_000

    // These names are stored. Times are in ms since 1970.
    let format: DeviceFormat
    /// When its last message arrived.
    private(set) var seen: Int64 = 0
    /// What was wrong with its last message.
    private(set) var problem: String?
    private var values = DeviceValues()
    private var guessed = false
    private var open: OpenReading?
    /// Its times are as the device shows them.
    private var clock: Clock?
    private var offset: ClockOffset?
    private var lastReading: Int64?
    private var lastRegister: Int64?
    private var backlogSince: Int64?
    private var drawnCache: CachedRegister?
    private var exportedCache: CachedRegister?
    /// See ``MeterMessage/scriptFields``.
    private(set) var fields: [String: Double]?

    init(_ format: DeviceFormat) { self.format = format }

    /// The newest values, at the time of the last reading; nil unless the device is known to be a meter.
    var lastKnown: Reading? {
        let reading = values.lastKnown(atMs: open?.at ?? lastReading ?? seen)
        return isConfirmed && (!reading.isEmpty || problem != nil) ? reading : nil
    }

    /// ``problem``, or else that the device's clock is corrected.
    var notice: String? {
        guard problem == nil, let ms = offset?.ms, ms != 0 else { return problem }
        return
            "the device's clock is \((abs(ms) + 30_000) / 60_000) minutes \(ms > 0 ? "behind" : "ahead"), which is corrected: check it and its time zone"
    }

    private var offsetMs: Int64 { offset?.ms ?? 0 }
    private var isConfirmed: Bool { !guessed || values.hasThirdPhase }

    /// Adds a message and returns the readings that it completes.
    /// - Parameter isRetained: whether the broker kept the message from an unknown time. It makes a reading only if it has a
    ///   timestamp that is newer than the device's last.
    /// - Parameter isLive: whether the message has just arrived, so that `receivedMs` can correct the device's clock.
    mutating func add(
        _ message: MeterMessage, receivedMs: Int64, isRetained: Bool = false, isLive: Bool = true, zone: CivilZone
    ) -> [Joined] {
        (problem, guessed) = (message.problem, message.isGuess)
        fields = message.scriptFields ?? fields
        let shownMs = time(of: message, receivedMs: receivedMs, isLive: isLive && !isRetained, zone: zone)
        if isRetained, message.values.isEmpty || shownMs ?? .min <= clock?.shown ?? .min {
            if shownMs == nil { values.add(message, isOfUnknownAge: true) }
            if seen == 0 { seen = receivedMs }
            return []
        }
        seen = receivedMs
        // The time that a retained message has waited is no offset of the device's clock.
        if let shownMs { clock = Clock(shown: shownMs, received: isRetained ? shownMs + offsetMs : receivedMs) }
        let ownMs =
            shownMs
            ?? clock.flatMap {
                receivedMs - $0.received <= Self.clockLifeMs ? $0.shown + receivedMs - $0.received : nil
            }
        let next = OpenReading(
            at: ownMs.map { $0 + offsetMs } ?? receivedMs, received: receivedMs, timed: ownMs != nil,
            stamped: shownMs != nil)
        var joined: [Joined] = []
        if let current = open {
            let isOnlyTime = message.values.isEmpty && next.stamped
            let isSoon = receivedMs - current.received < Self.joinMs
            if isOnlyTime, !current.stamped, isSoon {
                open = next
            } else if isOnlyTime || message.isWhole || values.wouldOverwrite(message)
                || abs(next.at - current.at) > Self.joinMs
            {
                joined += close(isSuperseded: isSoon)
            }
        }
        if open == nil { open = next }
        values.add(message)
        if message.isWhole, !mayBeBacklog(next), offset?.isTentative != true { joined += close() }
        return joined
    }

    /// Whether a reading is open that no further message can join at `nowMs`.
    func isDue(nowMs: Int64) -> Bool { open.map { abs(nowMs - $0.received) >= Self.joinMs } ?? false }

    /// Returns the open reading.
    ///
    /// A backlog without timestamps keeps only its last register. The others would put the energy of the whole outage into the
    /// moment of their arrival, where a single one spreads it over the outage.
    mutating func close(isSuperseded: Bool = false) -> [Joined] {
        guard var current = open.take() else { return [] }
        // Messages that arrive in the same millisecond are different readings.
        if !current.timed, let lastReading, (0..<Self.backlogMs).contains(lastReading - current.at) {
            current.at = lastReading + 1
        }
        guard var reading = values.makeReading(atMs: current.at), isConfirmed else { return [] }
        lastReading = current.at
        if isSuperseded, mayBeBacklog(current) {
            backlogSince = backlogSince ?? current.received
            (reading.kwh, reading.exportedKwh) = (nil, nil)
        } else if reading.kwh != nil {
            (lastRegister, backlogSince) = (current.received, nil)
        }
        if format == .zigbee2mqtt { dropCachedRegisters(of: &reading) }
        return reading.isEmpty ? [] : [(reading, current.timed)]
    }

    private mutating func dropCachedRegisters(of reading: inout Reading) {
        var (drawn, exported) = (drawnCache ?? CachedRegister(), exportedCache ?? CachedRegister())
        let (kw, atMs) = (reading.kw ?? 0, reading.timestampMs)
        reading.kwh = drawn.fresh(reading.kwh, isFlowing: kw > 0, atMs: atMs)
        reading.exportedKwh = exported.fresh(reading.exportedKwh, isFlowing: kw < 0, atMs: atMs)
        (drawnCache, exportedCache) = (drawn, exported)
    }

    private func mayBeBacklog(_ reading: OpenReading) -> Bool {
        guard !reading.timed, let lastRegister else { return false }
        return reading.received - lastRegister > Self.outageMs
            && reading.received - (backlogSince ?? reading.received) < Self.backlogMs
    }

    /// The time that a message gives, ms since 1970. One that cannot be right is a ``problem``, and is not used.
    private mutating func time(of message: MeterMessage, receivedMs: Int64, isLive: Bool, zone: CivilZone) -> Int64? {
        let shownMs: Int64?
        switch message.time {
        case nil: return nil
        case .instant(let ms): shownMs = ms
        case .local(let ms): shownMs = zone.moment(localMs: ms, after: clock.map { $0.shown - 1 })
        }
        guard let shownMs else {
            problem = "the device's time does not exist in \(zone.name): check its time zone"
            return nil
        }
        if isLive {
            var offset = offset ?? ClockOffset()
            let isLocal = if case .local? = message.time { true } else { false }
            let correctionMs = offset.add(lagMs: receivedMs - shownMs, receivedMs: receivedMs, isLocal: isLocal)
            open?.at += correctionMs
            self.offset = offset
        }
        guard shownMs + offsetMs <= ReadingLimits().latestMs(nowMs: receivedMs) else {
            if shownMs > receivedMs + Self.joinMs {
                problem =
                    "the device's clock is \((shownMs - receivedMs + 30_000) / 60_000) minutes ahead: check it and its time zone"
            }
            return nil
        }
        return shownMs
    }
}
