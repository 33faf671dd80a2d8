import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Wire

extension EnergyStore {
    typealias FloorWaste = (floor: Int, waste: Waste)

    /// Finds the waste that overlaps a range in stored consumption, so it follows imports and corrections. The largest comes first.
    func waste(floors: Set<Int>, of part: BuildingPart, in range: Range<Int64>) async throws -> [FloorWaste] {
        let holidays = try calendar(from: await documents.value(at: EnergyKeys.calendar)?.value)
        // The waste of the last evening is noticed on the next morning.
        let read = range.lowerBound - BaseLoadWatch.memoryMs..<range.upperBound + CivilTime.dayMs
        var found: [FloorWaste] = []
        let zone = settings.rules.baseline.zone
        var consumed = ConsumedEnergy(in: read, zone: zone)
        for visit in part.visits.reversed() {
            try Task.checkCancellation()
            guard let floor = visit.node.floor, floors.contains(floor) else {
                _ = consumed.add(visit, quarters: nil)
                continue
            }
            let used = consumed.add(visit, quarters: try await quarters(floor: floor, in: read))
            found += BaseLoadWatch.findings(in: used, calendar: holidays, zone: zone)
                .filter { $0.range.overlaps(range) }.map { (floor, $0) }
        }
        return found.sorted { ($0.waste.kwh, $1.floor) > ($1.waste.kwh, $0.floor) }
    }

    /// Prices findings by the stored tariffs. An unreadable tariff leaves the cost unknown, so that it holds up no alert.
    func priced(_ found: [FloorWaste]) async throws(ClientError) -> [WasteDocument] {
        let (zone, ranges) = (settings.rules.baseline.zone, found.map(\.waste.range))
        guard let fromMs = ranges.map(\.lowerBound).min(), let toMs = ranges.map(\.upperBound).max() else { return [] }
        var contract = TariffDocument.unset
        do {
            contract = try await document(TariffDocument.self).value
        } catch let error as ClientError {
            throw error
        } catch {
            logger.warning("waste has no cost, because the tariff is unreadable", metadata: ["error": "\(error)"])
        }
        var tariffs = TariffSchedule(contract.periods, zone: settings.zone)
        if tariffs?.isDynamic(in: fromMs..<toMs) == true {
            tariffs?.marketPrices = try await marketPrices(in: fromMs..<toMs)
        }
        return found.map { floor, waste in
            var document = WasteDocument(waste, floor: floor, zone: zone)
            (document.cost, document.currency) = (tariffs?.cost(of: waste, zone: zone), contract.tariff?.currency)
            return document
        }
    }

    /// Completes a detector's alerts about waste.
    func pricingWaste(in alerts: [AlertDocument]) async throws(ClientError) -> [AlertDocument] {
        let found = alerts.compactMap { alert in alert.unpricedWaste.map { (floor: alert.piano, waste: $0) } }
        guard !found.isEmpty else { return alerts }
        var documents = try await priced(found)[...]
        return alerts.map { alert in
            var alert = alert
            if alert.unpricedWaste.take() != nil { alert.waste = documents.popFirst() }
            return alert
        }
    }
}
