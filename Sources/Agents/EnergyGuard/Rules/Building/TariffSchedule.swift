/// The tariffs of a building over time, and the market prices of those that are dynamic.
package struct TariffSchedule: Sendable {
    /// In the order of time, with the milliseconds since 1970 in which each applies.
    let periods: [(tariff: Tariff, range: Range<Int64>)]
    /// Per kWh, by the start of each quarter of an hour.
    package var marketPrices: [Int64: Double] = [:]

    /// Takes tariffs in the order of their first days; nil if there are none, or if one needs the zone and that is unknown.
    package init?(_ tariffs: [Tariff], zone: CivilZone?) {
        guard !tariffs.isEmpty, let zone = zone ?? (tariffs.contains(where: \.needsZone) ? nil : .utc) else {
            return nil
        }
        func start(_ day: Int64?) -> Int64? { day.map { ConsumptionPeriod.begin(ofDay: $0, zone: zone) } }
        periods = zip(tariffs, tariffs.dropFirst().map(\.fromDay) + [nil]).map { tariff, nextDay in
            let fromMs = start(tariff.fromDay) ?? .min
            return (tariff, fromMs..<max(fromMs, start(tariff.toDay ?? nextDay) ?? .max))
        }
    }

    /// Whether a bill of this time needs ``marketPrices``.
    package func isDynamic(in range: Range<Int64>) -> Bool {
        periods.contains { $0.tariff.isDynamic && $0.range.overlaps(range) }
    }
}
