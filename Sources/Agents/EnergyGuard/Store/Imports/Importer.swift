import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Wire

/// The outcome of an import that has succeeded.
struct ImportResult: Sendable {
    let document: ImportDocument
    /// Whether the same readings had been imported before, so that nothing has changed.
    let isRepeated: Bool

    var id: String { document.id }
}

/// Why an import or an undo was refused. Nothing has changed.
enum ImportError: Error, Equatable, CustomStringConvertible {
    case unknown(id: String)
    case noReadings
    case tooManyFloors(Int)
    /// Another process has undone or replaced the import, or deleted one of its floors.
    case overtaken(id: String)

    var description: String {
        switch self {
        case .unknown(let id): "there is no import \(id.prefix(64))"
        case .noReadings: "the file has no readings"
        case .tooManyFloors(let count):
            "the file has \(count) floors, and an import takes at most \(Importer.floorsMax): split the file"
        case .overtaken(let id): "import \(id) was undone or replaced while the file was being imported"
        }
    }
}

/// What an import needs of the detectors and of the list of floors. Every call can be repeated.
protocol ImportTarget: Sendable {
    /// Hands readings to the detectors.
    func evaluate(_ readings: [Reading], revision: String) async throws(ClientError)
    /// Lists a floor, and extends the time for which it has imports.
    func list(floor: Int, imported span: ClosedRange<Int64>) async throws(ClientError)
    /// Makes the detectors forget a revision whose history has been removed. `remaining` spans the floor's imports that still count,
    /// and `isOnlyImport` is true if none does except the revision's correction.
    func forget(revision: String, floor: Int, remaining: ClosedRange<Int64>?, isOnlyImport: Bool)
        async throws(ClientError)
}

/// Imports, replaces and undoes files in the steps that an ``ImportDocument`` records.
///
/// A file's samples are staged and then committed, which changes consumption at once and as a whole. Its single readings are
/// published afterwards. If the process dies before the commit, nothing of the file is visible. If it dies later, the import is
/// listed as interrupted, and importing the file again finishes it.
struct Importer: Sendable {
    /// The parts of three revisions of this size fit one value.
    static let floorsMax = 10_000
    /// Attempts at one step. With the usual pauses they outlast a restart of the cluster.
    private static let attemptsMax = 12
    private static let monthsStoredTogether = 8
    private static let floorsInFlightMax = 32
    private static let progressEvery = Duration.seconds(1)
    /// After this time without progress, a later import deletes what an unfinished one has left.
    private static let abandonedMs: Int64 = 3_600_000
    /// The number of recent imports among which it looks for those.
    private static let sweptMax = 100

    private let catalog: ImportCatalog
    private let history: ImportedHistory
    private let target: any ImportTarget
    private let settings: EnergyAgentSettings
    private let logger: Logger

    init(cluster: any ApplicationCluster, target: any ImportTarget, settings: EnergyAgentSettings, logger: Logger) {
        catalog = ImportCatalog(cluster: cluster)
        history = ImportedHistory(cluster: cluster, settings: settings)
        (self.target, self.settings, self.logger) = (target, settings, logger)
    }

    /// Imports a file, or corrects the import `id` with it. `progress` receives the number of readings published so far.
    func run(_ file: ImportFile, replacing id: String? = nil, progress: @Sendable (Int) -> Void = { _ in })
        async throws -> ImportResult
    {
        guard let first = file.parts.first else { throw ImportError.noReadings }
        guard file.parts.count <= Self.floorsMax else { throw ImportError.tooManyFloors(file.parts.count) }
        let digest = try await Self.digest(of: file)
        let candidates: [ImportDocument]
        if let id {
            guard let replaced = try await catalog.document(id: id), replaced.current != nil else {
                throw ImportError.unknown(id: id)
            }
            candidates = [replaced]
        } else {
            let month = ImportMonth.Name.month(atMs: first.span.lowerBound)
            candidates = try await catalog.documents(committing: catalog.names(floor: first.floor, month: month))
        }
        let same = candidates.first { $0.current?.digest == digest }
        if let same, same.isComplete { return ImportResult(document: same, isRepeated: true) }
        let document = if let same { same } else { try await commit(file, digest: digest, replacing: id) }
        do {
            try await deleteRetired(of: document)
            return ImportResult(document: try await publish(file, of: document, progress), isRepeated: false)
        } catch let error as ClientError {
            throw ClientError.outcomeUnknown(
                "the whole file counts as consumption (import \(document.id)), but its history and alerts are incomplete;"
                    + " import it again to finish (\(error))")
        }
    }

