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
        // A backlog may begin with duplicates in the middle of a quarter. The start of the gap has the whole quarter.
        if atMs == start.atMs { return start.beginsQuarterExactly }
        guard atMs > start.atMs, atMs - start.atMs <= QuarterMeter.estimatedFromMs, reading.kwh <= kwhMax ?? .infinity
        else { return false }
        return past.map { !(start.atMs...atMs).contains($0.atMs) } ?? true
    }

    /// Whether late readings have gone through the gap from its start to beyond a reading. Counting it would change only some
    /// quarters, and the sum would be wrong.
    func isFilled(upTo reading: Reading, by past: PastReadings) -> Bool {
        past.start.atMs <= start.atMs && past.hasEstimates == nil && start.atMs <= reading.timestampMs
            && reading.timestampMs <= min(past.atMs, end.atMs)
    }

    /// Whether it begins between the late readings so far and the next one.
    func startLies(between past: PastReadings, and reading: Reading) -> Bool {
        past.atMs < start.atMs && start.atMs < reading.timestampMs
    }

    /// What was used between late readings and the gap's end, once they have come close enough for that to be no estimate.
    func quarters(behind past: PastReadings) -> [QuarterEnergy] {
        isNearEnd(past) ? past.quarters(upTo: end).map(\.asCorrection) : []
    }

    /// Has late readings take in the next one. Near the end its quarters replace those that were joined without it.
    func take(_ reading: Reading, into past: inout PastReadings) -> [QuarterEnergy] {
        let corrects = isNearEnd(past) && reading.timestampMs < end.atMs
        let quarters = past.take(reading)
        return corrects ? quarters.map(\.asCorrection) : quarters
    }

    /// Ends the gap where late readings begin that have filled its last part, when an older one comes: a backlog may be sent newest part
    /// first.
    mutating func shorten(to past: PastReadings, before reading: Reading) {
        let first = past.start
        guard isNearEnd(past), end.restKwh != nil, first.restKwh != nil, reading.timestampMs < first.atMs,
            start.atMs < first.atMs, first.atMs < end.atMs
        else { return }
        end = first
    }

    private func isNearEnd(_ past: PastReadings) -> Bool {
        past.atMs >= start.atMs && end.atMs - past.atMs <= QuarterMeter.estimatedFromMs
    }
}
