/// The order of one floor's readings, by a clock that may be wrong.
///
/// A reading counts at the time of its stamp, or at the time at which it was received when the stamp lies ahead of that: a
/// single stamp from the future does not make the correct readings after it late. A clock that was set back is followed
/// once three readings in a row advance as the time does; the backlog of a meter that was offline comes faster than that.
package struct ReadingClock: Equatable, Sendable {
    /// Where a reading belongs.
    package enum Place: Equatable, Sendable {
        /// Behind all others: its time, ms since 1970, and the time since the one before, nil for the first.
        case next(atMs: Int64, elapsedMs: Int64?)
        /// The one before again.
        case duplicate
        /// Before the newest one.
        case late
    }

    private struct Late: Equatable, Sendable {
        var stampMs: Int64
        var receivedMs: Int64
        var count: Int
    }

    /// How many times as long as usual a pause is that makes a meter count as silent.
    private static let patience: Int64 = 3
    /// The longest that a meter keeps readings before it delivers them, ms: who brings in more, or older ones, brings in the past.
    private static let keptMaxMs: Int64 = 86_400_000
    /// The longest time that a reading is on its way, ms; what takes longer was kept by the meter.
    private static let lagMaxMs: Int64 = 60_000
    /// The longest usual time between two readings, ms: that of a meter of which there is only one.
    private static let intervalMaxMs: Int64 = 3_600_000
    /// Late readings in a row that are followed as a clock that was set back.
    private static let followed = 3

    /// Time of the newest reading, ms since 1970.
    package private(set) var lastMs: Int64?
    /// When it was received, ms since 1970.
    package private(set) var receivedMs: Int64?
    /// The usual time between two readings, ms; nil before the second one.
    package private(set) var intervalMs: Int64?
    /// The usual time between two deliveries, ms: a meter may send several readings at once. Nil while that is not known.
    private var deliveryMs: Int64?
    /// Time of the first reading of the first delivery, ms since 1970; nil once there is a second one.
    private var firstMs: Int64?
    /// The last pause between deliveries, when it was far longer than usual, ms.
    private var longPauseMs: Int64?
    /// Whether time passes here as it does in the readings: they are made now, whatever their stamps say. What somebody brings in
    /// from the past comes faster.
    private(set) var isInPace: Bool?
    private var lastStampMs: Int64?
    private var late: Late?

    /// A clock that has seen no reading.
    package init() {}

    /// Places a reading with the time on its stamp that was received at `receivedMs`, both ms since 1970.
    package mutating func place(stampMs: Int64, receivedMs: Int64) -> Place {
        let atMs = min(stampMs, receivedMs - (stampMs > receivedMs ? lagMs : 0))
        guard let lastMs, let lastStampMs else {
            accept(atMs, stampMs, receivedMs)
            firstMs = atMs
            return .next(atMs: atMs, elapsedMs: nil)
        }
        if stampMs == lastStampMs { return .duplicate }
        var elapsedMs = atMs - lastMs
        // Two stamps ahead of the clock that came together.
        if elapsedMs == 0 { elapsedMs = stampMs - lastStampMs }
        if elapsedMs <= 0 {
            guard let sinceMs = followsAClockSetBack(stampMs, receivedMs) else { return .late }
            elapsedMs = sinceMs
        } else {
            intervalMs = Self.average(of: intervalMs, with: elapsedMs)
        }
        noteDelivery(elapsedMs: elapsedMs, receivedMs: receivedMs)
        accept(atMs, stampMs, receivedMs)
        return .next(atMs: atMs, elapsedMs: elapsedMs)
    }

    /// How long the newest reading was on its way, ms: one whose stamp lies ahead was as long, and the next one must not seem late.
    private var lagMs: Int64 {
        guard let lastMs, let receivedMs, receivedMs - lastMs <= Self.lagMaxMs else { return 0 }
        return max(0, receivedMs - lastMs)
    }

    /// Stretched and shortened pauses move the average by little.
    private static func average(of known: Int64?, with newMs: Int64) -> Int64 {
        let known = known ?? newMs
        return known + (min(max(newMs, known / 4), known * 4) - known) / 8
    }

    /// Notes the first reading of a delivery; the others come with it.
    private mutating func noteDelivery(elapsedMs: Int64, receivedMs newMs: Int64) {
        guard let receivedMs, newMs > receivedMs else { return }
        firstMs = nil
        let pauseMs = newMs - receivedMs
        let isInPace = elapsedMs <= 2 * pauseMs
        if isInPace { noteDelivery(pauseMs: pauseMs) }
        self.isInPace = isInPace
    }

    private mutating func noteDelivery(pauseMs: Int64) {
        let isLong = deliveryMs.map { pauseMs >= Self.patience * $0 } ?? false
        if isLong, let longPauseMs {
            // Twice is no outage: it delivers more seldom now.
            deliveryMs = min(longPauseMs, pauseMs)
            self.longPauseMs = nil
        } else {
            deliveryMs = Self.average(of: deliveryMs, with: pauseMs)
            longPauseMs = isLong ? pauseMs : nil
        }
    }

    /// How often the meter delivers, as far as the first delivery shows it: one of an hour's readings comes once an hour.
    private var firstDeliveryMs: Int64? {
        guard let firstMs, let lastMs, let intervalMs, lastMs - firstMs <= Self.keptMaxMs else { return nil }
        return lastMs - firstMs + intervalMs
    }

    /// After what time without readings the meter counts as silent, ms: three of its usual pauses, at least `leastMs`. Nil when its readings
    /// are over a day old, and somebody brought them in.
    package func patienceMs(leastMs: Int64) -> Int64? {
        guard let lastMs, let receivedMs else { return nil }
        let intervalMs = intervalMs ?? Self.intervalMaxMs
        let patienceMs = max(leastMs, Self.patience * max(intervalMs, deliveryMs ?? firstDeliveryMs ?? 0))
        return isInPace == true || receivedMs - lastMs < max(patienceMs, Self.keptMaxMs) ? patienceMs : nil
    }

    private mutating func accept(_ atMs: Int64, _ stampMs: Int64, _ receivedMs: Int64) {
        lastMs = atMs
        lastStampMs = stampMs
        self.receivedMs = receivedMs
        late = nil
    }

    /// The time since the late reading before, when this one shows that the clock was set back.
    private mutating func followsAClockSetBack(_ stampMs: Int64, _ receivedMs: Int64) -> Int64? {
        // What was received before the newest reading comes again from the topic: it says nothing about the clock.
        guard let newestMs = self.receivedMs, receivedMs > newestMs else { return nil }
        guard let before = late, stampMs > before.stampMs else {
            late = Late(stampMs: stampMs, receivedMs: receivedMs, count: 1)
            return nil
        }
        let steps = (stamp: stampMs - before.stampMs, clock: receivedMs - before.receivedMs)
        let isInPace = steps.clock * 2 >= steps.stamp && steps.stamp * 2 >= steps.clock
        late = Late(stampMs: stampMs, receivedMs: receivedMs, count: isInPace ? before.count + 1 : 1)
        return isInPace && before.count + 1 >= Self.followed ? steps.stamp : nil
    }
}

