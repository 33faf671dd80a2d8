import EnergyGuardRules

/// Takes the energy that one phase exported while another drew it out of both registers, as a meter does that nets its phases.
struct PhaseNetting: Sendable {
    private var last: (kwh: Double, exportedKwh: Double, atMs: Int64)?
    private var commonKwh = 0.0

    /// Readings come in the order of time. Faults of the registers pass through, for ``EnergyCurve`` to judge.
    mutating func apply(to reading: inout Reading) {
        if let kwh = reading.registerKwh, let exportedKwh = reading.exportedKwh, kwh + exportedKwh > 0 || commonKwh == 0
        {
            if let last {
                let common = min(kwh - last.kwh, exportedKwh - last.exportedKwh)
                let hours = Double(reading.timestampMs - last.atMs) / 3_600_000
                if common > 0, common <= EnergyRegister.mostKw(peakKw: abs(reading.kw ?? 0)) * hours {
                    commonKwh += common
                }
            }
            last = (kwh, exportedKwh, reading.timestampMs)
            // Only a register that was reset shows less than has been taken out.
            if min(kwh, exportedKwh) < commonKwh - 1e-6 { commonKwh = 0 }
        }
        func netted(_ kwh: Double) -> Double { kwh > 0 ? max(0, ReadingBuilder.rounded(kwh - commonKwh)) : kwh }
        (reading.kwh, reading.exportedKwh) = (reading.kwh.map(netted), reading.exportedKwh.map(netted))
    }
}
