import EnergyGuardRules

/// An import as the command and the routes show it.
struct ImportListing: Equatable, Sendable, Encodable {
    enum State: String, CaseIterable, Sendable, Encodable {
        case complete
        /// The file counts as consumption, and its readings are being added to the history.
        case publishing
        /// The process that was publishing has stopped. Importing the file again finishes its work.
        case interrupted
        /// The file no longer counts, and its readings are being removed from the history.
        case undoing
    }

    struct Floor: Equatable, Sendable, Encodable {
        private enum CodingKeys: String, CodingKey {
            case floor, from, to, readings, kwh
            case exportedKwh = "exported_kwh"
        }

        let floor: Int
        let from: String
        let to: String
        let readings: Int
        let kwh: Double
        let exportedKwh: Double?
    }

    private enum CodingKeys: String, CodingKey {
        case id, name, state, readings, published, floors, repeated, warnings, override
        case importedAt = "imported_at"
    }

    /// A process that publishes records its progress every second, unless it waits for the detectors or the cluster.
    private static let interruptedAfterMs: Int64 = 30_000

    let id: String
    let name: String
    let importedAt: String
    let state: State
    let readings: Int
    let published: Int
    let floors: [Floor]
    let override: Bool?
    /// Only the response to an upload has these.
    var repeated: Bool?
    var warnings: [String]?

    /// Returns nil for an import of which no file has been committed. Times are written as the clocks of `zone` show them.
    init?(_ document: ImportDocument, zone: CivilZone, nowMs: Int64) {
        guard let revision = document.current ?? document.retired.last(where: \.wasCommitted),
            let committedMs = revision.committedMs
        else { return nil }
        (id, name, importedAt) = (document.id, revision.fileName, EnergyTime.text(committedMs, zone: zone))
        self.override = revision.overrides
        (readings, published) = (revision.readings, document.published)
        state =
            if document.current == nil {
                .undoing
            } else if document.isComplete {
                .complete
            } else {
                nowMs - document.updatedMs < Self.interruptedAfterMs ? .publishing : .interrupted
            }
        floors = revision.parts.map {
            Floor(
                floor: $0.floor, from: EnergyTime.text($0.span.lowerBound, zone: zone),
                to: EnergyTime.text($0.span.upperBound, zone: zone), readings: $0.readings, kwh: $0.kwh,
                exportedKwh: $0.exportedKwh)
        }
    }
}
