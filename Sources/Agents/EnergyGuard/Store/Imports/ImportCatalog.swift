import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Wire

/// Reads and writes the documents and the months of imports.
struct ImportCatalog: Sendable {
    private static let inFlightMax = 32

    let cluster: any ApplicationCluster

    /// It refuses a damaged document, because a sum that silently lacks it would be wrong.
    private var documentStore: DocumentStore {
        DocumentStore(cluster: cluster, refusesDamage: true, logger: Logger(label: "imports"))
    }

    // MARK: Documents

    func document(id: String) async throws(ClientError) -> ImportDocument? {
        guard ImportID.isValid(id) else { return nil }
        return try await documentStore.read(ImportDocument.self, at: EnergyKeys.importDocument(id: id))
    }

    /// Changes an import's document by compare-and-set, and returns it. A document that refers to no data is absent.
    @discardableResult
    func change(id: String, _ change: (inout ImportDocument) -> Void) async throws(ClientError) -> ImportDocument {
        let key = EnergyKeys.importDocument(id: id)
        return try await documentStore.change { attempt throws(ClientError) -> ImportDocument in
            let before = try await attempt.read(ImportDocument.self, at: key) ?? ImportDocument(id: id)
            var document = before
            change(&document)
            guard document != before else { return document }
            document.updatedMs = EnergyTime.nowMs()
            let bytes = document.isEmpty ? nil : StoredJSON.encode(document)
            if try await attempt.value(at: key)?.value != bytes {
                try attempt.set(bytes, formatVersion: ImportDocument.formatVersion, at: key)
            }
            return document
        }.result
    }

    /// Returns up to `limit` documents that pass a test, the newest first, beginning after the import `id`.
    func documents(after id: String? = nil, limit: Int, where isIncluded: (ImportDocument) -> Bool = { _ in true })
        async throws(ClientError) -> [ImportDocument]
    {
        var found: [ImportDocument] = []
        let after = id.map { EnergyKeys.importDocument(id: $0).bytes } ?? []
        let pages = KeyPages(cluster, prefix: EnergyKeys.importsPrefix, after: after, isDescending: true)
        try await documentStore.forEach(ImportDocument.self, in: pages, pageLimit: 100) { _, document in
            if isIncluded(document) { found.append(document) }
            return found.count < limit
        }
        return Array(found.prefix(limit))
    }

    /// Returns the imports of which one of the months counts.
    func documents(committing names: [ImportMonth.Name]) async throws(ClientError) -> [ImportDocument] {
        let revisions = Set(names.map(\.revision))
        return try await pipelined(Set(names.map(\.importID)).sorted(), inFlightMax: Self.inFlightMax) {
            id throws(ClientError) in try await document(id: id)
        }
        .compactMap { $0 }.filter { $0.current.map { revisions.contains($0.id) } ?? false }
    }

    // MARK: Months

    /// Returns the names of a floor's stored months in the order of time, whether they count or not.
    func names(floor: Int, month: String = "") async throws(ClientError) -> [ImportMonth.Name] {
        let prefix = ImportMonth.Name.prefix(floor: floor) + month
        return try await cluster.names(behind: prefix).compactMap { ImportMonth.Name(Key(prefix + $0)) }
    }

    func store(_ months: [(name: ImportMonth.Name, month: ImportMonth)]) async throws(ClientError) {
        _ = try await pipelined(months, inFlightMax: Self.inFlightMax) { name, month throws(ClientError) in
            try await cluster.put(name.key, StoredJSON.encode(month), ttlMs: nil, consistency: .quorum)
        }
    }

    func delete(_ names: [ImportMonth.Name]) async throws(ClientError) {
        _ = try await pipelined(names, inFlightMax: Self.inFlightMax) { name throws(ClientError) in
            try await cluster.delete(name.key, if: .none)
        }
    }

    /// Takes a floor that is being deleted out of its imports, and deletes their months.
    func remove(floor: Int) async throws(ClientError) {
        let names = try await names(floor: floor)
        for document in try await documents(committing: names) {
            try await change(id: document.id) { $0.remove(floor: floor) }
            try await delete(names.filter { $0.revision == document.current?.id })
        }
    }

    // MARK: Samples

    private struct LoadedMonth: Sendable {
        let name: ImportMonth.Name
        let isSummed: Bool
        let overrides: Bool
        let stored: ImportMonth
    }

    /// Returns the imported samples that decide a floor's consumption within `range`, by file, the newest import first.
    func files(floor: Int, around range: Range<Int64>, without revision: String? = nil) async throws(ClientError)
        -> [MeterSources.File]
    {
        let all = try await names(floor: floor).filter { $0.revision != revision }
        let (first, last) = (
            ImportMonth.Name.month(atMs: range.lowerBound), ImportMonth.Name.month(atMs: range.upperBound)
        )
        var requested: Set<ImportMonth.Name> = []
        var loaded: [LoadedMonth] = []
        let byMonth = Dictionary(grouping: all, by: \.month)
        let months = byMonth.keys.sorted()
        for side in [Array(months.filter { $0 < first }.reversed()), months.filter { $0 > last }] {
            var context = RegisterContext()
            for month in side where context.needsMore {
                let found = try await load(byMonth[month] ?? [])
                requested.formUnion(byMonth[month] ?? [])
                loaded += found
                for day in found.flatMap(\.stored.samples.days.values) { context.add(day: day) }
            }
        }
        // A file with rows that are months apart needs its own neighbours, which may lie beyond that context.
        let reaching = Dictionary(grouping: all, by: \.revision).values.flatMap { names in
            let start = names.firstIndex { $0.month >= first } ?? names.count
            let end = names.firstIndex { $0.month > last } ?? names.count
            return start == names.count || end == 0 ? [] : names[max(0, start - 1)..<min(names.count, end + 1)]
        }
        loaded += try await load(reaching.filter { !requested.contains($0) })
        return Dictionary(grouping: loaded, by: \.name.revision).sorted { $0.key > $1.key }.map { _, months in
            func gaps(_ list: (ImportMonth) -> [Range<Int64>]?) -> [Range<Int64>]? {
                guard months[0].stored.gaps != nil else { return nil }
                return months.flatMap { list($0.stored) ?? [] }.sorted { $0.lowerBound < $1.lowerBound }
            }
            return MeterSources.File(
                MeterSamples(merging: months.map(\.stored.samples)), isSummed: months[0].isSummed,
                overrides: months[0].overrides, gaps: gaps(\.gaps), exportedGaps: gaps { $0.exportedGaps ?? $0.gaps },
                isFromPower: months[0].stored.isFromPower == true, isEstimated: months[0].stored.isEstimated == true)
        }
    }

    /// Reads those of one floor's months that count.
    private func load(_ names: [ImportMonth.Name]) async throws(ClientError) -> [LoadedMonth] {
        var parts: [String: ImportPart] = [:]
        let revisions = try await documents(committing: names).compactMap(\.current)
        let overriding = Set(revisions.filter { $0.overrides == true }.map(\.id))
        for revision in revisions {
            parts[revision.id] = revision.parts.first { $0.floor == names.first?.floor }
        }
        let committed = names.compactMap { name in parts[name.revision].map { (name, $0.isSummed) } }
        return try await pipelined(committed, inFlightMax: Self.inFlightMax) {
            name, isSummed throws(ClientError) -> LoadedMonth? in
            let month = try await documentStore.read(ImportMonth.self, at: name.key)
            return month.map {
                LoadedMonth(
                    name: name, isSummed: isSummed, overrides: overriding.contains(name.revision), stored: $0)
            }
        }.compactMap { $0 }
    }
}
