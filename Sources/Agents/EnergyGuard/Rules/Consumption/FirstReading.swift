/// The reading with which a floor became known, or its meter came back after a gap. Late readings are joined to it.
struct FirstReading: Equatable, Sendable {
    /// Its time, ms since 1970.
    let atMs: Int64
    /// What the register showed.
    let kwh: Double
    /// What had been counted by then, kWh.
    private let usedKwh: Double
    /// What was used from then to the end of its quarter of an hour, kWh; nil until that is over.
    private(set) var restKwh: Double?
    /// Whether that quarter ended in a long time without readings.
    private(set) var isRestEstimated = false

    init(atMs: Int64, kwh: Double, usedKwh: Double = 0) {
        self.atMs = atMs
        self.kwh = kwh
        self.usedKwh = usedKwh
    }

    /// The end of its quarter, ms since 1970; its own time when it lies between two.
    var quarterEndMs: Int64 {
        CivilTime.floorDivide(atMs - 1, QuarterEnergy.lengthMs) * QuarterEnergy.lengthMs + QuarterEnergy.lengthMs
    }

    /// Takes in a later reading before `meter` does. True when its quarter ends between the two.
    @discardableResult
    mutating func follow(_ meter: QuarterMeter, toMs: Int64, usedKwh nextKwh: Double) -> Bool {
        guard meter.atMs < quarterEndMs, quarterEndMs <= toMs else { return false }
        restKwh = max(0, meter.usedKwh(atMs: quarterEndMs, nextMs: toMs, nextKwh: nextKwh) - usedKwh)
        isRestEstimated = toMs - meter.atMs > QuarterMeter.estimatedFromMs && toMs != quarterEndMs
        return true
    }
}

extension FirstReading: Codable {
    func encode(to encoder: any Encoder) throws {
        try PackedFields.encode([Double(atMs), kwh, usedKwh, restKwh] + (isRestEstimated ? [1] : []), to: encoder)
    }

    init(from decoder: any Decoder) throws {
        var fields = try PackedFields(from: decoder)
        atMs = try fields.nextKnownMs()
        kwh = try fields.nextKnown()
        (usedKwh, restKwh) = fields.isAtEnd ? (0, nil) : (try fields.nextKnown(), try fields.next())
        isRestEstimated = !fields.isAtEnd
    }
}
