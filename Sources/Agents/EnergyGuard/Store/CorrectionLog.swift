import ApplicationKit
import EnergyGuardRules
import StormoClient
import Wire

/// Every correction that was made to a floor, under `energy:p{n}:corrections`. An entry is never removed, only marked as undone.
struct CorrectionLog: Equatable, Codable, StoredDocument {
    struct Author: Equatable, Sendable, Codable {
        let name: String
        let atMs: Int64
    }

    struct Entry: Equatable, Sendable, Codable {
        let id: String
        let correction: MeterCorrection
        let comment: String?
        let made: Author
        var undone: Author?
    }

    static let entriesMax = 500
    static let commentBytesMax = 200

    private var version = 1
    /// In the order in which they were made.
    private(set) var entries: [Entry] = []

    static func key(floor: Int) -> Key { Key(EnergyKeys.floorPrefix(floor) + "corrections") }

    var inForce: MeterCorrections { MeterCorrections(entries.filter { $0.undone == nil }.map(\.correction)) }

    /// Appends corrections, unless they repeat the last ones, as a request that is sent twice does.
    mutating func add(_ corrections: [MeterCorrection], comment: String?, by author: Author) {
        guard entries.suffix(corrections.count).filter({ $0.undone == nil }).map(\.correction) != corrections else {
            return
        }
        for correction in corrections {
            entries.append(Entry(id: String(entries.count + 1), correction: correction, comment: comment, made: author))
        }
    }

    mutating func undo(id: String, by author: Author) {
        if let index = entries.firstIndex(where: { $0.id == id && $0.undone == nil }) { entries[index].undone = author }
    }
}

extension EnergyStore {
    /// It refuses a damaged document, without which a figure would be silently wrong.
    var strictDocuments: DocumentStore { DocumentStore(cluster: cluster, refusesDamage: true, logger: logger) }

    func corrections(floor: Int) async throws(ClientError) -> CorrectionLog {
        try await strictDocuments.read(CorrectionLog.self, at: CorrectionLog.key(floor: floor)) ?? CorrectionLog()
    }

    /// Changes a floor's corrections and its document in one transaction. Returns nil if the floor has never reported.
    func correct(floor: Int, _ change: (inout CorrectionLog, inout FloorDocument) -> Void) async throws(ClientError)
        -> (log: CorrectionLog, floor: FloorDocument)?
    {
        let (logKey, floorKey) = (CorrectionLog.key(floor: floor), EnergyKeys.floor(floor))
        return try await strictDocuments.transact {
            attempt throws(ClientError) -> (log: CorrectionLog, floor: FloorDocument)? in
            guard var document = try await attempt.read(FloorDocument.self, at: floorKey) else { return nil }
            var log = try await attempt.read(CorrectionLog.self, at: logKey) ?? CorrectionLog()
            change(&log, &document)
            guard log.entries.count <= CorrectionLog.entriesMax else {
                throw .refused(
                    .invalid,
                    "a floor has at most \(CorrectionLog.entriesMax) corrections: import a file with override instead")
            }
            try await FactorIndex.set(log.inForce.factors, floor: floor, in: &attempt)
            try attempt.set(log, at: logKey)
            try attempt.set(document, at: floorKey)
            return (log, document)
        }.result
    }
}
