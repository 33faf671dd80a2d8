import ApplicationKit
import EnergyGuardRules
import StormoClient
import Wire

extension EnergyStore {
    var imports: ImportCatalog { ImportCatalog(cluster: cluster) }

    var importer: Importer { Importer(cluster: cluster, target: self, settings: settings, logger: logger) }

    /// Lists up to `limit` imports whose floors pass a test, the newest first, beginning after the import `id`.
    func listImports(after id: String? = nil, limit: Int, where isIncluded: ([Int]) -> Bool)
        async throws(ClientError) -> [ImportListing]
    {
        try await imports.documents(after: id, limit: limit) { document in
            listing(of: document).map { isIncluded($0.floors.map(\.floor)) } ?? false
        }.compactMap(listing)
    }

    /// The floors of a file whose effect is checked.
    private static let checkedFloorsMax = 20

    /// Says where other sources keep an import from counting.
    func warnings(about result: ImportResult) async -> [String] {
        guard let revision = result.document.current else { return [] }
        let advice =
            revision.overrides == true ? "" : " To replace them, import the file with --override (override=true)."
        var warnings: [String] = []
        for part in revision.parts.prefix(Self.checkedFloorsMax) {
            let quarter = ConsumptionPeriod.quarter
            let range =
                quarter.start(
                    of: part.span.lowerBound, zone: .utc)..<quarter.start(
                    of: part.span.upperBound + QuarterEnergy.lengthMs - 1, zone: .utc)
            do {
                let before = try await quarters(floor: part.floor, in: range, without: revision.id)
                guard !before.drawn.isEmpty || !before.exported.isEmpty else { continue }
                let after = try await quarters(floor: part.floor, in: range)
                let factor = try await corrections(floor: part.floor).inForce.factor(atMs: range.lowerBound)
                let fileKwh = part.isSummed || revision.overrides == true ? part.kwh : part.kwh * factor
                let kwh = after.drawn.reduce(0) { $0 + $1.kwh }
                let figures =
                    "other values for this time count, \(kwh.thousandths) kWh in all, where the file has \(fileKwh.thousandths) kWh."
                if before == after {
                    warnings.append(
                        "The import had no effect on the consumption of floor \(part.floor): \(figures)\(advice)")
                } else if fileKwh > 0, abs(kwh - fileKwh) > 0.01 * fileKwh, !before.drawn.isEmpty {
                    warnings.append("On floor \(part.floor), some \(figures)\(advice)")
                }
            } catch {
                return warnings + ["The file is imported, but its effect could not be checked: \(error)"]
            }
        }
        return warnings
    }

    func listing(of document: ImportDocument) -> ImportListing? {
        ImportListing(document, zone: settings.rules.baseline.zone, nowMs: EnergyTime.nowMs())
    }
}

extension EnergyTopics {
    /// The headers of the readings in an import's revision.
    static func headers(ofImport revision: String) -> [Record.Header] {
        [.init(name: archivedHeader, value: []), .init(name: importHeader, value: Array(revision.utf8))]
    }
}

extension EnergyStore: ImportTarget {
    func evaluate(_ readings: [Reading], revision: String) async throws(ClientError) {
        try await publish(readings, importRevision: revision)
        if readings.count >= settings.publishBatchMax {
            try? await letDetectorsCatchUp(within: settings.importAheadRecords)
        }
    }

    func list(floor: Int, imported span: ClosedRange<Int64>) async throws(ClientError) {
        try await rewriteFloor(floor) { stored in
            var document = stored ?? FloorDocument()
            document.imported = ClosedRange(enclosing: [document.imported, span])
            return document
        }
    }

    func forget(revision: String, floor: Int, remaining: ClosedRange<Int64>?, isOnlyImport: Bool)
        async throws(ClientError)
    {
        let newest = try await latest(floor: floor)
        let live = try await liveSpan(floor: floor)
        let isOnlyData = isOnlyImport && newest == nil && live == nil
        let key = EnergyKeys.detector(floor: floor)
        var state = FloorState()
        // A running detector fails its next compare-and-set, and continues from this document.
        try await documents.update(DetectorDocument.self, at: key) { stored in
            var document = stored?.migrated ?? DetectorDocument(partition: 0, offset: 0, state: FloorState())
            document.state.undoImport(revision: revision, isOnlyData: isOnlyData)
            if isOnlyData { (document.alerts, document.waiting, document.past) = (nil, nil, nil) }
            state = document.state
            return document
        }
        if state.clock.lastMs == nil { try await resolveFiringAlerts(floor: floor) }
        if isOnlyData { try await deleteKeys(prefix: EnergyKeys.baseline(floor: floor).description) }
        try await rewriteFloor(floor) { stored in
            var document = stored
            document?.imported = remaining
            return isOnlyData && document == FloorDocument() ? nil : document
        }
    }

    private func rewriteFloor(_ floor: Int, _ change: (FloorDocument?) -> FloorDocument?) async throws(ClientError) {
        let key = EnergyKeys.floor(floor)
        try await documents.change { attempt throws(ClientError) in
            let present = try await attempt.value(at: key)?.value
            let next = change(try await attempt.read(FloorDocument.self, at: key)).map { StoredJSON.encode($0) }
            if next != present { try attempt.set(next, formatVersion: FloorDocument.formatVersion, at: key) }
        }
    }
}
