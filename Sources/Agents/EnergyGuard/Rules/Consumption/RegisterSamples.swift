import JSON
import Wire

/// The values of one energy register that consumption is computed from.
///
/// Each quarter of an hour keeps its first, last, lowest and highest sample. The first and last fix the quarter's borders. The other
/// two differ from them only where the register falls, and are then the values on both sides of a reset. It also keeps the
/// sample with the highest power, which explains the step of a short load. Each is the extreme of a total order,
/// so the result depends only on the set of samples inserted, never on their order or repetition.
package struct RegisterSamples: Equatable, Sendable {
    /// What a meter showed at one moment.
    package struct Sample: Comparable, Sendable {
        /// Milliseconds since 1970.
        package let atMs: Int64
        /// The register.
        package let kwh: Double
        /// The power in the register's direction, by which its steps are validated; 0 if the meter reports none.
        package let kw: Double

        /// Rounds to a milliwatt-hour and a watt, so that a stored sample takes about ten bytes.
        package init(atMs: Int64, kwh: Double, kw: Double = 0) {
            self.atMs = atMs
            self.kwh = (kwh * 1e6).rounded() / 1e6
            self.kw = (abs(kw) * 1e3).rounded() / 1e3
        }

        /// Orders by time, and samples of one moment by value.
        package static func < (left: Self, right: Self) -> Bool {
            (left.atMs, left.kwh, left.kw) < (right.atMs, right.kwh, right.kw)
        }

        fileprivate var quarter: Int64 { CivilTime.floorDivide(atMs, QuarterEnergy.lengthMs) }
    }

    /// The retained samples in ascending order.
    package private(set) var samples: [Sample] = []

    /// Collects samples, given in any order.
    package init(_ samples: some Sequence<Sample> = []) {
        for sample in samples.sorted() { insert(sample) }
    }

    /// Adds a sample. The cost grows with the number of samples in later quarters.
    package mutating func insert(_ sample: Sample) {
        guard let newest = samples.last, newest.quarter >= sample.quarter else { return samples.append(sample) }
        let end = samples.lastIndex { $0.quarter <= sample.quarter }.map { $0 + 1 } ?? 0
        let start = samples[..<end].lastIndex { $0.quarter < sample.quarter }.map { $0 + 1 } ?? 0
        var (first, last, lowest, highest, busiest) = (sample, sample, sample, sample, sample)
        for other in samples[start..<end] {
            (first, last) = (min(first, other), max(last, other))
            if (other.kwh, other) < (lowest.kwh, lowest) { lowest = other }
            if (other.kwh, other) > (highest.kwh, highest) { highest = other }
            if (other.kw, other) > (busiest.kw, busiest) { busiest = other }
        }
        samples.removeSubrange(start..<end)
        for kept in [last, highest, busiest, lowest, first].sorted(by: >)
        where start == samples.count || samples[start] != kept {
            samples.insert(kept, at: start)
        }
    }

    /// Adds all samples of another collection.
    package mutating func merge(_ other: Self) { self = Self(samples + other.samples) }

    /// Adds the samples of another collection if both can be of one register. Returns false and changes nothing if they contradict
    /// each other. One additional fall is allowed: the meter may have been reset between the two.
    mutating func absorb(_ other: Self) -> Bool {
        guard let first = other.samples.first, let last = other.samples.last else { return true }
        let start = samples.firstIndex { $0.quarter >= first.quarter } ?? samples.count
        let end = samples[start...].firstIndex { $0.quarter > last.quarter } ?? samples.count
        let neighbourhood = max(0, start - 1)..<min(samples.count, end + 1)
        let own = Array(samples[neighbourhood])
        let merged = (own + other.samples).sorted()
        func faults(_ samples: [Sample]) -> (falls: Int, conflicts: Int) {
            let steps = zip(samples, samples.dropFirst())
            return (steps.count { $1.kwh < $0.kwh }, steps.count { $1.atMs == $0.atMs && $1.kwh != $0.kwh })
        }
        let (together, here, there) = (faults(merged), faults(own), faults(other.samples))
        guard together.falls <= here.falls + there.falls + 1, together.conflicts <= here.conflicts + there.conflicts
        else { return false }
        samples.replaceSubrange(neighbourhood, with: Self(merged).samples)
        return true
    }

    /// Drops the samples that `other` has.
    package mutating func subtract(_ other: Self) { samples.removeAll(where: other.samples.contains) }
}

extension RegisterSamples: Codable {
    /// Writes three packed series: time, register and power.
    package func encode(to encoder: any Encoder) throws {
        try PackedSeries([samples.map { Double($0.atMs) }, samples.map(\.kwh), samples.map(\.kw)]).encode(to: encoder)
    }

    /// Refuses series that hold anything else.
    package init(from decoder: any Decoder) throws {
        let series = try PackedSeries.timed(from: decoder, count: 3, expected: "times, registers and powers")
        self.init(series[0].indices.map { Sample(atMs: Int64(series[0][$0]), kwh: series[1][$0], kw: series[2][$0]) })
    }
}

extension PackedSeries {
    /// Reads `count` series of finite values, of which the first holds times between 1970 and 9999. Refuses anything else.
    static func timed(from decoder: any Decoder, count: Int, expected: String) throws -> [[Double]] {
        let series = try PackedSeries(from: decoder).series
        guard series.count == count, series.joined().allSatisfy(\.isFinite),
            series[0].allSatisfy((0..<2.5e14).contains)
        else {
            throw DecodingError.dataCorrupted(
                .init(codingPath: decoder.codingPath, debugDescription: "expected \(expected)"))
        }
        return series
    }
}
