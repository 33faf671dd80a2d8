/// What a load costs under a tariff. As on an invoice, each line is rounded to hundredths and the total is the sum of the lines.
package struct Bill: Equatable, Sendable {
    /// One charge or credit.
    package struct Line: Equatable, Sendable {
        /// What a line charges for. The raw values are the API's words.
        package enum Kind: String, CaseIterable, Sendable {
            /// Drawn energy at one price; the quantity is in kWh.
            case energy
            /// The credit for exported energy; the quantity is in kWh.
            case export
            /// The quantity is in days.
            case standingPerDay = "standing_per_day"
            /// The quantity is in months.
            case standingPerMonth = "standing_per_month"
            /// One month's highest quarter; the quantity is in kW.
            case demand
        }

        package var kind: Kind
        /// The name of the time band; nil at the base price and for other kinds.
        package var band: String?
        package var quantity: Double
        /// Per unit of the quantity; negative for a credit.
        package var price: Double
        /// For a demand charge, the share of the month that the range covers; otherwise 1.
        package var share = 1.0
        /// For a demand charge, the start of the highest quarter, in milliseconds since 1970.
        package var atMs: Int64?

        /// In the tariff's currency.
        package var amount: Double { rounded(quantity * price * share, 100) }
    }

    /// Energy first, by band.
    package private(set) var lines: [Line]
    /// False if energy is missing, or if the readings are too far apart to tell its band or the highest quarter.
    package private(set) var isComplete: Bool

    /// In the tariff's currency.
    package var total: Double { rounded(lines.reduce(0) { $0 + $1.amount }, 100) }

    /// Prices the energy of a range; nil if nothing is known of it.
    ///
    /// Standing and demand charges belong to the grid connection (`isSupply`). The standing charge accrues over `elapsed`, and
    /// completeness is judged up to `dueMs`.
    init?(
        _ profile: LoadProfile, tariff: Tariff, in range: Range<Int64>, elapsed: Range<Int64>, dueMs: Int64,
        zone: CivilZone, isSupply: Bool
    ) {
        let total = profile.total(in: range, dueMs: dueMs)
        guard total.kwh != nil || total.exportedKwh != nil else { return nil }
        (lines, isComplete) = ([], total.isComplete)
        addEnergy(profile.drawn.within(range), tariff: tariff, zone: zone)
        if let kwh = total.exportedKwh, tariff.exportPrice != 0 {
            lines.append(Line(kind: .export, quantity: kwh, price: -tariff.exportPrice))
            let due = (.min..<dueMs).clamped(to: range)
            if profile.exported.within(due).count < profile.drawn.within(due).count { isComplete = false }
        }
        guard isSupply else { return }
        let standing: [(Line.Kind, ConsumptionPeriod, Double)] = [
            (.standingPerDay, .day, tariff.standingPerDay), (.standingPerMonth, .month, tariff.standingPerMonth),
        ]
        for (kind, unit, price) in standing where price != 0 {
            let quantity = unit.covering(elapsed, zone: zone).reduce(0) {
                $0 + Self.share(of: $1, in: elapsed, zone: zone)
            }
            lines.append(Line(kind: kind, quantity: quantity, price: price))
        }
        guard tariff.demandPrice != 0 else { return }
        for month in ConsumptionPeriod.month.covering(elapsed, zone: zone) {
            let peak = profile.peak(in: month.clamped(to: range), dueMs: dueMs)
            if peak?.isComplete != true { isComplete = false }
            guard let peak else { continue }
            lines.append(
                Line(
                    kind: .demand, quantity: peak.kw, price: tariff.demandPrice,
                    share: Self.share(of: month, in: range, zone: zone), atMs: peak.atMs))
        }
    }

    private mutating func addEnergy(_ quarters: ArraySlice<QuarterEnergy>, tariff: Tariff, zone: CivilZone) {
        var kwhByBand = [Double?](repeating: nil, count: tariff.bands.count + 1)
        var lastBand: Int?
        for quarter in quarters {
            let band = tariff.bandIndex(localMs: zone.localMs(atMs: quarter.startMs)) ?? tariff.bands.count
            kwhByBand[band] = (kwhByBand[band] ?? 0) + quarter.kwh
            // A long gap matters only if the price changes within it.
            if band != lastBand ?? band, quarter.start == .estimated, quarter.kwh > 0 { isComplete = false }
            lastBand = band
        }
        for (index, kwh) in kwhByBand.enumerated() {
            guard let kwh else { continue }
            let band = index < tariff.bands.count ? tariff.bands[index] : nil
            let line = Line(kind: .energy, band: band?.name, quantity: kwh, price: band?.price ?? tariff.price)
            if let same = lines.firstIndex(where: { $0.band == line.band && $0.price == line.price }) {
                lines[same].quantity += kwh
            } else {
                lines.append(line)
            }
        }
    }

    /// Measures by the local clock, so that every day is the same share of its month, also one of 23 or 25 hours.
    private static func share(of period: Range<Int64>, in range: Range<Int64>, zone: CivilZone) -> Double {
        func clockMs(_ range: Range<Int64>) -> Double {
            Double(zone.localMs(atMs: range.upperBound) - zone.localMs(atMs: range.lowerBound))
        }
        return max(0, clockMs(period.clamped(to: range))) / clockMs(period)
    }
}
