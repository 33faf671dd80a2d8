import NodeCore
import StormoClient
import Wire

/// Reads the pins of a cut, and finishes the transactions in it.
struct CutSource: BackupSource {
    /// Partitions whose logs are looked for at the same time.
    private static let lookupsMax = 64
    /// How long after a change of a topic's register its replicas may still compact, in milliseconds.
    private static let settlingMs: UInt64 = 60_000

    private let session: PinSession
    private let cut: Cut
    private(set) var plans = CommittedPlans()
    private var registers: [TopicRegister] = []
    private var revisions: [TopicID: String] = [:]
    private var logs: [PartitionID: [CutPartition.Log]] = [:]

    /// Finds all logs first, so that an unavailable partition fails the attempt before the keys are read.
    init(_ cut: Cut, in session: PinSession) async throws {
        (self.cut, self.session) = (cut, session)
        plans = try await readPlans()
        var (registers, revisions) = (registers, revisions)
        var configurations: [Key: PartitionConfiguration] = [:]
        try await forEachValue(prefix: TopicRegister.keyPrefix) { key, stored in
            guard let topic = TopicRegister(stored.value) else { throw BackupError.unreadable(key) }
            registers.append(topic)
            if stored.version.time.milliseconds + Self.settlingMs < cut.timeMs {
                revisions[topic.id] = "\(stored.version)"
            }
        }
        try await forEachValue(prefix: PartitionConfiguration.keyPrefix(nil)) { key, stored in
            guard let configuration = PartitionConfiguration(stored.value) else { throw BackupError.unreadable(key) }
            configurations[key] = configuration
        }
        let partitions = registers.flatMap { topic in
            (0..<topic.configuration.partitions).map { PartitionID(topic: topic.id, index: $0) }
        }.compactMap { CutPartition($0, configurations[PartitionConfiguration.key($0)], in: cut) }
        let found = try await pipelined(partitions, inFlightMax: Self.lookupsMax) { partition in
            try partition.logs(in: try await session.read(partition.requests))
        }
        (self.registers, self.revisions) = (registers, revisions)
        for id in partitions.map(\.id) {
            if let configuration = configurations[PartitionConfiguration.key(id)] {
                plans.applyHorizon(of: configuration, to: id)
            }
        }
        logs = Dictionary(zip(partitions.map(\.id), found)) { first, _ in first }
    }

    private func readPlans() async throws -> CommittedPlans {
        var plans = CommittedPlans()
        try await forEachCell(prefix: SlotMarker.key.bytes) { key, cell in
            do { plans = CommittedPlans(marker: try SlotMarker(cell)) } catch { throw BackupError.unreadable(key) }
        }
        try await forEachCell(prefix: TransactionSlot.keyPrefix) { key, cell in
            do { if let slot = try TransactionSlot(cell) { plans.add(slot) } } catch {
                throw BackupError.unreadable(key)
            }
        }
        var pages = CutVotes(cut)
        while let requests = pages.requests { try pages.receive(try await session.read(requests)) }
        var votes = pages.found
        guard !votes.isEmpty else { return plans }
        try await forEachCell(prefix: SystemKeys.decision.prefix) { votes.add(decision: $1, at: $0) }
        plans.add(votes.committed(in: cut.ring))
        return plans
    }

    private func forEachCell(prefix: [UInt8], _ body: (Key, Cell) throws -> Void) async throws {
        var scan = CutScan(cut, prefix: prefix, plans: plans)
        while let requests = scan.requests {
            for (key, cell) in try scan.receive(try await session.read(requests)) { try body(key, cell) }
        }
    }

    func forEachValue(prefix: [UInt8], _ body: (Key, VersionedValue) throws -> Void) async throws {
        try await forEachCell(prefix: prefix) { key, cell in
            var cell = session.client.timeSteps.postponed(plans.finished(cell, of: key))
            guard cell.value(atMs: cut.timeMs) != nil else { return }
            cell.expiryMs = cell.expiryMs.map(session.client.timeOfDayMs(ofClusterMs:))
            if let value = VersionedValue(cell) { try body(key, value) }
        }
    }

    func value(of key: Key) async throws -> VersionedValue? {
        var found: VersionedValue?
        try await forEachValue(prefix: key.bytes) { if $0 == key { found = $1 } }
        return found
    }

    func queueRegisters() async throws -> [(Key, VersionedValue)] {
        let topics = Set(registers.map(\.id))
        var found: [(Key, VersionedValue)] = []
        try await forEachValue(prefix: QueueBackup.keyPrefix.bytes) {
            found.append(($0, QueueBackup.saved($1, of: $0, topics: topics)))
        }
        return found
    }

    func topics() async -> [SourceTopic] {
        await session.keep(cut.nodes, needsKeys: false)
        return registers.map { topic in
            SourceTopic(register: topic, revision: revisions[topic.id]) { index in
                logs[PartitionID(topic: topic.id, index: index), default: []].map { log in
                    SourceLog(offsets: log.offsets) {
                        try log.batches(in: try await session.read(log.requests(from: $0)))
                    }
                }
            }
        }
    }
}
