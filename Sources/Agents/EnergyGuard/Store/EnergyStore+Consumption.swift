package import EnergyGuardRules
package import StormoClient
import Wire

extension EnergyStore {
    /// Adds quarters to what is known of a floor: those of late readings, or of readings that came in order.
    func add(_ quarters: [QuarterEnergy], areLate: Bool, floor: Int) async throws(ClientError) {
        for (month, new) in Dictionary(grouping: quarters, by: { EnergyTime.month(atMs: $0.startMs) }) {
            let key = EnergyKeys.consumption(floor: floor, month: month)
            try await client.update(key, attemptsMax: settings.casAttemptsMax) { stored in
                var present = decode(ConsumptionQuarters.self, stored?.value, key) ?? ConsumptionQuarters()
                let known = present
                if areLate { present.add(new) } else { present.add(inOrder: new) }
                guard present != known, let value = bytes(of: present) else { return .keep }
                return .set(value)
            }
        }
    }

    /// What a floor used, by period: every one that touches `fromMs..<toMs` (ms since 1970).
    package func consumption(
        floor: Int, by period: ConsumptionPeriod, fromMs: Int64, toMs: Int64
    ) async throws(ClientError) -> [Consumption] {
        let zone = settings.rules.baseline.zone
        var known = ConsumptionQuarters()
        // One day more on each side: months are those of UTC.
        let first = EnergyKeys.consumption(
            floor: floor, month: EnergyTime.month(atMs: period.start(of: fromMs, zone: zone) - 86_400_000))
        let last = EnergyKeys.consumption(floor: floor, month: EnergyTime.month(atMs: toMs + 32 * 86_400_000))
        // Before the quarters: what is noted meanwhile is in both, and not missed.
        let learned = try await learnedWithWaiting(floor: floor, weekdays: [])
        try await client.forEachPage(prefix: EnergyKeys.consumptionPrefix(floor: floor)) { items in
            for item in items where item.key >= first && item.key <= last {
                known.add(
                    VersionedValue(item.cell).flatMap { decode(ConsumptionQuarters.self, $0.value, item.key) }?.sorted
                        ?? [])
            }
        }
        // What the detector has seen since quarters were noted.
        known.add(inOrder: learned?.consumption.sorted ?? [])
        known.add(learned?.meter?.current.map { [$0] } ?? [])
        return Consumption.list(known.sorted, by: period, fromMs: fromMs, toMs: toMs, zone: zone)
    }
}
