import EnergyGuardRules
import Tables
import Wire

/// What the values of a channel show in the order of time, over all floors.
struct SeriesTraits {
    /// What the values alone say that they are.
    enum Shape {
        /// They rise, apart from rare faults.
        case rising
        /// They rise, and fall back at midnight.
        case risingDaily
        /// They go up and down.
        case varying
        case unclear
    }

    private static let stepsMax = 1_000

    private(set) var count = 0
    private(set) var span: ClosedRange<Int64>?
    private(set) var firstStepMs: Int64?
    private(set) var sum = 0.0
    private(set) var negatives = 0
    private(set) var positives = 0
    /// Whether negative values are measurements. A single whole one, such as -1 or -9999, is an error code.
    private(set) var isSigned = false
    /// The lengths that the file states for its intervals, up to a few.
    private(set) var lengthsMs: Set<Int64> = []
    /// Points that have the time of the one before and another value, and the lines and the time of the first pair.
    private(set) var conflicts: (count: Int, lines: [Int], firstMs: Int64) = (0, [], 0)
    /// Points that repeat the one before.
    private(set) var repeats = 0
    /// What ``FinestCursor`` found.
    private(set) var overlaps: (totals: Int, unexplainedLine: Int?, shortenedLine: Int?) = (0, nil, nil)
    /// The points from 23:00 to 03:00, and how many of them are not zero. Counting stops at the first that is not.
    private var night = (points: 0, active: 0)
    /// Points that are stamped with the last second of a minute, or the last minute of a quarter of an hour.
    private var lastMoments = 0
    private var steps: [Int64: Int] = [:]
    private var stepCount = 0
    /// Unlike `falls`, this includes the rows that share a time.
    private var fallsBetweenRows = 0
    private var firstNegative: Double?
    private var lowest: SeriesPoint?
    /// The largest magnitude of the values that differ from `lowest`.
    private var otherMagnitude = 0.0
    // Zeros and negative values, which registers show as faults, are left out of these.
    private var rises = 0
    private var falls = 0
    private var restarts = 0
    private var positiveSum = 0.0
    private var movement = 0.0
    private var growth = (amount: 0.0, ms: Int64(0))

    init(channel: Int, in recording: Recording, zone: CivilZone) throws(FileProblem) {
        for floor in recording.floors {
            guard var cursor = recording.cursor(channel: channel, floor: floor) else { continue }
            var (previous, previousPositive): (SeriesPoint?, SeriesPoint?)
            while let point = try cursor.next() {
                defer { previous = point }
                if let previous, point.value < previous.value { fallsBetweenRows += 1 }
                if let previous, previous.ms == point.ms {
                    addDuplicate(point, of: previous)
                    continue
                }
                add(point, stepMs: previous.map { point.ms - $0.ms })
                if night.active == 0, !(3..<23).contains(zone.localMs(atMs: point.ms) / 3_600_000 % 24) {
                    night = (night.points + 1, point.value == 0 ? 0 : 1)
                }
                guard point.value > 0 else { continue }
                if let previousPositive { addChange(from: previousPositive, to: point, zone: zone) }
                previousPositive = point
            }
            overlaps = (
                overlaps.totals + cursor.totals, overlaps.unexplainedLine ?? cursor.unexplainedLine,
                overlaps.shortenedLine ?? cursor.shortenedLine
            )
        }
    }

    /// The most frequent distance of two points, to the second.
    var stepMs: Int64? { steps.max { ($0.value, $1.key) < ($1.value, $0.key) }?.key }

    /// Whether the points keep to a grid, apart from gaps and changes of the interval.
    var isRegular: Bool {
        guard let stepMs else { return false }
        let even = steps.filter { step, _ in
            abs(step - stepMs) * 8 <= stepMs || step % stepMs == 0 && stepMs % 60_000 == 0 && step <= 8 * stepMs
                || stepMs % step == 0 && step >= 300_000
        }
        return 10 * even.values.reduce(0, +) >= 8 * stepCount
    }

    /// Whether times such as `00:14:59` stand for the end of their interval.
    var stampsLastMoments: Bool { stepMs ?? 0 >= 299_000 && 10 * lastMoments >= 9 * count }

    /// The mean change from point to point as a share of the mean value. A register that has run for a while has very little.
    var relativeChange: Double { positiveSum > 0 ? movement / positiveSum : 0 }
    /// Whether the values are zero in every night and not by day, as those of solar panels are.
    var followsTheSun: Bool { night.points >= 4 && night.active == 0 && positives >= 3 }

    /// Whether a row stands for a day or more.
    var isDaily: Bool { lengthsMs.min() ?? stepMs ?? 0 >= 23 * 3_600_000 }