    /// Undoes an import, or finishes undoing it. `progress` receives the size of each page of the history that it has checked.
    func undo(id: String, progress: @escaping @Sendable (Int) -> Void = { _ in }) async throws {
        guard try await catalog.document(id: id) != nil else { throw ImportError.unknown(id: id) }
        let document = try await catalog.change(id: id) { $0.undo() }
        do { try await deleteRetired(of: document, progress) } catch let error as ClientError {
            throw ClientError.outcomeUnknown(
                "import \(id) no longer counts as consumption, but some of its history remains; undo it again (\(error))"
            )
        }
    }

    // MARK: Before the commit

    private static func digest(of file: ImportFile) async throws -> String {
        var hash = XXH64.hash(file.parts.map { ($0.isSummed ? 1 : 0) + (file.overrides ? 2 : 0) })
        // An unknown interval and one of 0 kWh give the same readings.
        for part in file.parts {
            guard let missing = file.missing[part.floor], missing.drawn != missing.exported else { continue }
            hash = XXH64.hash(StoredJSON.encode([missing.drawn, missing.exported]), seed: hash)
        }
        let next = file.readings()
        while let readings = try next() {
            for reading in readings { hash = XXH64.hash(ReadingDocument(reading).encoded(), seed: hash) }
            try Task.checkCancellation()
            await Task.yield()
        }
        return String(hash, radix: 16)
    }

    private func commit(_ file: ImportFile, digest: String, replacing replaced: String?) async throws -> ImportDocument
    {
        let revision: ImportRevision
        do {
            try await sweep()
            revision = try await stage(file, digest: digest, replacing: replaced)
        } catch let error as ClientError {
            if case .refused = error { throw error }
            throw ClientError.unreachable("nothing was imported (\(error))")
        }
        let id = replaced ?? revision.id
        let document: ImportDocument
        do {
            document = try await retrying {
                try await catalog.change(id: id) { $0.commit(revision.id, atMs: EnergyTime.nowMs()) }
            }
        } catch let error as ClientError {
            throw ClientError.outcomeUnknown("the file was imported whole or not at all; import it again (\(error))")
        }
        guard document.current?.id == revision.id else {
            try await delete(revision, of: id)
            throw ImportError.overtaken(id: id)
        }
        return document
    }

    /// Stores a file's months under a new revision, which does not count yet.
    private func stage(_ file: ImportFile, digest: String, replacing replaced: String?) async throws -> ImportRevision {
        let parts = try await pipelined(file.parts, inFlightMax: Self.floorsInFlightMax) { try await continuing($0) }
        var revision = ImportRevision(
            id: ImportID.make(nowMs: EnergyTime.nowMs()), fileName: file.name, digest: digest, parts: parts)
        if file.overrides { revision.overrides = true }
        let id = replaced ?? revision.id
        try await retrying { try await catalog.change(id: id) { $0.stage(revision) } }
        var builder = ImportMonthBuilder(file, importID: id, revision: revision.id)
        let next = file.readings()
        var isAtEnd = false
        while !isAtEnd {
            let readings = try next()
            isAtEnd = readings == nil
            for reading in readings ?? [] { builder.add(reading) }
            if isAtEnd { builder.close() }
            guard isAtEnd || builder.closedCount >= Self.monthsStoredTogether else { continue }
            let months = builder.takeClosed()
            try await retrying { try await catalog.store(months) }
        }
        return revision
    }

    /// Lets a summed register continue from the floor's newest reading, if the file begins after that.
    private func continuing(_ part: ImportPart) async throws -> ImportPart {
        guard part.isSummed, let newest = try await retrying({ try await history.latest(floor: part.floor) }),
            newest.timestampMs <= part.span.lowerBound
        else { return part }
        var part = part
        part.offsetKwh = newest.registerKwh ?? 0
        return part
    }

    /// Deletes what processes that died while they staged or undid a recent import have left.
    private func sweep() async throws {
        let beforeMs = EnergyTime.nowMs() - Self.abandonedMs
        for found in try await catalog.documents(limit: Self.sweptMax)
        where found.updatedMs < beforeMs && (found.staged != nil || found.current == nil) {
            try await deleteRetired(of: catalog.change(id: found.id) { if $0 == found { $0.abandonStaged() } })
        }
    }

    // MARK: After the commit

