import Glibc

/// Watches one series for what no table of usual values shows: jumps, level shifts, slow drift, flat lines, a new rhythm.
///
/// It is causal and takes constant time and memory for each value. It compares the mean over short times with that over longer ones,
/// how much the values change from one to the next, and each value with its time of day and week. Every comparison is
/// scored against its own past (``DeviationTail``, ``DeviationPeak``); the rarest one counts.
package struct SeriesModel: Equatable, Sendable {
    /// What the model says about a value.
    package struct Surprise: Equatable, Sendable {
        /// An estimate of the negative decimal logarithm of the share of values that deviate as far.
        package var score: Double
        /// The comparison with the highest score.
        package var kind: AnomalyKind
        /// The value that was compared; of a drift the mean of a day.
        package var value: Double
        /// Where values were expected. A flat line or a change of variability may lie within it.
        package var expected: ClosedRange<Double>
    }

    /// Two means of one quantity, over a short and a longer time, and how far apart they have been.
    private struct Comparison: Equatable {
        var short = 0.0
        var long = 0.0
        var tail = DeviationTail()
        var peak = DeviationPeak()

        mutating func score(_ deviation: Double, floor: Double, steps: Double) -> Double {
            let score = max(tail.score(deviation, floor: floor), peak.score(deviation, floor: floor, delay: steps))
            // An anomaly that widens the range lifts the floor above the tail's quantile, and would seem to last for days.
            return abs(deviation) > floor ? score : 0
        }
    }

    /// The score of what happens once in some thousand values. Rules that estimate no probability give it where they apply.
    static let rareScore = 3.5

    /// Values in the short means of the level; the longer ones are five times as long.
    private static let levelSteps = [3.0, 12, 48]
    /// Values in the short means of the changes; the longer ones are ten times as long.
    private static let changeSteps = [12.0, 48]
    /// Values in the mean that single values are compared with.
    private static let spikeSteps = 5.0
    /// Values in the mean distance from the time of day.
    private static let seasonSteps = 6.0
    /// Changes of the level below this share of the range are noise.
    private static let leastLevel = 0.005
    /// Differences from the last weeks below this share of the range are noise.
    private static let leastWeekly = 0.1

    private var count = 0.0
    private var (lowest, highest) = (0.0, 0.0)
    private var previous = 0.0
    private var recentMean = 0.0
    private var spikes = DeviationPeak()
    private var levels = Array(repeating: Comparison(), count: levelSteps.count)
    private var changes = Array(repeating: Comparison(), count: changeSteps.count)
    /// By time of day and by time of week: weekends make the first deviations much larger than the second.
    private var seasons = [Comparison(), Comparison()]
    private var flatLine = FlatLine()
    private var drift = WeeklyDrift()
    private var profile = SeasonProfile()

    /// A model that has seen nothing.
    package init() {}

    private var width: Double { highest - lowest }

    /// Takes in a value of a half hour of the week, 0 (Monday 00:00) to 335, and says how unusual it is.
    package mutating func handle(_ value: Double, halfHour: Int) -> Surprise {
        if count == 0 {
            (lowest, highest, previous, recentMean) = (value, value, value, value)
            for index in levels.indices { (levels[index].short, levels[index].long) = (value, value) }
        }
        count += 1
        (lowest, highest) = (min(lowest, value), max(highest, value))
        var rarest = Surprise(score: 0, kind: .jump, value: value, expected: value...value)
        let dailyDrift = compareDays(value, halfHour: halfHour)
        compareLevels(&rarest)
        compareChanges(&rarest)
        compareSeasons(&rarest, halfHour: halfHour)
        previous = value
        guard let dailyDrift else { return rarest }
        return Surprise(
            score: max(rarest.score, Self.rareScore), kind: .drift, value: dailyDrift.mean,
            expected: dailyDrift.expected)
    }

    private mutating func compareLevels(_ rarest: inout Surprise) {
        let (value, floor) = (rarest.value, width * Self.leastLevel)
        let spike = spikes.score(value - recentMean, floor: floor, delay: 1)
        rarest.raise(to: spike, .jump, around: recentMean, levels[0].tail)
        recentMean += (value - recentMean) / Self.spikeSteps
        for (index, steps) in Self.levelSteps.enumerated() {
            levels[index].short += (value - levels[index].short) / min(count, steps)
            let centre = levels[index].long
            levels[index].long += (value - centre) / min(count, steps * 5)
            let score = levels[index].score(levels[index].short - centre, floor: floor, steps: steps)
            rarest.raise(to: score, .jump, around: centre, levels[index].tail)
        }
    }

    private mutating func compareChanges(_ rarest: inout Surprise) {
        let change = abs(rarest.value - previous) / max(width, 1e-12)
        for (index, steps) in Self.changeSteps.enumerated() {
            changes[index].short += (change - changes[index].short) / min(count, steps)
            let ratio = log((changes[index].short + 0.002) / (changes[index].long + 0.002))
            changes[index].long += (change - changes[index].long) / min(count, steps * 10)
            guard count > 50 else { continue }
            let score = changes[index].score(ratio, floor: 0.5, steps: steps)
            rarest.raise(to: score, .variability, around: levels[0].long, levels[0].tail)
        }
        // Means of equal readings differ by their rounding.
        let length = flatLine.handle(isRepeated: change < 1e-9)
        guard length >= 1, width > 0 else { return }
        rarest.raise(to: Self.rareScore + log10(length), .flatLine, around: levels[0].long, levels[0].tail)
    }

    private mutating func compareSeasons(_ rarest: inout Surprise, halfHour: Int) {
        guard let (usual, isWeekly) = profile.handle(rarest.value, halfHour: halfHour) else { return }
        let (index, least) = isWeekly ? (1, Self.leastWeekly) : (0, Self.leastLevel)
        seasons[index].short += (rarest.value - usual - seasons[index].short) / Self.seasonSteps
        let score = seasons[index].score(seasons[index].short, floor: width * least, steps: Self.seasonSteps)
        rarest.raise(to: score, .levelShift, around: usual, seasons[index].tail)
    }

    /// Must be called before the profile has seen the value.
    private mutating func compareDays(_ value: Double, halfHour: Int) -> WeeklyDrift.Found? {
        if let last = profile.halfHour.map({ $0 / Baseline.slotsPerDay }), last != halfHour / Baseline.slotsPerDay {
            drift.endDay(weekday: last, floor: width * Self.leastLevel)
        }
        drift.add(value)
        return drift.found
    }
}

