import EnergyGuardRules
import Testing

@testable import EnergyGuard

/// Meters that show only their register.
struct MeanPowerTests {
    private func powers(_ readings: [(minute: Int64, kwh: Double)]) -> [Double] {
        var mean = MeanPower()
        let filled = mean.filled(
            readings.map { minute, kwh in
                Reading(piano: 1, kwh: kwh, volt: 230, timestampMs: minute * 60_000)
            })
        #expect(filled.allSatisfy { abs(($0.amp ?? .nan) - ($0.kw ?? .nan) * 1_000 / 230) < 1e-9 })
        return filled.compactMap(\.kw).map { ($0 * 100).rounded() / 100 }
    }

    @Test func thePowerIsWhatTheRegisterMovedBy() {
        #expect(powers([(0, 100), (15, 100.575), (30, 100.575), (45, 101.125)]) == [2.3, 2.3, 0, 2.2])
        // Three kilowatts on a register of whole kWh, read every minute: nobody draws 60.
        let whole = powers((0..<600).map { (Int64($0), (Double($0) / 20).rounded(.down)) })
        #expect(whole.allSatisfy { (2.7...3.3).contains($0) }, "\(whole)")
        #expect(powers([(0, 100), (15, 0.5), (30, 1.125)]) == [2.5, 2.5, 2.5])
    }

    /// Two kilowatts, on a meter that has run for years.
    @Test(arguments: [
        // It shows 0 until it has begun, or for a moment in between.
        [0, 48_213.001, 48_213.501, 48_214.001], [48_213.001, 48_213.501, 0, 48_214.501, 48_215.001],
        [48_213.001, 0, 0, 48_214.501, 48_215.001],
        // An error code.
        [11.001, 11.501, -1, 12.501, 13.001],
        // Another meter.
        [211.001, 211.501, 48_213.001, 48_213.501, 48_214.001],
    ])
    func aRegisterThatJumpsIsNoPower(registers: [Double]) {
        let powers = powers(registers.enumerated().map { (Int64($0) * 15, $1) })
        #expect(powers.allSatisfy { $0 <= 4 } && powers.suffix(2) == [2, 2], "\(powers)")
    }

    @Test func aLargeBuildingIsBelieved() {
        #expect(powers((0..<5).map { (Int64($0) * 15, 7_000 + Double($0) * 500) }).suffix(3) == [2_000, 2_000, 2_000])
    }
}
