/// What a load costs under a tariff. As on an invoice, each line is rounded to hundredths and the total is the sum of the lines.
package struct Bill: Equatable, Sendable {
    /// Whose bill it is.
    enum Payer {
        /// The grid connection, which also pays the standing and demand charges.
        case supply
        /// A part of a site without a main meter, whose export reaches the grid.
        case part
        /// A node downstream of a meter. Its export flows into the building, and earns no credit.
        case subMeter
    }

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
            /// Drawn energy at market prices; the quantity is in kWh, and the price is their weighted mean.
            case market
            /// A tax on drawn energy; the quantity is in kWh.
            case levy
            /// A tax on the charges; the quantity is their sum, and the price the tax's share of it.
            case tax
            /// Drawn energy for which there is no tariff or no market price; the quantity is in kWh.
            case unpriced
        }

        package var kind: Kind
        /// The name of the time band; nil at the base price and for other kinds.
        package var band: String?
        /// The name of a tax or levy.
        package var name: String?
        /// In a bill of several tariffs, the time in which this line's applies.
        package var period: Range<Int64>?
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

    /// Tariff by tariff, and within each the energy first.
    package private(set) var lines: [Line]
    /// False if energy is missing, or if the readings are too far apart to tell its band or the highest quarter.
    package private(set) var isComplete: Bool

    /// In the tariff's currency.
    package var total: Double { rounded(lines.reduce(0) { $0 + $1.amount }, 100) }

    /// Prices the energy of a range; nil if nothing is known of it.
    ///
    /// The standing charge accrues over `elapsed`, and completeness is judged up to `dueMs`.
    init?(
        _ profile: LoadProfile, tariffs: TariffSchedule, in range: Range<Int64>, elapsed: Range<Int64>, dueMs: Int64,
        zone: CivilZone, payer: Payer
    ) {
        let total = profile.total(in: range, dueMs: dueMs)
        guard total.kwh != nil || total.exportedKwh != nil else { return nil }
        (lines, isComplete) = ([], total.isComplete)
        let periods = tariffs.periods.filter { $0.range.overlaps(range) }
        var all: [Line] = []
        var unpricedKwh = total.kwh ?? 0
        for (tariff, whole) in periods {
            let part = whole.clamped(to: range)
            let quarters = profile.drawn.within(part)
            // A long gap matters if the tariff changes within it.
            if let first = quarters.first, first.start == .estimated, first.kwh > 0 { isComplete = false }
            addEnergy(quarters, tariff: tariff, zone: zone)
            let kwh = quarters.reduce(0) { $0 + $1.kwh }
            unpricedKwh -= tariff.isDynamic ? addMarketEnergy(quarters, prices: tariffs.marketPrices) : kwh
            if payer != .subMeter { addExport(profile, tariff: tariff, in: part, dueMs: dueMs) }
            if payer == .supply {
                addSupplyCharges(
                    profile, tariff: tariff, in: part, of: range, elapsed: elapsed.clamped(to: part), dueMs: dueMs,
                    zone: zone)
            }
            addTaxes(tariff.taxes, kwh: kwh)
            for index in lines.indices where periods.count > 1 { lines[index].period = part }
            all += exchange(&lines, with: [])
        }
        lines = all
        guard unpricedKwh >= 0.000_5 else { return }
        lines.append(Line(kind: .unpriced, quantity: unpricedKwh, price: 0))
        isComplete = false
    }

    /// Returns the energy that has a market price.
    private mutating func addMarketEnergy(_ quarters: ArraySlice<QuarterEnergy>, prices: [Int64: Double]) -> Double {
        var (kwh, cost) = (0.0, 0.0)
        for quarter in quarters {
            guard let price = prices[quarter.startMs] else { continue }
            (kwh, cost) = (kwh + quarter.kwh, cost + quarter.kwh * price)
            if quarter.start == .estimated, quarter.kwh > 0 { isComplete = false }
        }
        if kwh > 0 { lines.append(Line(kind: .market, quantity: kwh, price: rounded(cost / kwh, 1e12))) }
        return kwh
    }

    private mutating func addExport(_ profile: LoadProfile, tariff: Tariff, in range: Range<Int64>, dueMs: Int64) {
        guard tariff.exportPrice != 0, let kwh = profile.total(in: range, dueMs: dueMs).exportedKwh else { return }
        lines.append(Line(kind: .export, quantity: kwh, price: -tariff.exportPrice))
        let due = (.min..<dueMs).clamped(to: range)
        if profile.exported.within(due).count < profile.drawn.within(due).count { isComplete = false }
    }

    /// The credit for export is not taxed.
    private mutating func addTaxes(_ taxes: [Tariff.Tax], kwh: Double) {
        lines += taxes.filter { !$0.isPercent }.map { Line(kind: .levy, name: $0.name, quantity: kwh, price: $0.rate) }
        let charges = lines.filter { $0.kind != .export }.reduce(0) { $0 + $1.amount }
        lines += taxes.filter(\.isPercent).map {
            Line(kind: .tax, name: $0.name, quantity: charges, price: $0.rate / 100)
        }
    }

    /// A month has one peak, also if its tariff changes. Each tariff charges for its own `part` of the range.
    private mutating func addSupplyCharges(
        _ profile: LoadProfile, tariff: Tariff, in part: Range<Int64>, of range: Range<Int64>, elapsed: Range<Int64>,
        dueMs: Int64, zone: CivilZone
    ) {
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
                    share: Self.share(of: month, in: part, zone: zone), atMs: peak.atMs))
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
