/// A floor's last gaps of up to an hour, whose energy was spread evenly, and what the meter has sent of them since.
///
/// All quarters that a gap touches are corrected together or not at all: a single one would no longer fit its neighbours, and the sum
/// would differ from the register.
struct ShortGaps: Equatable, Codable, Sendable {
    private struct Gap: Equatable, Codable, Sendable {
        /// The time of the last reading before it, ms since 1970.
        let startMs: Int64
        /// What the register showed then.
        let startKwh: Double
        /// The first reading behind it.
        var end: FirstReading
        /// Goes on from the start with the late readings.
        var late: PastReadings
        /// kWh of the quarters that those have passed.
        var passed: [Double] = []

        /// Without a reset the register lies between those of both ends.
        func holds(_ reading: Reading) -> Bool {
            reading.timestampMs > startMs && reading.timestampMs < end.atMs
                && (end.kwh < startKwh || reading.kwh >= startKwh && reading.kwh <= end.kwh)
        }

        /// Nothing before the last quarter is over, or when one of them is not known from border to border.
        var corrected: [QuarterEnergy] {
            guard late.atMs > startMs, end.restKwh != nil else { return [] }
            let length = QuarterEnergy.lengthMs
            let firstMs = CivilTime.floorDivide(startMs, length) * length
            let all = passed + Self.measuredKwh(of: late.quarters(upTo: end))
            guard firstMs + Int64(all.count) * length == end.quarterEndMs else { return [] }
            return zip(Int64(0)..., all).map {
                QuarterEnergy(startMs: firstMs + $0 * length, kwh: $1, quality: .corrected)
            }
        }

        static func measuredKwh(of quarters: [QuarterEnergy]) -> [Double] {
            quarters.filter { $0.quality == .measured }.map(\.kwh)
        }
    }

    /// Gaps that are remembered. A backlog mostly follows its gap at once.
    private static let countMax = 3
    /// For how long they are, ms.
    private static let keptMs: Int64 = 86_400_000

    private var gaps: [Gap] = []

    /// Whether there is nothing to remember.
    var isEmpty: Bool { gaps.isEmpty }

    /// Notes a gap of any length between the last reading that `register` and `quarters` have, and `end`.
    mutating func add(register: EnergyRegister, quarters: QuarterMeter, end: FirstReading) {
        // The quarter in which one gap ends and the next begins fits the correction of only one of them.
        let open = gaps.last?.end.restKwh == nil ? gaps.popLast() : nil
        guard end.atMs - quarters.atMs <= QuarterMeter.estimatedFromMs else { return }
        if var same = open, same.startMs == quarters.atMs {
            // The reading that seemed to end it was in doubt.
            same.end = end
            return gaps.append(same)
        }
        let late = PastReadings(register: register, quarters: quarters)
        let gap = Gap(startMs: quarters.atMs, startKwh: register.lastKwh, end: end, late: late)
        gaps = gaps.suffix(Self.countMax - 1) + [gap]
    }

    /// Takes in the floor's newest reading before `meter` does, and gives the quarters that can be corrected from now on.
    mutating func follow(_ meter: QuarterMeter, toMs: Int64, usedKwh: Double) -> [QuarterEnergy] {
        gaps.removeAll { toMs - $0.end.atMs > Self.keptMs }
        guard let last = gaps.indices.last, gaps[last].end.follow(meter, toMs: toMs, usedKwh: usedKwh) else {
            return []
        }
        return gaps[last].corrected
    }

    /// Takes in a late reading, and gives the quarters that it corrects; nil when it belongs to none of the gaps.
    mutating func take(_ reading: Reading) -> [QuarterEnergy]? {
        guard let index = gaps.lastIndex(where: { $0.holds(reading) }) else { return nil }
        guard reading.timestampMs > gaps[index].late.atMs else { return [] }
        let quarters = gaps[index].late.take(reading)
        gaps[index].passed += Gap.measuredKwh(of: quarters)
        return gaps[index].corrected
    }
}
