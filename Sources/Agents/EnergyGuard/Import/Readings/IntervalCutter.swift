import EnergyGuardRules

/// Gives each row its interval. It looks a few rows ahead, to tell a gap from a change of the meter's interval.
struct IntervalCutter: Sendable {
    enum Length: Sendable {
        case fixed(Int64)
        /// The distance of the rows decides, and this one is the most frequent.
        case usually(Int64)
        case calendar(ConsumptionPeriod)
    }

    struct Rule: Sendable {
        var length: Length
        var stamps: MeterFileOptions.Stamps
    }

    /// A longer distance is a new interval length when it occurs this often in a row.
    private static let repetitions = 3

    private let rule: Rule
    private let zone: CivilZone
    private var waiting: [MeterRow] = []
    private var previousMs: Int64?
    private var currentMs: Int64?

    init(_ rule: Rule, zone: CivilZone) { (self.rule, self.zone) = (rule, zone) }

    /// Adds a row, and returns an earlier one whose interval is now known.
    mutating func add(_ row: MeterRow) -> (row: MeterRow, interval: Range<Int64>)? {
        waiting.append(row)
        return waiting.count > Self.repetitions ? cutNext() : nil
    }

    /// Returns the oldest waiting row without looking further ahead.
    mutating func cutNext() -> (row: MeterRow, interval: Range<Int64>)? {
        guard let row = waiting.first else { return nil }
        let (ms, isStart) = (row.ms, rule.stamps == .start)
        defer { previousMs = waiting.removeFirst().ms }
        if let lengthMs = row.lengthMs { return (row, ms..<ms + lengthMs) }
        let lengthMs =
            switch rule.length {
            case .fixed(let lengthMs): lengthMs
            case .usually(let usualMs): measuredLengthMs(usualMs: usualMs)
            case .calendar(let period):
                isStart ? period.next(after: ms, zone: zone) - ms : ms - period.start(of: ms - 1, zone: zone)
            }
        return (row, isStart ? ms..<ms + lengthMs : ms - lengthMs..<ms)
    }

    private mutating func measuredLengthMs(usualMs: Int64) -> Int64 {
        let times = (rule.stamps == .end ? previousMs.map { [$0] } ?? [] : []) + waiting.map(\.ms)
        let distances = zip(times, times.dropFirst()).prefix(Self.repetitions).map { $1 - $0 }
        if distances.count == Self.repetitions, distances.allSatisfy({ $0 == distances[0] }) {
            currentMs = distances[0]
        }
        let lengthMs = currentMs ?? usualMs
        guard let distance = distances.first, distance > 0, 2 * distance < 3 * lengthMs else { return lengthMs }
        return distance
    }
}
