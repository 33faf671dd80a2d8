import CommandKit
import StormoClient
import Testing
import Wire

@testable import Backup
@testable import NodeCore

/// How a backup puts a partition together from replicas, plans and the previous backup.
@Suite struct BackupRunTests {
    private struct OnePartition: BackupSource {
        static let id = PartitionID(topic: TopicID(7), index: 0)

        let logs: [SourceLog]
        var plans = CommittedPlans()
        var revision = ""

        func value(of key: Key) -> VersionedValue? { nil }
        func forEachValue(prefix: [UInt8], _ body: (Key, VersionedValue) throws -> Void) {}
        func queueRegisters() -> [(Key, VersionedValue)] { [] }
        func topics() -> [SourceTopic] {
            [
                SourceTopic(
                    register: TopicRegister(name: "t", id: Self.id.topic, configuration: .init(partitions: 1)),
                    revision: revision
                ) { _ in logs }
            ]
        }
    }

    private let scratch = StoredNodes()
    /// Seventeen of them fill a file. Each has its offset as its tag.
    private let batches: [RecordBatch]

    init() throws {
        let noise = (0..<125_000).map { _ in UInt64.random(in: .min ... .max) }.withUnsafeBytes { Array($0) }
        batches = try (0..<19).map { (offset: Offset) in
            var batch = try RecordBatch(records: [Record(key: nil, value: noise, timestampMs: 1)], sequence: offset)
            (batch.baseOffset, batch.epoch) = (offset, 1)
            return batch
        }
    }

    private func log(end: Offset, readable: Range<Offset> = 0..<19) -> SourceLog {
        SourceLog(offsets: 0..<end) { [batches] offset in
            guard readable.contains(offset) else { throw CutError("the replica is gone", [:]) }
            return [batches[Int(offset)]]
        }
    }

    /// Saves the next backup, and returns the tags of its batches.
    private func save(_ logs: SourceLog..., planning planned: (tag: UInt64, from: Offset)? = nil, revision: String = "")
        async throws
        -> [UInt64]
    {
        var source = OnePartition(logs: logs, revision: revision)
        if let planned {
            let batch = batches[0].renumbered(producerID: 0, sequence: planned.tag)
            let publish = PublishTagged(partition: OnePartition.id, from: planned.from, batch: batch)
            source.plans.add(TransactionSlot(attempt: .zero, publishes: [publish]))
        }
        let folder = BackupFolder(path: "\(scratch.path)/backups")
        let previous = try? folder.entry(named: nil)
        let (name, path) = try folder.begin(atMs: 0)
        let manifest = try await BackupRun(
            source: source, writer: PartWriter(path: path, previous: previous.map(PreviousBackup.init)),
            progress: BackupProgress()
        ).run(cluster: "test")
        #expect(try Files.names(in: path).sorted() == manifest.parts.map(\.file))
        try folder.finish(name, manifest)
        return try manifest.parts.flatMap(folder.entry(named: name).batches).map(\.sequence)
    }

    @Test func `a topic that was altered is compared batch by batch`() async throws {
        #expect(try await save(log(end: 3)) == [0, 1, 2])
        #expect(try await save(log(end: 3), revision: "altered") == [0, 1, 2])
        var emptied = RecordBatch(emptyOf: 1, at: 1).renumbered(producerID: 0, sequence: 77)
        (emptied.baseOffset, emptied.epoch) = (1, 1)
        let compacted = SourceLog(offsets: 0..<3) { [batches, emptied] in [$0 == 1 ? emptied : batches[Int($0)]] }
        #expect(try await save(compacted, revision: "altered again") == [0, 77, 2])
    }

    @Test func `a partition whose replica is lost is read again from the next one`() async throws {
        #expect(try await save(log(end: 19, readable: 0..<18), log(end: 2)) == [0, 1])
    }

    @Test func `a file is taken over only if it has no appended batch and needs no search`() async throws {
        #expect(try await save(log(end: 16), planning: (99, 3)) == Array(0..<16) + [99])
        #expect(try await save(log(end: 18)) == Array(0..<18))
        #expect(try await save(log(end: 18), planning: (5, 3)) == Array(0..<18))
        #expect(try await save(log(end: 19, readable: 16..<19), planning: (18, 17)) == Array(0..<19))
    }
}
