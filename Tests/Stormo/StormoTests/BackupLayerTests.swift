import CommandKit
import StormoClient
import Testing
import Wire

@testable import Backup

/// Backups that write only what has changed.
@Suite struct BackupLayerTests {
    /// All that a restore takes from a backup.
    private struct Contents: Equatable {
        var keys: [KeyPart.Item] = []
        let offsets: Range<Offset>
        let batches: [RecordBatch]
        let counts: [UInt64]

        init(_ entry: BackupFolder.Entry, under prefixes: [[UInt8]]? = nil) throws {
            let log = entry.manifest.partitions[0]
            offsets = log.offsets
            batches = try log.parts.flatMap { try entry.batches($0.part) }.filter { $0.endOffset > log.firstOffset }
            counts = [SavedBackup(entry).keys, SavedBackup(entry).records]
            let saved = try SavedKeys(in: entry, under: prefixes)
            while let page = try saved.nextPage() { keys += page }
        }
    }

    private let scratch = StoredNodes()
    private var folder: BackupFolder { BackupFolder(path: "\(scratch.path)/backups") }

    private func save(_ cluster: ChangingCluster, minute: Int, isFull: Bool = false) async throws
        -> (entry: BackupFolder.Entry, written: UInt64, damage: [String])
    {
        let folder = isFull ? BackupFolder(path: "\(scratch.path)/full") : folder
        let previous = isFull ? nil : folder.newest(ofCluster: "c").map(PreviousBackup.init)
        let (name, path) = try folder.begin(atMs: UInt64(minute) * 60_000)
        let writer = PartWriter(path: path, previous: previous)
        var manifest = try await BackupRun(source: cluster, writer: writer, progress: BackupProgress()).run(
            cluster: "c")
        (manifest.clusterId, manifest.startedMs) = ("c", UInt64(minute) * 60_000)
        #expect(try Set(Files.names(in: path)) == Set(manifest.parts.map(\.file)))
        try folder.finish(name, manifest)
        return (try folder.entry(named: name), writer.written, try previous?.damageReport(in: folder) ?? [])
    }

    @Test(arguments: [(seed: 1, changes: 1), (seed: 2, changes: 12)])
    func `each of 150 backups, copied alone, has what a full one has`(seed: Int, changes: Int) async throws {
        var cluster = ChangingCluster(seed: UInt64(seed), keys: 400)
        let retention = try #require(BackupRetention(argument: "3m,2h"))
        var layerCounts: Set<Int> = []
        for minute in stride(from: 0, to: 300, by: 2) {
            try cluster.change(keys: changes)
            if cluster.draw(10) == 0 {
                var killed = cluster
                killed.readableKeys = cluster.draw(30)
                await #expect(throws: CancellationError.self) { _ = try await save(killed, minute: minute + 1) }
            }
            let saved = try await save(cluster, minute: minute)
            let full = try await save(cluster, minute: minute, isFull: true).entry
            for old in retention.surplus(of: folder.readableEntries(), verified: saved.entry) { try folder.remove(old) }
            try Files.copyTree(saved.entry.path, to: "\(scratch.path)/copy") { _ in }
            let copy = try BackupFolder(path: "\(scratch.path)/copy/").entry(named: nil)
            let expected = try Contents(full)
            try #require(
                try Contents(copy) == expected && expected.keys.count == cluster.values.count, "minute \(minute)")
            #expect(
                try Contents(copy, under: [[0], [98]]).keys == expected.keys.filter { [0, 98].contains($0.key[0]) })
            #expect(saved.damage == [] && copy.manifest.partitions[0].parts.count <= 8)
            layerCounts.insert(copy.manifest.layers?.count ?? 0)
            for entry in [copy, full] { Files.removeTree(entry.path) }
        }
        #expect(changes == 1 ? layerCounts.max() == KeyLayers.layersMax : (5..<40).contains(layerCounts.count))
    }

    @Test func `an unchanged cluster costs no byte, and keeps format 1`() async throws {
        let cluster = ChangingCluster(seed: 3, keys: 100)
        _ = try await save(cluster, minute: 0)
        let again = try await save(cluster, minute: 1)
        #expect(again.written == 0 && again.entry.manifest.encoded.starts(with: "stormo-backup 1 ".utf8))
    }

    @Test(arguments: ["keys", "layer", "log"], [false, true])
    func `a damaged file is reported with the folders that it spoils, and not linked again`(
        kind: String, isMissing: Bool
    )
        async throws
    {
        var cluster = ChangingCluster(seed: 4, keys: 400)
        for _ in 0..<30 { try cluster.change(keys: 0) }
        for minute in 0..<6 {
            try cluster.change(keys: 4)
            _ = try await save(cluster, minute: minute)
        }
        let last = try folder.entry(named: nil)
        let part = try #require(last.manifest.parts.first { $0.file.hasPrefix(kind) })
        let file = "\(last.path)/\(part.file)"
        if isMissing { Files.removeTree(file) } else { try Files.write(file, try last.read(part).map { $0 ^ 1 }) }
        let refusal = #expect(throws: BackupError.self) { _ = try Contents(last, under: [[1]]) }
        #expect(refusal?.description.hasPrefix(file) == true)

        let next = try await save(cluster, minute: 6)
        let spoiled = folder.readableEntries().filter { (try? Contents($0)) == nil }.map(\.name).joined(separator: ", ")
        #expect(next.damage.map { $0.hasPrefix(file) && $0.hasSuffix("spoils \(spoiled)") } == [true])
        let full = try await save(cluster, minute: 6, isFull: true)
        #expect(try Contents(next.entry) == Contents(full.entry))
        #expect(try await save(cluster, minute: 7).damage == [])
    }

    @Test func `the order of keys has every family that is copied`() {
        #expect(KeyOrder.families == [.gateway, .queue] + SystemKeys.allCases.filter { $0.inBackup == .copied })
    }
}