extension SeriesModel.Surprise {
    /// Takes over a comparison's score when it is higher.
    fileprivate mutating func raise(to score: Double, _ kind: AnomalyKind, around centre: Double, _ tail: DeviationTail)
    {
        guard score > self.score, centre.isFinite, tail.usual >= 0 else { return }
        (self.score, self.kind, expected) = (score, kind, centre - tail.usual...centre + tail.usual)
    }
}

extension SeriesModel: Codable {
    private enum CodingKeys: String, CodingKey {
        case numbers, profile
    }

    /// Writes the profile, and all other numbers as one text (``PackedFields``).
    package func encode(to encoder: any Encoder) throws {
        var fields: [Double?] = [count, lowest, highest, previous, recentMean]
        fields += spikes.fields + flatLine.fields + drift.fields
        for part in levels + changes + seasons {
            fields += [part.short, part.long] + part.tail.fields + part.peak.fields
        }
        var container = encoder.container(keyedBy: CodingKeys.self)
        try PackedFields.encode(fields, to: container.superEncoder(forKey: .numbers))
        try container.encode(profile, forKey: .profile)
    }

    /// Reads them; throws `DecodingError` when a number is missing.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        profile = try container.decode(SeasonProfile.self, forKey: .profile)
        var fields = try PackedFields(from: container.superDecoder(forKey: .numbers))
        (count, lowest, highest) = (try fields.nextKnown(), try fields.nextKnown(), try fields.nextKnown())
        (previous, recentMean) = (try fields.nextKnown(), try fields.nextKnown())
        (spikes, flatLine, drift) = (try DeviationPeak(&fields), try FlatLine(&fields), try WeeklyDrift(&fields))
        func next(_: Comparison) throws -> Comparison {
            try Comparison(
                short: fields.nextKnown(), long: fields.nextKnown(), tail: DeviationTail(&fields),
                peak: DeviationPeak(&fields))
        }
        (levels, changes, seasons) = (try levels.map(next), try changes.map(next), try seasons.map(next))
    }
}
