import EnergyGuardRules
import Wire

/// The energy of each day as a gateway will report it, from the values of a register in the order of time. It holds a few months of
/// samples at most.
struct DailyEnergy {
    /// A register may show wrong values for a week and then return, so a day is summed with this much before and after it.
    private static let contextMs = 16 * CivilTime.dayMs
    private static let windowMs = 120 * CivilTime.dayMs

    private let zone: CivilZone
    private let isSummed: Bool
    private var samples = MeterSamples()
    private var summedUntilMs = Int64.min
    private var nextSumAtMs: Int64?
    /// The kWh of each direction, by the number of the local day since 1970.
    private(set) var days: [EnergyFlow: [Int64: Double]] = [:]
    /// The number of quarters of an hour whose energy is in doubt, and the start of the first.
    private(set) var doubts: (count: Int, firstMs: Int64)?

    init(zone: CivilZone, isSummed: Bool) { (self.zone, self.isSummed) = (zone, isSummed) }

    mutating func add(_ reading: Reading) {
        let atMs = reading.timestampMs
        samples.insert(reading, atMs: atMs)
        guard let dueMs = nextSumAtMs, atMs >= dueMs else {
            nextSumAtMs = nextSumAtMs ?? atMs + Self.windowMs
            return
        }
        sum(untilMs: ConsumptionPeriod.day.start(of: atMs - Self.contextMs, zone: zone))
        func recent(_ flow: EnergyFlow) -> RegisterSamples {
            let all = samples[flow].samples
            return RegisterSamples(all[(all.lastIndex { $0.atMs <= summedUntilMs - Self.contextMs } ?? 0)...])
        }
        samples = MeterSamples(drawn: recent(.drawn), exported: recent(.exported))
        nextSumAtMs = atMs + Self.windowMs
    }

    /// Sums the remaining days.
    mutating func finish() { sum(untilMs: .max) }

    private mutating func sum(untilMs: Int64) {
        for flow in [EnergyFlow.drawn, .exported] {
            let curve =
                isSummed
                ? EnergyCurve(cumulative: samples[flow].samples)
                : EnergyCurve(samples[flow], opposite: samples[flow.opposite])
            for quarter in curve.quarters(in: summedUntilMs..<untilMs) {
                let day = CivilTime.floorDivide(zone.localMs(atMs: quarter.startMs), CivilTime.dayMs)
                days[flow, default: [:]][day, default: 0] += quarter.kwh
                guard quarter.doubt != nil else { continue }
                doubts = ((doubts?.count ?? 0) + 1, min(doubts?.firstMs ?? .max, quarter.startMs))
            }
        }
        summedUntilMs = untilMs
    }
}
