import StormoClient
import Wire

/// Decides what happens to the selected topics and queues. It only reads, so every refusal comes before the first write.
struct PartialRestorePlan: Sendable {
    struct Topic: Sendable {
        let restore: TopicRestore
        let action: PartialRestoreReport.Action
        /// The topic that has the name now.
        let existing: TopicInfo?
        /// False for a topic that is here only because a selected queue reads it.
        let isSelected: Bool
        /// Whether the topic has been in use since. A group that has no position in it was then deleted on purpose.
        var isInUse = false
    }

    struct Queue: Sendable {
        let name: String
        let saved: SavedQueue
        let action: PartialRestoreReport.Action
    }

    private let client: StormoClient
    private let entry: BackupFolder.Entry
    private let selection: RestoreSelection
    private let progress: BackupProgress
    private(set) var topics: [Topic] = []
    private(set) var queues: [Queue] = []
    private(set) var warnings: [String] = []

    init(client: StormoClient, entry: BackupFolder.Entry, selection: RestoreSelection, progress: BackupProgress)
        async throws
    {
        self.client = client
        self.entry = entry
        self.selection = selection
        self.progress = progress
        for name in Set(selection.topics).sorted() { topics.append(try await planTopic(name)) }
        let registers = try selection.queues.isEmpty ? [:] : queueRegisters()
        for name in Set(selection.queues).sorted() { try await addQueue(name, registers) }
        warnings = try await detachedQueues()
    }

    private func restore(of name: String, as target: String) throws(BackupError) -> TopicRestore {
        guard let saved = entry.manifest.topics.first(where: { $0.name == name }) else {
            throw .selection("backup \(entry.name) has no topic '\(name)'")
        }
        return TopicRestore(client: client, entry: entry, saved: saved, name: target, progress: progress)
    }

    private func planTopic(_ name: String) async throws -> Topic {
        let restore = try restore(of: name, as: selection.newName ?? name)
        let existing = try await BackupRetry.run { try await client.topic(restore.name) }
        guard let existing else { return Topic(restore: restore, action: .created, existing: nil, isSelected: true) }
        let action: PartialRestoreReport.Action
        switch try await restore.relation(to: existing) {
        case .same: action = .unchanged
        case .incomplete: action = .completed
        case .continued, .unrelated:
            guard selection.overwrite else {
                throw BackupError.selection(
                    "topic '\(restore.name)' exists with other records or settings than in the backup: restore it under "
                        + "another name with --as, or delete and replace it with --overwrite")
            }
            action = .replaced
        }
        return Topic(restore: restore, action: action, existing: existing, isSelected: true)
    }

    /// Plans the topic of a queue, in which the queue's saved offsets must mean the same records. It is never replaced.
    private func planTopic(of queue: SavedQueue, named name: String) async throws -> Topic {
        let restore = try restore(of: queue.topic, as: queue.topic)
        let existing = try await BackupRetry.run { try await client.topic(queue.topic) }
        guard let existing else { return Topic(restore: restore, action: .created, existing: nil, isSelected: false) }
        let relation = "\(existing.id)" == restore.saved.id ? .continued : try await restore.relation(to: existing)
        guard relation != .unrelated else {
            throw BackupError.selection(
                "topic '\(queue.topic)' of queue '\(name)' was created again and has other records or settings than in "
                    + "the backup: add --topic \(queue.topic) --overwrite to delete and replace it")
        }
        let action: PartialRestoreReport.Action = relation == .incomplete ? .completed : .unchanged
        return Topic(
            restore: restore, action: action, existing: existing, isSelected: false, isInUse: relation == .continued)
    }

    private func queueRegisters() throws(BackupError) -> [Key: [UInt8]] {
        var registers: [Key: [UInt8]] = [:]
        // A backup without a cluster's id is most likely this cluster's own, whose times still hold.
        let times = entry.manifest.clusterId == nil ? nil : SavedTimes(in: entry.manifest, for: client)
        let keys = try entry.systemKeys()
        while let item = try keys.next().map({ times?.withQueueTimes($0) ?? $0 }) {
            let key = Key(item.key)
            if let name = SavedQueue.name(of: key), selection.queues.contains(name) { registers[key] = item.value }
        }
        return registers
    }

