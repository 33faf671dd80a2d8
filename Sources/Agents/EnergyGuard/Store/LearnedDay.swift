import EnergyGuardRules
import JSON

/// What is usual on a floor at one weekday, as it is kept under `energy:p{n}:baseline:{weekday}`.
///
/// A half hour is 13 numbers (``PackedNumbers``): which of the day it is, then count, mean and sum of squared distances of kw, amp, volt and
/// dkwh. There are at most 48, 7 KiB.
struct LearnedDay: Equatable, Sendable {
    /// The weekday, 0 (Monday) to 6.
    let weekday: Int
    /// The time zone that defines its half hours.
    let zoneName: String
    /// What is usual.
    let day: Baseline.Day
}

extension LearnedDay: Codable {
    private enum CodingKeys: String, CodingKey {
        case weekday, buckets
        case throughMs = "through_ms"
        case pastThroughMs = "past_through_ms"
        case zone = "time_zone"
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(weekday, forKey: .weekday)
        try container.encode(zoneName, forKey: .zone)
        try container.encodeIfPresent(day.throughMs, forKey: .throughMs)
        try container.encodeIfPresent(day.pastThroughMs, forKey: .pastThroughMs)
        var numbers: [Double] = []
        for slot in 0..<Baseline.slotsPerDay {
            guard let bucket = day[slot] else { continue }
            numbers.append(Double(slot))
            for metric in Metric.allCases {
                numbers += [Double(bucket[metric].count), bucket[metric].mean, bucket[metric].squaredDistances]
            }
        }
        try container.encode(PackedNumbers(numbers), forKey: .buckets)
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        weekday = try container.decode(Int.self, forKey: .weekday)
        zoneName = try container.decode(String.self, forKey: .zone)
        var day = Baseline.Day(
            throughMs: try container.decodeIfPresent(Int64.self, forKey: .throughMs),
            pastThroughMs: try container.decodeIfPresent(Int64.self, forKey: .pastThroughMs))
        var numbers = try container.decode(PackedNumbers<Double>.self, forKey: .buckets).values.makeIterator()
        func damaged(_ what: String) -> DecodingError {
            .dataCorruptedError(forKey: .buckets, in: container, debugDescription: what)
        }
        guard (0..<7).contains(weekday) else { throw damaged("a weekday that is none: \(weekday)") }
        while let number = numbers.next() {
            guard let slot = Int(exactly: number), (0..<Baseline.slotsPerDay).contains(slot), day[slot] == nil else {
                throw damaged("a half hour that is not in the day, or there twice")
            }
            var bucket = Baseline.Bucket()
            for metric in Metric.allCases {
                guard let count = numbers.next().flatMap(Int.init(exactly:)), let mean = numbers.next(),
                    let squares = numbers.next(),
                    let statistics = RunningStatistics(count: count, mean: mean, squaredDistances: squares)
                else { throw damaged("numbers of \(metric.rawValue) that no series has") }
                bucket[metric] = statistics
            }
            day[slot] = bucket
        }
        self.day = day
    }
}
