/// A time without readings that is so long that its energy is spread by estimate.
///
/// The meter may still send what it kept. Those readings are joined to the ones on both sides: otherwise the quarters at the ends would
/// keep their estimates, and the sum would differ from the register.
struct MeterGap: Equatable, Codable, Sendable {
    /// Where the readings stood before it.
    let start: PastReadings
    /// The first reading behind it.
    var end: FirstReading
    /// The highest register that belongs between the two; nil when the meter was reset meanwhile.
    private let kwhMax: Double?

    /// The gap between the last reading that `register` and `quarters` have, and `end`.
    init(register: EnergyRegister, quarters: QuarterMeter, end: FirstReading) {
        start = PastReadings(register: register, quarters: quarters)
        self.end = end
        kwhMax = end.kwh >= register.lastKwh ? end.kwh : nil
    }

    /// Whether a late reading is the first of the gap's, behind the late ones so far.
    func begins(with reading: Reading, after past: PastReadings?) -> Bool {
        let atMs = reading.timestampMs
        // A backlog may begin with readings that are known, and then lacks the beginning of their quarter.
        if atMs == start.atMs { return start.beginsQuarterExactly }
        guard atMs > start.atMs, atMs - start.atMs <= QuarterMeter.estimatedFromMs, reading.kwh <= kwhMax ?? .infinity
        else { return false }
        return past.map { !(start.atMs...atMs).contains($0.atMs) } ?? true
    }

    /// Whether it begins between the late readings so far and the next one.
    func startLies(between past: PastReadings, and reading: Reading) -> Bool {
        past.atMs < start.atMs && start.atMs < reading.timestampMs
    }

    /// What was used between late readings and the gap's end, once they have come close enough for that to be no estimate.
    func quarters(behind past: PastReadings) -> [QuarterEnergy] {
        end.atMs - past.atMs <= QuarterMeter.estimatedFromMs ? past.quarters(upTo: end) : []
    }
}