extension ReadingClock: Codable {
    /// Writes its numbers as one text (``PackedFields``).
    package func encode(to encoder: any Encoder) throws {
        let times = [lastMs, receivedMs, intervalMs, deliveryMs, firstMs, longPauseMs, lastStampMs].map {
            $0.map(Double.init)
        }
        let inPace = isInPace.map { $0 ? 1.0 : 0 }
        let late = late.map { [Double($0.stampMs), Double($0.receivedMs), Double($0.count)] } ?? []
        try PackedFields.encode(times + [inPace] + late, to: encoder)
    }

    /// Reads them; what no such state has is refused.
    package init(from decoder: any Decoder) throws {
        var fields = try PackedFields(from: decoder)
        lastMs = try fields.nextMs()
        receivedMs = try fields.nextMs()
        intervalMs = try fields.nextMs()
        deliveryMs = try fields.nextMs()
        firstMs = try fields.nextMs()
        longPauseMs = try fields.nextMs()
        lastStampMs = try fields.nextMs()
        isInPace = try fields.next().map { $0 != 0 }
        guard !fields.isAtEnd else { return }
        late = Late(
            stampMs: try fields.nextKnownMs(), receivedMs: try fields.nextKnownMs(),
            count: Int(try fields.nextKnownMs()))
    }
}
