/// Energy that a floor used in a quarter of an hour.
///
/// Every local hour of every time zone begins at a quarter, and quarters can be added up in any order: those of the past may be brought in
/// when the present is long known.
package struct QuarterEnergy: Equatable, Sendable {
    /// Its length, ms.
    package static let lengthMs: Int64 = 900_000

    /// How much is known of a quarter.
    package enum Quality: Int, Comparable, Codable, Sendable {
        /// The meter began or ended within it.
        case partial
        /// The meter said nothing around it: energy is spread evenly over a longer time.
        case estimated
        /// Measured from beginning to end.
        case measured
        /// The same as `estimated`, but there was a reading at its very beginning.
        case measuredBegin
        /// And at its very end.
        case measuredEnd
        /// Measured, with late readings where energy had been spread evenly over up to an hour.
        case corrected

        /// Of a quarter whose borders are known so well.
        fileprivate init(begin: Self, end: Self) {
            self =
                switch (begin, end) {
                case (.partial, _), (_, .partial): .partial
                case (.measured, .measured): .measured
                case (.measured, _): .measuredBegin
                case (_, .measured): .measuredEnd
                default: .estimated
                }
        }

        /// Whether a sum that begins with the quarter is exact there.
        var beginsExactly: Bool { self >= .measured || self == .measuredBegin }

        /// Whether a sum that ends with the quarter is exact there.
        var endsExactly: Bool { self >= .measured || self == .measuredEnd }

        private var rank: Int {
            switch self {
            case .partial: 0
            case .estimated: 1
            case .measuredBegin, .measuredEnd: 2
            case .measured: 3
            case .corrected: 4
            }
        }

        /// Whether less is known.
        package static func < (left: Self, right: Self) -> Bool { left.rank < right.rank }
    }

    /// Its first moment, ms since 1970.
    package var startMs: Int64
    /// kWh.
    package var kwh: Double
    /// How much is known of it.
    package var quality: Quality

    /// A quarter with these values.
    package init(startMs: Int64, kwh: Double, quality: Quality) {
        self.startMs = startMs
        self.kwh = kwh
        self.quality = quality
    }

    /// The same, to replace what was measured with fewer readings.
    var asCorrection: QuarterEnergy {
        QuarterEnergy(startMs: startMs, kwh: kwh, quality: quality == .measured ? .corrected : quality)
    }

    /// Whether it says more about the same quarter than `other`. Of two that were measured as well, energy that was left out at first is
    /// taken from the other. A correction replaces the one before, which had fewer readings.
    package func isBetter(than other: QuarterEnergy) -> Bool {
        guard quality == other.quality else { return quality > other.quality }
        return quality == .corrected || kwh > other.kwh && (quality == .partial || other.kwh == 0)
    }
}

/// Divides the energy that a meter counts into quarters of an hour.
package struct QuarterMeter: Equatable, Sendable {
    /// Over a longer time without readings, ms, the energy at a quarter's end is an estimate.
    static let estimatedFromMs: Int64 = 3_600_000
    /// The largest decrease of a register that counts as jitter of its last digit, kWh.
    private static let jitterKwh = 1.0

    /// Time of the newest reading, ms since 1970.
    package private(set) var atMs: Int64
    private var usedKwh: Double
    /// What had been used when the quarter of the newest reading began, or when its first reading was made.
    private var beginKwh: Double
    private(set) var beginQuality: QuarterEnergy.Quality

    /// A meter at its first reading: `usedKwh` is what it has counted by then.
    package init(atMs: Int64, usedKwh: Double) {
        self.atMs = atMs
        self.usedKwh = usedKwh
        beginKwh = usedKwh
        beginQuality = atMs % QuarterEnergy.lengthMs == 0 ? .measured : .partial
    }

    /// The quarter that the newest reading lies in, as far as it goes; nil at its very beginning.
    package var current: QuarterEnergy? {
        let startMs = CivilTime.floorDivide(atMs, QuarterEnergy.lengthMs) * QuarterEnergy.lengthMs
        return atMs == startMs
            ? nil : QuarterEnergy(startMs: startMs, kwh: max(0, usedKwh - beginKwh), quality: .partial)
    }

    /// What had been used at a moment between the newest reading and the next one, kWh.
    func usedKwh(atMs ms: Int64, nextMs: Int64, nextKwh: Double) -> Double {
        usedKwh + Double(ms - atMs) / Double(nextMs - atMs) * (nextKwh - usedKwh)
    }

    /// Takes in a reading, and gives the quarters that have ended since the one before. An older reading changes nothing.
    /// - Parameter isEstimate: whether the reading was not made, but estimated.
    package mutating func pass(atMs nextMs: Int64, usedKwh nextKwh: Double, isEstimate: Bool = false) -> [QuarterEnergy]
    {
        guard nextMs > atMs else { return [] }
        // Energy was taken back: more than this quarter's cannot be, unless it is so little that what follows makes up for it.
        if nextKwh < beginKwh - Self.jitterKwh {
            self = QuarterMeter(atMs: nextMs, usedKwh: nextKwh)
            return []
        }
        let isLong = nextMs - atMs > Self.estimatedFromMs
        var quarters: [QuarterEnergy] = []
        var endMs = (CivilTime.floorDivide(atMs, QuarterEnergy.lengthMs) + 1) * QuarterEnergy.lengthMs
        while endMs <= nextMs {
            let kwh = usedKwh(atMs: endMs, nextMs: nextMs, nextKwh: nextKwh)
            let quality = isEstimate || isLong && endMs != nextMs ? QuarterEnergy.Quality.estimated : .measured
            quarters.append(
                QuarterEnergy(
                    startMs: endMs - QuarterEnergy.lengthMs, kwh: max(0, kwh - beginKwh),
                    quality: QuarterEnergy.Quality(begin: beginQuality, end: quality)))
            beginKwh = max(beginKwh, kwh)
            beginQuality = quality
            endMs += QuarterEnergy.lengthMs
        }
        atMs = nextMs
        usedKwh = nextKwh
        return quarters
    }
}

// An array, `[ms, kWh used, kWh used at the quarter's beginning, quality of that]`: it is kept for every floor.
extension QuarterMeter: Codable {
    /// Writes the array.
    package func encode(to encoder: any Encoder) throws {
        var values = encoder.unkeyedContainer()
        try values.encode(atMs)
        try values.encode(usedKwh)
        try values.encode(beginKwh)
        try values.encode(beginQuality)
    }

    /// Reads the array; a time that is no date is refused.
    package init(from decoder: any Decoder) throws {
        var values = try decoder.unkeyedContainer()
        atMs = try values.decodeMoment()
        usedKwh = try values.decode(Double.self)
        beginKwh = try values.decode(Double.self)
        beginQuality = try values.decode(QuarterEnergy.Quality.self)
    }
}
