import EnergyGuardRules
import Wire

/// The energy of each day as a gateway will report it, from the values of a register in the order of time. It holds a few months of
/// samples at most.
struct DailyEnergy {
    /// A register may show wrong values for a week and then return, so a day is summed with this much before and after it.
    private static let contextMs = 16 * CivilTime.dayMs
    private static let windowMs = 120 * CivilTime.dayMs

    private let zone: CivilZone
    private var register = RegisterSamples()
    private var summedUntilMs = Int64.min
    private var nextSumAtMs: Int64?
    /// By the number of the local day since 1970.
    private var days: [Int64: Double] = [:]

    init(zone: CivilZone) { self.zone = zone }

    mutating func add(kwh: Double, kw: Double?, atMs: Int64) {
        register.insert(RegisterSamples.Sample(atMs: atMs, kwh: kwh, kw: kw ?? 0))
        guard let dueMs = nextSumAtMs, atMs >= dueMs else {
            nextSumAtMs = nextSumAtMs ?? atMs + Self.windowMs
            return
        }
        sum(untilMs: ConsumptionPeriod.day.start(of: atMs - Self.contextMs, zone: zone))
        let first = register.samples.lastIndex { $0.atMs <= summedUntilMs - Self.contextMs } ?? 0
        register = RegisterSamples(register.samples[first...])
        nextSumAtMs = atMs + Self.windowMs
    }

    /// Returns kWh by the number of the local day since 1970.
    mutating func finish() -> [Int64: Double] {
        sum(untilMs: .max)
        return days
    }

    private mutating func sum(untilMs: Int64) {
        for quarter in EnergyCurve(register).quarters(in: summedUntilMs..<untilMs) {
            days[CivilTime.floorDivide(zone.localMs(atMs: quarter.startMs), CivilTime.dayMs), default: 0] += quarter.kwh
        }
        summedUntilMs = untilMs
    }
}