    /// The first negative value that is over a hundred times as large as all others, as an error code such as -999.9 is.
    var negativeOutlier: SeriesPoint? {
        lowest.flatMap { otherMagnitude > 0 && -$0.value > 100 * otherMagnitude ? $0 : nil }
    }

    var neverFalls: Bool { falls == 0 && rises > 0 }

    /// Whether this is one register whose times have lost their seconds. The rows of two registers would fall in every minute.
    var risesWithinMinutes: Bool { shape == .rising && stepMs ?? .max <= 60_000 && 20 * fallsBetweenRows <= count }

    var shape: Shape {
        if falls > 0, falls == restarts, rises >= 3 * falls, stepMs ?? 0 < CivilTime.dayMs / 2 { return .risingDaily }
        if 10 * falls <= rises, rises >= 12 || rises >= 4 && relativeChange < 0.02 {
            return isSigned ? .unclear : .rising
        }
        return falls >= 2 && 4 * falls >= rises + falls && relativeChange >= 0.005 ? .varying : .unclear
    }

    /// The mean power in the unit of the values, or in that unit per hour.
    func meanRate(as form: ChannelMeaning.Form) -> Double {
        let mean = count == 0 ? 0 : abs(sum) / Double(count)
        switch form {
        case .meanPower, .instantPower: return mean
        case .usage: return mean * 3_600_000 / Double(lengthMs)
        case .register, .dailyCounter: return growth.ms == 0 ? 0 : growth.amount * 3_600_000 / Double(growth.ms)
        }
    }

    /// The time that the values cover if they have this form, in milliseconds.
    func coveredMs(as form: ChannelMeaning.Form) -> Int64 {
        form == .usage || form == .meanPower ? Int64(count) * lengthMs : Int64(span?.count ?? 0)
    }

    private var lengthMs: Int64 { lengthsMs.min() ?? stepMs ?? 3_600_000 }

    /// Whether a counter that falls between these times may have been reset for a new day. Its row at midnight may still show the old one.
    static func spansMidnight(from earlierMs: Int64, to laterMs: Int64, zone: CivilZone) -> Bool {
        earlierMs - 300_000 < ConsumptionPeriod.day.start(of: laterMs, zone: zone)
    }

    /// The moment that a time such as `00:14:59` or `00:14` stands for.
    static func roundedUp(_ ms: Int64) -> Int64 {
        ms % 60_000 >= 59_000 ? ms + 60_000 - ms % 60_000 : ms % 900_000 == 840_000 ? ms + 60_000 : ms
    }

    private mutating func add(_ point: SeriesPoint, stepMs: Int64?) {
        count += 1
        sum += point.value
        span = min(point.ms, span?.lowerBound ?? point.ms)...max(point.ms, span?.upperBound ?? point.ms)
        if Self.roundedUp(point.ms) != point.ms { lastMoments += 1 }
        if let lengthMs = point.lengthMs, lengthsMs.count < 8 { lengthsMs.insert(lengthMs) }
        if point.value > 0 { (positives, positiveSum) = (positives + 1, positiveSum + point.value) }
        if point.value < lowest?.value ?? 0 {
            (otherMagnitude, lowest) = (max(otherMagnitude, -(lowest?.value ?? 0)), point)
        } else if point.value != lowest?.value {
            otherMagnitude = max(otherMagnitude, abs(point.value))
        }
        if point.value < 0 {
            negatives += 1
            isSigned = isSigned || point.value != firstNegative ?? point.value || point.value != point.value.rounded()
            firstNegative = point.value
        }
        guard let stepMs else { return }
        let rounded = max(1_000, (stepMs + 500) / 1_000 * 1_000)
        firstStepMs = firstStepMs ?? rounded
        stepCount += 1
        if steps.count < Self.stepsMax || steps[rounded] != nil { steps[rounded, default: 0] += 1 }
    }

    private mutating func addDuplicate(_ point: SeriesPoint, of previous: SeriesPoint) {
        guard point.value != previous.value else {
            repeats += 1
            return
        }
        if conflicts.count == 0 { conflicts = (0, [Int(previous.line), Int(point.line)], point.ms) }
        conflicts.count += 1
    }

    private mutating func addChange(from previous: SeriesPoint, to point: SeriesPoint, zone: CivilZone) {
        let change = point.value - previous.value
        movement += abs(change)
        if change >= 0 { growth = (growth.amount + change, growth.ms + point.ms - previous.ms) }
        if change > 0 { rises += 1 }
        guard change < 0 else { return }
        falls += 1
        if falls == restarts + 1, 2 * point.value <= previous.value,
            Self.spansMidnight(from: previous.ms, to: point.ms, zone: zone)
        {
            restarts += 1
        }
    }
}
