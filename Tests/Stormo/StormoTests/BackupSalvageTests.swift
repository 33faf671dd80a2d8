import Foundation
import NodeCore
import Testing
import Wire

@testable import Backup
@testable import CommandKit
@testable import NodeStorage
@testable import Stormo

/// Backups made from data directories whose replicas differ.
@Suite(.timeLimit(.minutes(2))) struct BackupSalvageTests {
    private struct Salvaged {
        let entry: BackupFolder.Entry
        let warnings: [String]

        func keys() throws -> [String: String] {
            let items = try entry.manifest.keys.flatMap { try KeyPart.items(entry.read($0)) }
            return Dictionary(
                uniqueKeysWithValues: items.map { ("\(Key($0.key))", String(decoding: $0.value, as: UTF8.self)) })
        }

        /// The values of the first topic's first partition, by offset.
        func records() throws -> [Offset: String] {
            var values: [Offset: String] = [:]
            for part in entry.manifest.topics[0].partitions[0].parts {
                for batch in try entry.batches(part.part) {
                    for (index, record) in try batch.records().enumerated() {
                        values[batch.baseOffset + Offset(index)] = String(decoding: record.value, as: UTF8.self)
                    }
                }
            }
            return values
        }
    }

    private let nodes = StoredNodes()
    private let partition = PartitionID(topic: TopicID(7), index: 0)

    private func salvage(_ numbers: Int..., of cluster: StoredNodes? = nil) throws -> Salvaged {
        try salvage(numbers.map((cluster ?? nodes).directory))
    }

    private func salvage(_ directories: [String], to destination: String? = nil) throws -> Salvaged {
        let folder = BackupFolder(path: destination ?? "\(nodes.path)/\(UUID())")
        let (entry, report) = try SalvageRun.salvage(directories, into: folder, progress: BackupProgress()) { _ in }
        return Salvaged(entry: entry, warnings: report.warnings)
    }

    private func cell(_ key: Key, _ value: [UInt8]?, at time: UInt64 = 1, expiryMs: UInt64? = nil) -> JournalEntry {
        let ballot = Ballot(time: HybridTime(milliseconds: time), node: NodeID(1))
        let cell = Cell(version: ballot, base: nil, content: value.map { .value($0) } ?? .tombstone, expiryMs: expiryMs)
        return .register(key, RegisterState(promised: ballot, accepted: AcceptedCell(ballot: ballot, cell: cell)))
    }

    private func put(_ key: String, _ value: String?, at time: UInt64 = 1, expiryMs: UInt64? = nil) -> JournalEntry {
        cell(Key(key), value.map { Array($0.utf8) }, at: time, expiryMs: expiryMs)
    }

    private var topic: JournalEntry {
        let register = TopicRegister(name: "orders", id: partition.topic, configuration: .init(partitions: 1))
        return cell(TopicRegister.key("orders"), register.encoded)
    }

    private func configuration(inSync: [UInt64]) -> JournalEntry {
        let configuration = PartitionConfiguration(
            topic: "orders", epoch: 2, primary: NodeID(inSync[0]), replicas: [1, 2, 3].map { NodeID($0) },
            inSync: inSync.map { LogMember(node: NodeID($0), logID: 9) }, minInSync: 1)
        return cell(PartitionConfiguration.key(partition), configuration.encoded)
    }

    /// A log with one batch for each value, under the epoch beside it.
    private func log(_ values: [(String, LogEpoch)], from first: Offset = 0) throws -> [JournalEntry] {
        let batches = try values.enumerated().map { index, value in
            var batch = try RecordBatch(records: [Record(key: nil, value: Array(value.0.utf8), timestampMs: 1)])
            (batch.baseOffset, batch.epoch) = (first + Offset(index), value.1)
            return batch
        }
        let facts = LogFacts(logID: 9, epoch: 2, highWatermark: first, firstOffset: first)
        return [.log(partition, facts)] + (batches.isEmpty ? [] : [.append(partition, batches)])
    }

    @Test func `the newest copy of each key wins, and the directories stay as they are`() async throws {
        let many = (0..<2_500).map { put("many/\($0)", "v") }
        try await nodes.write(
            1, many + [put("a", "new", at: 2), put("b", "old"), put("deleted", "old"), cell(.accounts, [65])],
            isFlushed: true)
        try await nodes.write(
            2,
            [put("a", "old"), put("b", "new", at: 2), put("deleted", nil, at: 2), put("expired", "x", expiryMs: 5)]
                + [put("c", "only"), cell(.system("lock/l"), [1])])
        let before = try [nodes.files(1), nodes.files(2)]
        let salvaged = try salvage(1, 2)
        let keys = try salvaged.keys()
        #expect(
            keys.filter { !$0.key.hasPrefix("many/") } == ["a": "new", "b": "new", "c": "only", "\(Key.accounts)": "A"])
        #expect(keys.count == 2_504)
        #expect(salvaged.warnings == [])
        #expect(try [nodes.files(1), nodes.files(2)] == before)
        #expect(try Files.names(in: salvaged.entry.path).sorted() == ["keys-000001", "manifest"])
        #expect(try salvage(1).warnings.first?.hasPrefix("100.0 % of all keys") == true)
    }

    @Test func `committed transactions are finished once, and others leave nothing`() async throws {
        var entries = try [topic, configuration(inSync: [1])] + log([("plain", 2)])
        for (slot, name) in ["published", "unpublished", "undecided"].enumerated() {
            let attempt = Ballot(time: HybridTime(milliseconds: UInt64(10 + slot)), node: NodeID(1))
            let intent = Intent(attempt: attempt, slot: UInt8(slot), sinceMs: 1)
            var held = Cell(version: .zero, base: nil, content: .tombstone, expiryMs: nil)
            held.intent = intent
            entries.append(
                .register(
                    Key(name), RegisterState(promised: attempt, accepted: AcceptedCell(ballot: attempt, cell: held))))
            guard name != "undecided" else { continue }
            var batch = try RecordBatch(
                records: [Record(key: nil, value: Array(name.utf8), timestampMs: 1)], sequence: UInt64(10 + slot))
            let planned = Cell(version: attempt, base: .zero, content: .value([65]), expiryMs: nil)
            var plan = ByteWriter()
            plan.integer(UInt8(1))
            plan.ballot(attempt)
            plan.bool(true)
            plan.list([Key(name)]) { plan, key in
                plan.key(key)
                plan.ballot(attempt)
                plan.optional(planned) { $0.cell($1) }
            }
            plan.list([PublishTagged(partition: partition, from: 1, batch: batch)]) { $1.encode(into: &$0) }
            entries.append(cell(SystemKeys.slot.key("1/\(slot)"), plan.bytes))
            (batch.baseOffset, batch.epoch) = (1, 2)
            if name == "published" { entries.append(.append(partition, [batch])) }
        }
        try await nodes.write(1, entries)
        let salvaged = try salvage(1)
        #expect(try salvaged.keys() == ["published": "A", "unpublished": "A"])
        #expect(try salvaged.records() == [0: "plain", 1: "published", 2: "unpublished"])
    }

    /// Each attempt writes the key of its name, and publishes the name.
    private func votes(_ names: [String]) throws -> [JournalEntry] {
        try names.enumerated().map { number, name in
            let id = attempt(name)
            var batch = try RecordBatch(
                records: [Record(key: nil, value: Array(name.utf8), timestampMs: 1)], sequence: id.time.rawValue)
            batch.appendedMs = id.time.milliseconds
            let planned = Cell(version: id, base: .zero, content: .value([65]), expiryMs: nil)
            let plan = VotePlan(
                id: id, epoch: Epoch(1), sets: name == "slow" ? [] : [.init(nodes: (1...3).map { NodeID(UInt64($0)) })],
                keys: [.init(key: Key(name), expected: .zero, isAlive: false, cell: planned)],
                batches: [.init(partition: partition, batch: batch)])
            return .register(StoredVote.key(number), StoredVote(plan: plan, isCopy: false, owned: [true]).state)
        }
    }

    private func attempt(_ name: String) -> Ballot {
        Ballot(time: HybridTime(milliseconds: 10 + UInt64(name.count)), node: NodeID(1))
    }

    @Test func `votes are judged as by a recovery, and by a reported guess where too few are left`() async throws {
        let common = try [topic, configuration(inSync: [1, 2])] + log([("plain", 2)])
        let abort = cell(VoteDecision.key(of: attempt("aborted")), [1, 0])
        try await nodes.write(1, common + votes(["unanimous", "slow", "aborted", "one"]) + [abort])
        try await nodes.write(2, common + votes(["unanimous", "slow", "aborted"]))
        let both = try salvage(1, 2)
        #expect(try both.keys() == ["unanimous": "A"])
        #expect(try both.records() == [0: "plain", 1: "unanimous"])
        #expect(!both.warnings.contains { $0.contains("had committed") })
        let alone = try salvage(1)
        #expect(try alone.records() == [0: "plain", 1: "one", 2: "slow", 3: "unanimous"])
        #expect(
            try alone.keys().count == 3
                && alone.warnings.contains { $0.contains("whether 3 transactions had committed") })
    }

    @Test func `a node that had lost its data does not count as a replica`() async throws {
        try await nodes.write(1, [put("a", "1")])
        try await nodes.write(2, [.fact(.stateLoss, Array("damaged".utf8))])
        try Files.makeDirectory("\(nodes.directory(2))/damaged-1")
        let warnings = try salvage(1, 2).warnings
        #expect(warnings.contains { $0.contains("n2/damaged-1 holds damaged data that was not read") })
        #expect(warnings.first == "n2 had not finished recovering its data (damaged)")
        #expect(warnings.last?.contains("fewer than 2 of their 3 replicas") == true)
    }

    @Test func `a copy on a node that no longer owns it counts only when no owner survives`() async throws {
        let five = StoredNodes(count: 5)
        func owners(_ key: String) -> [NodeID] { five.ring.replicas(of: Key(key).token) }
        let key = try #require(
            (0..<200).map { "k\($0)" }.first { owners($0).contains(NodeID(2)) && !owners($0).contains(NodeID(1)) })
        try await five.write(1, [put(key, "left over")])
        try await five.write(2, [])
        try await nodes.write(1, [])
        #expect(try salvage(1, 2, of: five).keys() == [:])
        let alone = try salvage(1, of: five)
        #expect(try alone.keys() == [key: "left over"])
        #expect(alone.warnings.first?.contains("have no intact replica here") == true)
    }

    @Test func `the log of the highest epoch wins over a longer one`() async throws {
        let registers = [topic, configuration(inSync: [2, 3])]
        try await nodes.write(1, registers + log([("a", 1), ("unacknowledged", 1), ("too", 1)]))
        try await nodes.write(2, registers + log([("a", 1), ("b", 2)]))
        let both = try salvage(1, 2)
        #expect(try both.records() == [0: "a", 1: "b"])
        #expect(both.warnings == [])
        #expect(try salvage(1).warnings.last?.contains("all partitions: no replica here was in sync") == true)
        #expect(try salvage(2).warnings.last?.contains("if the other replicas went on") == true)
    }

    @Test func `a log that retention has emptied keeps its offset`() async throws {
        try await nodes.write(1, [topic] + log([("expired", 1)]))
        try await nodes.write(2, [topic] + log([], from: 40))
        let saved = try salvage(1, 2).entry.manifest.topics[0].partitions
        #expect(saved == [BackupManifest.Partition(firstOffset: 40, highWatermark: 40, parts: [])])
    }

    @Test func `a group that had read lost records is set back and reported`() async throws {
        let position = GroupRegister(owner: "", token: 1, leaseEndMs: 0, offset: 5, topic: "orders")
        let key = GroupRegister.key(group: "billing", partition: partition)
        try await nodes.write(1, [topic, cell(key, position.encoded)] + log([("a", 1), ("b", 1)]))
        let salvaged = try salvage(1)
        #expect(
            salvaged.entry.manifest.positions == [.init(group: "billing", topic: "orders", partition: 0, offset: 2)])
        #expect(salvaged.warnings.last?.contains("offsets 2 to 4 are lost; group 'billing'") == true)
    }

    @Test func `a log without its topic's register is saved, unless the topic was deleted`() async throws {
        try await nodes.write(1, [configuration(inSync: [1])] + log([("a", 1)]))
        try await nodes.write(2, log([("a", 1)]))
        try await nodes.write(3, [cell(TopicRegister.key("orders"), nil)])
        let named = try salvage(1)
        #expect(
            named.entry.manifest.topics.map(\.name) == ["orders"] && named.entry.manifest.topics[0].retentionMs == 0)
        #expect(try named.records() == [0: "a"])
        #expect(named.warnings.contains { $0.hasPrefix("the settings of topic 'orders' are lost") })
        #expect(try salvage(2).entry.manifest.topics.map(\.name) == ["salvaged-\(partition.topic)"])
        #expect(try salvage(1, 3).entry.manifest.topics == [])
    }

    @Test func `a damaged batch comes from another replica, or is reported and skipped`() async throws {
        try await nodes.write(1, [topic] + log([("a", 1), ("the victim", 1), ("c", 1)]), isFlushed: true)
        try await nodes.write(2, [topic] + log([("a", 1), ("the victim", 1)]))
        #expect(try nodes.damage("the victim", of: 1, inFilesEndingIn: ".log"))
        #expect(try salvage(1, 2).records() == [0: "a", 1: "the victim", 2: "c"])
        let alone = try salvage(1)
        #expect(try alone.records() == [0: "a", 2: "c"])
        #expect(
            alone.warnings.contains { $0.hasSuffix("1 records are unreadable and left out, the first at offset 1") })
    }

    @Test func `a quarantined log fills the gaps of the others, and continues its own`() async throws {
        let records: [(String, LogEpoch)] = [("a", 1), ("first victim", 1), ("second victim", 1), ("d", 1)]
        for node in 1...2 { try await nodes.write(node, [topic] + log(records), isFlushed: true) }
        #expect(try nodes.damage("first victim", of: 1, inFilesEndingIn: ".log"))
        #expect(try nodes.damage("second victim", of: 2, inFilesEndingIn: ".log"))
        let store = try nodes.open(1)
        #expect(throws: StoreError.self) { try store.batches(partition, from: 1, limit: 4, bytesMax: 1) }
        _ = store.apply(.renew(partition, LogFacts(logID: 10, epoch: 2, highWatermark: 0, firstOffset: 0)))
        store.flush()
        try await store.waitUntilFlushed()
        try store.close()

        let quarantine = nodes.directory(1) + "/damaged-1"
        #expect(try salvage(1, 2).warnings.contains("\(quarantine) holds damaged data that was not read; name it too"))
        let all = try salvage([nodes.directory(1), nodes.directory(2), quarantine])
        #expect(try all.records() == [0: "a", 1: "first victim", 2: "second victim", 3: "d"])
        #expect(!all.warnings.contains { $0.contains("unreadable") || $0.contains("was not read") })
        let alone = try salvage([nodes.directory(1), quarantine])
        #expect(try alone.records() == [0: "a", 2: "second victim", 3: "d"])
        #expect(alone.warnings.contains { $0.hasSuffix("left out, the first at offset 1") })
        #expect(throws: (any Error).self) { try salvage([quarantine]) }
    }

    @Test func `a damaged block is reported, and its keys come from another replica`() async throws {
        let keys = (1_000..<1_400).map {
            put("k\($0)", $0 == 1_300 ? "THE VICTIM" : String(repeating: "x", count: 200))
        }
        try await nodes.write(1, keys, isFlushed: true)
        try await nodes.write(2, keys)
        #expect(try nodes.damage("THE VICTIM", of: 1, inFilesEndingIn: ".run"))
        #expect(try salvage(1, 2).keys().count == 400)
        let alone = try salvage(1)
        #expect(try alone.keys()["k1200"] != nil && alone.keys()["k1300"] == nil && alone.keys()["k1399"] != nil)
        #expect(alone.warnings.last?.contains("keys of n1 are unreadable") == true)
    }

    @Test func `a scratch copy keeps the holes of a file`() throws {
        try Files.makePrivateDirectory(nodes.path)
        let (path, copy) = (URL(filePath: nodes.path + "/sparse"), URL(filePath: nodes.path + "/copy"))
        try Data([1]).write(to: path)
        let file = try FileHandle(forWritingTo: path)
        try file.seek(toOffset: 8 << 20)
        try file.write(contentsOf: Data(repeating: 2, count: 3 << 19))
        try file.truncate(atOffset: 16 << 20)
        var copied = 0
        try Files.copyTree(path.path, to: copy.path) { copied += $0 }
        #expect(try Data(contentsOf: copy) == Data(contentsOf: path) && copied < 8 << 20)
    }

    @Test func `running nodes, other clusters and a destination inside a directory are refused`() async throws {
        let other = StoredNodes(cluster: 2)
        try await nodes.write(1, [])
        try await other.write(2, [])
        let (first, foreign) = (nodes.directory(1), other.directory(2))
        #expect(throws: SalvageError.differentClusters(first, foreign)) { try salvage([first, foreign]) }
        #expect(throws: SalvageError.notDataDirectory(nodes.path)) { try salvage([nodes.path]) }
        #expect(throws: SalvageError.destinationInside(destination: "\(first)/a/b", directory: first)) {
            try salvage([first], to: "\(first)/a/b")
        }
        #expect(throws: FileError(path: "\(first)x", reason: "No such file or directory")) {
            try salvage(["\(first)x"])
        }
        let running = try nodes.open(1)
        #expect(throws: SalvageError.running(first)) { try salvage([first]) }
        try running.close()
        #expect(try Files.names(in: nodes.path) == ["n1"])
    }
}
