/// A floor's readings from before its newest one, as somebody brings them in later: a meter's backlog, an imported file.
///
/// They change no alert, but the energy between them counts.
struct PastReadings: Equatable, Codable, Sendable {
    private var register: EnergyRegister
    private var quarters: QuarterMeter
    /// The first of them.
    private(set) var start: FirstReading

    /// True once energy between two of them was spread by estimate; nil before.
    private(set) var hasEstimates: Bool?

    /// Begins with a reading.
    init(_ reading: Reading) {
        start = FirstReading(atMs: reading.timestampMs, kwh: reading.kwh)
        register = EnergyRegister(kwh: reading.kwh, atMs: reading.timestampMs)
        quarters = QuarterMeter(atMs: reading.timestampMs, usedKwh: 0)
    }

    /// Goes on from where the floor's own readings stood before a gap.
    init(register: EnergyRegister, quarters: QuarterMeter) {
        start = FirstReading(atMs: register.lastMs, kwh: register.lastKwh)
        self.register = register
        self.quarters = quarters
    }

    /// Time of the newest of them, ms since 1970.
    var atMs: Int64 { quarters.atMs }

    /// Whether it is known what had been used when the quarter of the newest of them began.
    var beginsQuarterExactly: Bool { quarters.beginQuality == .measured }

    /// Whether a reading goes from the newest of them to a known one, or beyond it.
    func reaches(_ known: FirstReading, with reading: Reading) -> Bool {
        meets(known) && known.atMs <= reading.timestampMs
    }

    /// Takes in the next reading, and gives the quarters that it says something about. One that is older than the one before
    /// begins again.
    mutating func take(_ reading: Reading) -> [QuarterEnergy] {
        guard reading.timestampMs > quarters.atMs else {
            if reading.timestampMs < quarters.atMs { self = PastReadings(reading) }
            return []
        }
        guard register.take(kwh: reading.kwh, kw: reading.kw, atMs: reading.timestampMs) != nil else { return [] }
        if reading.timestampMs - quarters.atMs > QuarterMeter.estimatedFromMs { hasEstimates = true }
        start.follow(quarters, toMs: reading.timestampMs, usedKwh: register.usedKwh)
        let ended = quarters.pass(atMs: reading.timestampMs, usedKwh: register.usedKwh)
        return ended + (quarters.current.map { [$0] } ?? [])
    }

    /// Over a longer time, ms, the two may come from different meters, and the difference of their registers would say nothing.
    private static let joinedMs: Int64 = 24 * 3_600_000

    private func meets(_ first: FirstReading) -> Bool {
        quarters.atMs < first.atMs && first.atMs - quarters.atMs <= Self.joinedMs
    }

    /// The first reading that the floor is known by once older ones than these come: files may be brought in newest first.
    func first(before reading: Reading, _ known: FirstReading) -> FirstReading {
        reading.timestampMs < quarters.atMs && meets(known) ? start : known
    }

    /// What was used between the newest of them and the first reading behind them, when that comes soon after. The quarter that this
    /// reading lies in is made of both sides.
    func quarters(upTo first: FirstReading) -> [QuarterEnergy] {
        guard meets(first) else { return [] }
        var whole = self
        let quarters = whole.take(Reading(piano: 0, kwh: first.kwh, kw: 0, amp: 0, volt: 0, timestampMs: first.atMs))
        guard whole.atMs == first.atMs, let restKwh = first.restKwh else { return quarters }
        let usedKwh = whole.register.usedKwh + restKwh
        return quarters
            + whole.quarters.pass(atMs: first.quarterEndMs, usedKwh: usedKwh, isEstimate: first.isRestEstimated)
    }
}