    private mutating func addQueue(_ name: String, _ registers: [Key: [UInt8]]) async throws {
        let target = selection.newName ?? name
        guard let saved = try SavedQueue(name, as: target, registers: registers, backupMs: entry.manifest.startedMs)
        else {
            throw BackupError.selection("backup \(entry.name) has no queue '\(name)'")
        }
        guard let id = saved.topicID, entry.manifest.topics.contains(where: { $0.id == "\(id)" }) else {
            throw BackupError.selection(
                "topic '\(saved.topic)' of queue '\(name)' was deleted before backup \(entry.name): choose an earlier backup with --name"
            )
        }
        if !topics.contains(where: { $0.restore.name == saved.topic }) {
            topics.append(try await planTopic(of: saved, named: name))
        }
        let lastingID = topics.first { $0.restore.name == saved.topic && $0.action != .replaced }?.existing?.id
        let presence = try await BackupRetry.run { [client] in try await saved.presence(in: client, on: lastingID) }
        if saved.ownsTopic, presence != .restored || selection.overwrite {
            try await checkOwnedTopic(of: saved, named: name)
        }
        if presence == .absent {
            queues.append(Queue(name: name, saved: saved, action: .created))
        } else if selection.overwrite {
            queues.append(Queue(name: name, saved: saved.withNewID(), action: .replaced))
        } else if presence == .restored {
            queues.append(Queue(name: name, saved: saved, action: .unchanged))
        } else {
            throw BackupError.selection(
                "queue '\(target)' exists: restore it under another name with --as, or replace it with --overwrite")
        }
    }

    private static let deletionWarning =
        "That deletes the jobs that were published since the backup, so let workers finish them first"

    /// An owning queue deletes what it has settled, so it needs the topic as it was saved, and for itself.
    private func checkOwnedTopic(of queue: SavedQueue, named name: String) async throws {
        guard let topic = topics.first(where: { $0.restore.name == queue.topic }), topic.existing != nil,
            topic.action != .replaced
        else { return }
        let readers = try await BackupRetry.run { try await client.queues() }
            .filter { $0.configuration.topic == queue.topic && !$0.isTopicDeleted && $0.name != queue.target }
        if let other = readers.first {
            throw BackupError.selection(
                "queue '\(name)' owns topic '\(queue.topic)', which queue '\(other.name)' reads now: delete that queue first"
                    + (other.configuration.ownsTopic ? ". \(Self.deletionWarning)" : "")
            )
        }
        let hasAllRecords = zip(topic.existing?.partitions ?? [], topic.restore.saved.partitions).allSatisfy {
            live, saved in
            topic.action == .completed || live.extent.map { $0.firstOffset <= saved.firstOffset } == true
        }
        guard topic.isInUse || !hasAllRecords else { return }
        throw BackupError.selection(
            "queue '\(name)' has used its topic '\(queue.topic)' since the backup, and deletes settled records: delete the queue, and restore it again. \(Self.deletionWarning)"
        )
    }

    /// Names the queues that will not deliver, because they belong to an earlier topic with the name of a restored one.
    private func detachedQueues() async throws -> [String] {
        let written = topics.filter { $0.action != .unchanged }
        guard !written.isEmpty else { return [] }
        return try await BackupRetry.run { try await client.queues() }.compactMap { queue in
            guard let topic = written.first(where: { $0.restore.name == queue.configuration.topic }),
                queue.isTopicDeleted || topic.action == .replaced,
                !queues.contains(where: { $0.saved.target == queue.name })
            else { return nil }
            return "queue '\(queue.name)' belongs to the previous topic '\(topic.restore.name)' and delivers nothing: "
                + "restore it with --queue \(queue.name) --overwrite, or delete it and create it again"
        }
    }
}
