/// Energy that a meter drew above its usual base load. The names are stored.
package struct Waste: Equatable, Codable, Sendable {
    /// How the waste was noticed. The raw values are the API's words.
    package enum Kind: String, CaseIterable, Codable, Sendable {
        case night, weekend, drift
    }

    /// A time without interruption, over which its energy counts as evenly spread.
    struct Span: Equatable, Codable, Sendable {
        var ms: Range<Int64>
        var kwh: Double
    }

    package let kind: Kind
    /// The load when the waste was noticed.
    package private(set) var kw: Double
    /// The load that was expected instead.
    package private(set) var usualKw: Double
    /// Ascending.
    private(set) var spans: [Span] = []

    init(_ kind: Kind, kw: Double, usualKw: Double) { (self.kind, self.kw, self.usualKw) = (kind, kw, usualKw) }

    /// The energy above the usual load.
    package var kwh: Double { spans.reduce(0) { $0 + $1.kwh } }

    /// From the first to the last wasted hour, in milliseconds since 1970.
    package var range: Range<Int64> {
        let fromMs = spans.first?.ms.lowerBound ?? 0
        return fromMs..<max(fromMs, spans.last?.ms.upperBound ?? 0)
    }

    var finding: Alert.Finding {
        var finding = Alert.Finding(value: rounded(kw, 1e3), anomaly: kind == .drift ? .drift : nil, severity: .warning)
        finding.waste = self
        return finding
    }

    /// Adds an excess during local hours that follow the known ones. Hours in a row share a span of up to a day.
    mutating func add(kw: Double, hours: Range<Int64>, zone: CivilZone) {
        let fromMs = HourlyLoads.startMs(ofHour: hours.lowerBound, zone: zone)
        let toMs = HourlyLoads.startMs(ofHour: hours.upperBound, zone: zone)
        guard fromMs < toMs, kw > 0 else { return }
        let joins = spans.last.map { $0.ms.upperBound == fromMs && $0.ms.count < 24 * HourlyLoads.hourMs } ?? false
        let before = joins ? spans.popLast() : nil
        let kwh = kw * Double(toMs - fromMs) / Double(HourlyLoads.hourMs)
        spans.append(Span(ms: (before?.ms.lowerBound ?? fromMs)..<toMs, kwh: (before?.kwh ?? 0) + kwh))
    }

    mutating func scale(by factor: Double) {
        (kw, usualKw) = (kw * factor, usualKw * factor)
        for index in spans.indices { spans[index].kwh *= factor }
    }
}

extension TariffSchedule {
    /// The price of wasted energy with its taxes, and without fixed or demand charges; nil if a part of it has no price.
    package func cost(of waste: Waste, zone: CivilZone) -> Double? {
        var cost = 0.0
        for span in waste.spans {
            for ms in stride(from: span.ms.lowerBound, to: span.ms.upperBound, by: Int(QuarterEnergy.lengthMs)) {
                guard let price = grossPrice(atMs: ms, zone: zone) else { return nil }
                cost += price * span.kwh * Double(QuarterEnergy.lengthMs) / Double(span.ms.count)
            }
        }
        return rounded(cost, 100)
    }

    private func grossPrice(atMs ms: Int64, zone: CivilZone) -> Double? {
        guard let tariff = periods.first(where: { $0.range.contains(ms) })?.tariff,
            let market = tariff.isDynamic ? marketPrices[ms] : 0
        else { return nil }
        let price = tariff.bandIndex(localMs: zone.localMs(atMs: ms)).map { tariff.bands[$0].price } ?? tariff.price
        let levies = tariff.taxes.reduce(0) { $0 + ($1.isPercent ? 0 : $1.rate) }
        let percent = tariff.taxes.reduce(0) { $0 + ($1.isPercent ? $1.rate : 0) }
        return (price + market + levies) * (1 + percent / 100)
    }
}
