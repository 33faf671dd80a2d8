/// The energy used in a quarter of an hour. Every local hour of every time zone begins at a quarter.
package struct QuarterEnergy: Equatable, Sendable {
    /// The length of a quarter.
    package static let lengthMs: Int64 = 900_000
    /// Readings this far apart still resolve a quarter; the extra minute allows for jitter.
    static let resolvingGapMs = lengthMs + 60_000

    /// How the register's value at a quarter's start or end is known.
    package enum Border: Sendable {
        /// The samples start or end inside the quarter, so part of its energy is missing.
        case unknown
        /// It is interpolated between samples that are over an hour apart, or across an outage in which the load changed.
        case estimated
        /// A sample lies on the border, or the samples around it are at most an hour apart.
        case measured
    }

    /// The quarter's first moment, in milliseconds since 1970.
    package var startMs: Int64
    /// Never negative.
    package var kwh: Double
    /// The border at `startMs`.
    package var start: Border
    /// The border to the next quarter.
    package var end: Border
    /// The longest time between two samples from which the quarter is interpolated; nil if that is not known.
    package var gapMs: Int64?
    /// Nil unless energy was removed, estimated or contradicted.
    package var doubt: EnergyDoubt?
    /// In a sum of meters, the energy of those that measured the quarter; nil for a single meter.
    var measuredPartKwh: Double?

    /// Creates a quarter.
    package init(startMs: Int64, kwh: Double, start: Border, end: Border) {
        (self.startMs, self.kwh, self.start, self.end) = (startMs, kwh, start, end)
    }

    /// Whether the samples cover only a part of the quarter.
    package var isPartial: Bool { start == .unknown || end == .unknown }

    /// The energy that may set a peak; nil if all of it is in doubt or interpolated.
    var measuredKwh: Double? {
        measuredPartKwh ?? (doubt == nil && start != .estimated && end != .estimated ? kwh : nil)
    }

    /// Lower is better. Gaps of up to an hour count as measured alike.
    fileprivate var coarseness: Int64 {
        if isPartial { return .max }
        if doubt != nil { return .max - 1 }
        return max(EnergyCurve.measuredGapMs, gapMs ?? (start == .measured && end == .measured ? 0 : .max - 2))
    }
}

extension [QuarterEnergy] {
    /// Adds the quarters of other sources, and returns all in order. One replaces a known quarter only if its samples are
    /// closer together, or as close where no energy was known.
    package func refined(by others: [QuarterEnergy]) -> [QuarterEnergy] {
        merging(others) { $1.coarseness < $0.coarseness || $1.coarseness == $0.coarseness && $0.kwh == 0 }
    }

    /// Adds the quarters of a less reliable source, and returns all in order. One replaces a known quarter only if that is partial.
    func completed(by others: [QuarterEnergy]) -> [QuarterEnergy] {
        merging(others) { $0.isPartial && !$1.isPartial }
    }

    /// Adds the quarters of a correction, and returns all in order. A partial one replaces no known quarter.
    func overridden(by others: [QuarterEnergy]) -> [QuarterEnergy] { merging(others) { !$1.isPartial } }

    private func merging(
        _ others: [QuarterEnergy], replaces: (_ known: QuarterEnergy, _ other: QuarterEnergy) -> Bool
    ) -> [QuarterEnergy] {
        guard !others.isEmpty else { return self }
        var quarters = Dictionary(map { ($0.startMs, $0) }) { first, _ in first }
        for other in others where quarters[other.startMs].map({ replaces($0, other) }) ?? true {
            quarters[other.startMs] = other
        }
        return quarters.values.sorted { $0.startMs < $1.startMs }
    }
}

extension Array {
    /// Returns the elements whose time lies within a range. The times must ascend.
    package func within(_ range: Range<Int64>, by timeMs: (Element) -> Int64) -> ArraySlice<Element> {
        func firstIndex(from ms: Int64) -> Int {
            var (low, high) = (0, count)
            while low < high {
                let middle = (low + high) / 2
                if timeMs(self[middle]) < ms { low = middle + 1 } else { high = middle }
            }
            return low
        }
        return self[firstIndex(from: range.lowerBound)..<firstIndex(from: range.upperBound)]
    }
}
