import JSON
import Wire

/// The power of a meter without an energy register, from which its consumption is integrated.
///
/// Each minute keeps its first and last sample, so the result depends only on the set of samples inserted, never on their order or
/// repetition. It is exact for a meter that reports every 30 s or less often.
package struct PowerSamples: Equatable, Sendable {
    /// The net power at one moment.
    package struct Sample: Comparable, Hashable, Sendable {
        /// Milliseconds since 1970.
        package let atMs: Int64
        /// Negative while the meter feeds the grid.
        package let kw: Double

        /// Rounds to a tenth of a watt, so that a stored sample takes about five bytes.
        package init(atMs: Int64, kw: Double) {
            self.atMs = atMs
            // Adding zero turns -0 into 0, which packs.
            self.kw = (kw * 1e4).rounded() / 1e4 + 0
        }

        /// Orders by time, and samples of one moment by value.
        package static func < (left: Self, right: Self) -> Bool { (left.atMs, left.kw) < (right.atMs, right.kw) }

        fileprivate var minute: Int64 { CivilTime.floorDivide(atMs, 60_000) }
    }

    /// The retained samples in ascending order.
    package private(set) var samples: [Sample] = []

    /// Collects samples, given in any order.
    package init(_ samples: some Sequence<Sample> = []) {
        for sample in samples.sorted() { insert(sample) }
    }

    /// Adds a sample. The cost grows with the number of samples in later minutes.
    package mutating func insert(_ sample: Sample) {
        let end = samples.lastIndex { $0.minute <= sample.minute }.map { $0 + 1 } ?? 0
        let start = samples[..<end].lastIndex { $0.minute < sample.minute }.map { $0 + 1 } ?? 0
        let (first, last) = (samples[start..<end].reduce(sample, min), samples[start..<end].reduce(sample, max))
        samples.replaceSubrange(start..<end, with: first == last ? [first] : [first, last])
    }
}

extension PowerSamples: Codable {
    /// Writes two packed series: time and power.
    package func encode(to encoder: any Encoder) throws {
        try PackedSeries([samples.map { Double($0.atMs) }, samples.map(\.kw)]).encode(to: encoder)
    }

    /// Refuses series that hold anything else.
    package init(from decoder: any Decoder) throws {
        let series = try PackedSeries.timed(from: decoder, count: 2, expected: "times and powers")
        self.init(zip(series[0], series[1]).map { Sample(atMs: Int64($0), kw: $1) })
    }
}
