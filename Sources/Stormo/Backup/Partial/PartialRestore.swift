import CommandKit
import Diagnosis
import StormoClient
import Wire

/// Restores selected keys, topics and queues into a running cluster. Each step skips what is there already, so an interrupted
/// restore is completed by running it again.
struct PartialRestore: Sendable {
    let client: StormoClient
    let entry: BackupFolder.Entry
    let selection: RestoreSelection
    let progress: BackupProgress

    func run() async throws -> PartialRestoreReport {
        let unfinished = try await BackupRetry.run { try await UnfinishedRestore.backup(in: client) }
        if let unfinished { throw BackupError.unfinished(unfinished) }
        let keys = PrefixRestore(client: client, entry: entry, selection: selection, progress: progress)
        try keys.validateSelection()
        let plan = try await PartialRestorePlan(client: client, entry: entry, selection: selection, progress: progress)
        // A damaged file must be found before a topic is deleted for it.
        for topic in plan.topics where topic.action != .unchanged {
            for part in topic.restore.saved.partitions.flatMap(\.parts) {
                progress.add(bytes: try entry.read(part.part).count)
            }
        }
        // A topic that has been in use since may have got its saved timers' records already.
        var timers: [String: TimerRestore] = [:]
        for topic in plan.topics where !topic.isInUse {
            timers[topic.restore.name] = try await TimerRestore(topic.restore)
        }

        var report = PartialRestoreReport(name: entry.name, dryRun: selection.dryRun, warnings: plan.warnings)
        for topic in plan.topics {
            let saved = topic.restore.saved
            let records = saved.partitions.reduce(0) { $0 + $1.recordCount }
            let waiting = timers[topic.restore.name]
            report.topics.append(
                .init(
                    name: saved.name, target: topic.restore.name, action: topic.action, records: records,
                    delayed: waiting?.recordCount, schedules: waiting?.schedules))
            let queues = plan.queues.filter { $0.saved.topic == topic.restore.name }
            report.queues += queues.map { .init(name: $0.name, target: $0.saved.target, action: $0.action) }
        }
        let written = selection.dryRun ? [] : plan.topics
        var ids: [TopicID] = []
        for topic in written {
            let id = try await restoreTopic(topic, timers[topic.restore.name])
            if !topic.isInUse { report.warnings += try await restorePositions(topic, id) }
            ids.append(id)
        }
        if !selection.prefixes.isEmpty { report.keys = try await keys.run() }
        // Queues and timers come last. Both append to topics, which a repeated restore would then refuse as changed.
        for (topic, id) in zip(written, ids) {
            for queue in plan.queues where queue.saved.topic == topic.restore.name && queue.action != .unchanged {
                try await restoreQueue(queue, on: id, saved: topic.restore.saved)
            }
        }
        for topic in written where !topic.isInUse {
            try await BackupRetry.run { try await client.endRestore(ofTopic: topic.restore.name) }
        }
        return report
    }

    /// Returns the id of the topic that holds the saved records. Only a topic that is in use has no `timers`.
    private func restoreTopic(_ planned: PartialRestorePlan.Topic, _ timers: TimerRestore?) async throws -> TopicID {
        let restore = planned.restore
        guard let timers else {
            if let existing = planned.existing { return existing.id }
            preconditionFailure("a topic that is in use exists")
        }
        if planned.action == .replaced { try await BackupRetry.run { try await client.deleteTopic(restore.name) } }
        do {
            return try await timers.run(keeping: planned.action == .unchanged ? planned.existing : nil) {
                try await restoreRecords(restore, to: $0)
            }
        } catch {
            Console.warning(
                "delayed records and schedules of topic '\(restore.name)' wait until it is restored, or until 'stormo backup abandon \(restore.name)'"
            )
            throw error
        }
    }

    private func restoreQueue(_ planned: PartialRestorePlan.Queue, on id: TopicID, saved: BackupManifest.Topic)
        async throws
    {
        var queue = planned.saved
        if let letters = entry.manifest.topics.first(where: { $0.name == queue.deadLetterTopic }) {
            let restore = TopicRestore(
                client: client, entry: entry, saved: letters, name: letters.name, progress: progress)
            if let restored = try await restore.restoredLetters() { queue.attachLetters(to: restored) }
        }
        try await BackupRetry.run {
            try await queue.restore(
                in: client, on: id, saved: saved.partitions.map(\.offsets), replacing: planned.action == .replaced)
        }
    }

    private func restoreRecords(_ restore: TopicRestore, to topic: TopicInfo) async throws {
        // A publisher creates a missing topic, and may have been faster.
        guard [.same, .incomplete].contains(try await restore.relation(to: topic)) else {
            throw BackupError.selection(
                "another client writes to topic '\(restore.name)': stop its publishers and repeat with --overwrite, or use --as"
            )
        }
        try await restore.attachLettersOfLiveQueues(to: topic)
        try await restore.appendRecords(to: topic)
    }

    /// Sets the saved positions of consumer groups, and returns a warning for each group that keeps another one.
    private func restorePositions(_ topic: PartialRestorePlan.Topic, _ id: TopicID) async throws -> [String] {
        let name = topic.restore.name
        var keptGroups: Set<String> = []
        for position in entry.manifest.positions where position.topic == topic.restore.saved.name {
            let key = GroupRegister.key(
                group: position.group, partition: PartitionID(topic: id, index: position.partition))
            let offset = try await BackupRetry.run {
                try await client.get(key).flatMap { try GroupRegister($0.value).offset }
            }
            guard offset != position.offset else { continue }
            guard offset == nil || (selection.overwrite && topic.isSelected) else {
                keptGroups.insert(position.group)
                continue
            }
            try await BackupRetry.run {
                try await client.seek(
                    group: position.group, topic: name, partition: position.partition, to: .offset(position.offset))
            }
        }
        guard topic.isSelected else { return [] }
        return keptGroups.sorted().map {
            "group '\($0)' keeps its position in topic '\(name)'; --overwrite sets the saved one"
        }
    }
}