    /// Publishes the readings of the current revision that have not been published, and returns the complete document.
    private func publish(_ file: ImportFile, of document: ImportDocument, _ progress: @Sendable (Int) -> Void)
        async throws -> ImportDocument
    {
        guard let revision = document.current else { throw ImportError.overtaken(id: document.id) }
        _ = try await pipelined(revision.parts, inFlightMax: Self.floorsInFlightMax) { part in
            try await retrying { try await target.list(floor: part.floor, imported: part.span) }
        }
        let offsetsKwh = Dictionary(revision.parts.map { ($0.floor, $0.offsetKwh) }) { first, _ in first }
        let next = file.readings()
        var (count, recorded) = (0, ContinuousClock.now)
        while true {
            var batch: [Reading] = []
            while batch.count < settings.publishBatchMax, let readings = try next() { batch += readings }
            if batch.isEmpty { return try await record(count, of: revision, in: document.id) }
            let pending = batch.dropFirst(max(0, document.published - count))
            try await publish(pending.map { $0.raisingRegister(by: offsetsKwh[$0.piano] ?? 0) }, revision: revision.id)
            count += batch.count
            progress(count)
            guard recorded.duration(to: .now) >= Self.progressEvery else { continue }
            _ = try await record(count, of: revision, in: document.id)
            recorded = .now
        }
    }

    private func publish(_ readings: [Reading], revision: String) async throws {
        guard !readings.isEmpty else { return }
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { try await retrying { try await history.add(readings, revision: revision) } }
            try await retrying { try await target.evaluate(readings, revision: revision) }
        }
    }

    /// Stores the progress. If the revision was retired meanwhile, it deletes what it has published since, and throws.
    private func record(_ count: Int, of revision: ImportRevision, in id: String) async throws -> ImportDocument {
        let document = try await retrying {
            try await catalog.change(id: id) { $0.notePublished(count, of: revision.id) }
        }
        if document.current == revision { return document }
        let kept = Set(document.current?.id == revision.id ? document.current?.parts.map(\.floor) ?? [] : [])
        var lost = revision
        lost.parts.removeAll { kept.contains($0.floor) }
        try await delete(lost, of: id)
        throw ImportError.overtaken(id: id)
    }

    private func deleteRetired(of document: ImportDocument, _ progress: @escaping @Sendable (Int) -> Void = { _ in })
        async throws
    {
        for revision in document.retired {
            try await delete(revision, of: document.id, progress)
            try await retrying { try await catalog.change(id: document.id) { $0.noteDeleted(revision.id) } }
        }
    }

    /// Deletes all data of a revision that does not count.
    private func delete(
        _ revision: ImportRevision, of id: String, _ progress: @escaping @Sendable (Int) -> Void = { _ in }
    ) async throws {
        _ = try await pipelined(revision.parts, inFlightMax: Self.floorsInFlightMax) { part in
            try await retrying {
                let names = try await catalog.names(floor: part.floor)
                try await catalog.delete(names.filter { $0.revision == revision.id })
                guard revision.wasCommitted else { return }
                try await history.remove(part, revision: revision.id, progress: progress)
                let others = try await catalog.documents(committing: names.filter { $0.revision != revision.id })
                let spans = others.map { $0.current?.parts.first { $0.floor == part.floor }?.span }
                try await target.forget(
                    revision: revision.id, floor: part.floor, remaining: ClosedRange(enclosing: spans),
                    isOnlyImport: others.allSatisfy { $0.id == id })
            }
        }
    }

    /// Repeats a step that can be repeated while the cluster is unavailable, up to ``attemptsMax`` times.
    @discardableResult
    private func retrying<Value: Sendable>(_ step: () async throws -> Value) async throws -> Value {
        var attempts = 0
        let outcome = try await untilReachable(pausesMs: settings.pausesMs, logger) { () -> Result<Value, any Error> in
            attempts += 1
            do { return .success(try await step()) } catch {
                if case ClientError.refused(let code, _) = error, code.isPermanent || code == .invalid {
                    return .failure(error)
                }
                guard attempts >= Self.attemptsMax else { throw error }
                return .failure(error)
            }
        }
        return try outcome.get()
    }
}

extension Reading {
    fileprivate func raisingRegister(by offsetKwh: Double) -> Reading {
        guard offsetKwh != 0, let kwh = registerKwh else { return self }
        var raised = self
        raised.kwh = ((kwh + offsetKwh) * 1e6).rounded() / 1e6
        return raised
    }
}
