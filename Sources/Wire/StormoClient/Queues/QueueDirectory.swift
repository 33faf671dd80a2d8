import Logging
import QueueCore
import Wire

/// Creates, changes, moves and deletes queues. Receiving and settling are `QueueEngine`'s.
struct QueueDirectory: Sendable {
    let client: StormoClient

    // MARK: Reading

    /// Returns a queue's definition and its version; nil when the queue does not exist.
    func definition(of name: String) async throws(QueueError) -> (value: QueueDefinition, version: Ballot)? {
        let key = QueueKey.definition(queue: name).key
        guard let found = try await inCluster({ () throws(ClientError) in try await client.get(key) }) else {
            return nil
        }
        return (try Self.decode(name) { () throws(WireError) in try QueueDefinition(found.value) }, found.version)
    }

    /// Returns the queue's topic as it is now, or throws `topicDeleted`.
    func topic(of name: String, _ definition: QueueDefinition) async throws(QueueError) -> TopicInfo {
        let found = try await inCluster { () throws(ClientError) -> TopicInfo? in
            let first = try await client.router.topicDirectory.askedNow(definition.topic)
            if let first, first.id == definition.topicID { return first }
            // A shared question may have begun before the topic was created.
            return try await client.topic(definition.topic)
        }
        guard let found, found.id == definition.topicID else {
            throw .topicDeleted(queue: name, topic: definition.topic)
        }
        return found
    }

    static func decode<Value>(_ name: String, _ body: () throws(WireError) -> Value) throws(QueueError) -> Value {
        do throws(WireError) { return try body() } catch { throw .cluster(unreadable(name, error)) }
    }

    static func unreadable(_ name: String, _ error: WireError) -> ClientError {
        .refused(.internalError, "a register of queue '\(name)' cannot be read: \(error)")
    }

    // MARK: Changing

    /// See `StormoClient.createQueue`. An existing queue conflicts if `impose` changes its settings.
    func create(
        _ name: String, _ configuration: QueueConfiguration, topic chosen: TopicConfiguration? = nil,
        from start: OffsetQuery, impose: (inout QueueConfiguration) -> Void
    ) async throws(QueueError) -> (definition: QueueDefinition, isNew: Bool) {
        try QueueLimits.check(name: name)
        let wanted = try configuration.validated(for: name)
        let settings = (chosen ?? .ofQueue(ownsTopic: wanted.ownsTopic)).replicated(asIn: client.cluster)
        var written: QueueDefinition?
        var failure = ClientError.overloaded("other clients keep creating and deleting queue '\(name)'")
        for _ in 0..<ClientLimits.seekAttemptsMax {
            if let existing = try await definition(of: name)?.value {
                if try await finishDeletion(of: name, existing) { continue }
                let found = QueueConfiguration(existing)
                var imposed = found
                impose(&imposed)
                guard (try? imposed.validated(for: name)) == found else {
                    throw .conflict(queue: name, existing: found)
                }
                let topic = try await topic(of: name, existing)
                let isNew = existing.id == written?.id
                // The topic may come from another creation, which has lost the race for the definition.
                if isNew, wanted.ownsTopic, topic.configuration.retentionMs != settings.retentionMs, existing == written
                {
                    try await client.setRetention(ofQueue: name, ms: settings.retentionMs)
                }
                return (existing, isNew)
            }
            let definition = try await prepare(name, wanted, topic: settings, from: start)
            do throws(ClientError) {
                try await QueueLetters.closeEarlierLetters(of: name, definition, client: client)
                try await DropLedger(client: client, name: name, definition: definition).create()
                let key = QueueKey.definition(queue: name).key
                guard try await client.compareAndSet(key, definition.encoded, if: .absent).applied else { continue }
                guard wanted.ownsTopic else { return (definition, true) }
            } catch {
                guard error.isOutcomeUnknown else { throw .cluster(error) }
                failure = error
            }
            written = definition
        }
        throw .cluster(failure)
    }

    /// Creates the topic of a new queue, and returns the definition to store.
    private func prepare(
        _ name: String, _ wanted: QueueConfiguration, topic settings: TopicConfiguration, from start: OffsetQuery
    ) async throws(QueueError) -> QueueDefinition {
        var definition = QueueDefinition(
            id: .random(in: .min ... .max), topic: wanted.topic, topicID: nil, deadLetterTopic: "", ackWaitMs: 0,
            policy: wanted.policy, starts: [])
        try await apply(wanted, to: &definition)
        let owned = OwnedTopic(client: client, name: wanted.topic)
        if wanted.ownsTopic {
            let (ids, nowMs) = (try await owned.create(for: name, settings), client.timeOfDayMs)
            (definition.topicID, definition.id) = (ids.topic, ids.queue)
            (definition.ownership.createdMs, definition.ownership.modifiedMs) = (nowMs, nowMs)
            return definition
        }
        let created = try await inCluster { () throws(ClientError) in
            try await client.topic(wanted.topic, creating: settings)
        }
        guard let topic = created else { throw .topicDeleted(queue: name, topic: wanted.topic) }
        try await owned.requireAvailable(to: nil)
        definition.topicID = topic.id
        let past = try await inCluster { () throws(ClientError) in
            try await TopicPast(of: topic, wanted.policy, client: client)
        }
        definition.starts = try await find(start, in: topic.partitions.map(\.index), of: topic).map(\.offset)
        // Without a state the queue would follow the cuts from before its start.
        for (partition, cuts) in past.cuts { try await updateState(of: name, definition, partition) { $0.adopt(cuts) } }
        return definition
    }

    /// Copies validated settings into a definition.
    private func apply(_ settings: QueueConfiguration, to definition: inout QueueDefinition) async throws(QueueError) {
        (definition.ackWaitMs, definition.policy) = (settings.ackWaitMs, settings.policy)
        (definition.ownership.attributes, definition.ownership.tags) = (settings.attributes, settings.tags)
        guard let letters = settings.deadLetterTopic, letters != definition.deadLetterTopic else { return }
        definition.deadLetterTopic = letters
        guard settings.ownsTopic else { return }
        definition.ownership.handsOverLetters =
            try await OwnedTopic(client: client, name: letters).register()?.owner != nil
    }

    /// Deletes an owning queue whose topic is gone, as an interrupted deletion leaves it. Returns false for any other queue.
    private func finishDeletion(of name: String, _ definition: QueueDefinition) async throws(QueueError) -> Bool {
        guard definition.policy.ownsTopic else { return false }
        let owned = OwnedTopic(client: client, name: definition.topic)
        if let topic = try await owned.register() {
            if topic.id == definition.topicID { return false }
            // A restore may be about to attach the queue to this topic.
            try await owned.requireAvailable(to: name)
        }
        _ = try await delete(name, only: definition.id)
        return true
    }

    /// See `StormoClient.alterQueue`.
    func alter(_ name: String, isPaused: Bool?, _ change: (inout QueueConfiguration) -> Void) async throws(QueueError) {
        for _ in 0..<QueueLimits.conflictsMax {
            let queue = try await OpenQueue(name, client: client)
            var (next, settings) = (queue.definition, QueueConfiguration(queue.definition))
            change(&settings)
            settings = try settings.validated(for: name)
            guard settings.topic == next.topic else { throw .invalid(.topic, "it cannot be changed") }
            guard settings.isOrdered == next.policy.isOrdered else { throw .invalid(.ordered, "it cannot be changed") }
            guard settings.ownsTopic == next.policy.ownsTopic else {
                throw .invalid(.topic, "its owner cannot be changed")
            }
            try await apply(settings, to: &next)
            next.policy.isPaused = isPaused ?? queue.definition.policy.isPaused
            guard next != queue.definition else { return }
            next.ownership.modifiedMs = client.timeOfDayMs
            let answer = try await inCluster { () throws(ClientError) in
                // Letters in the previous topic can no longer be found.
                if next.deadLetterTopic != queue.definition.deadLetterTopic { try await queue.ledger.forgetOutcomes() }
                return try await client.compareAndSet(
                    QueueKey.definition(queue: name).key, next.encoded, if: .version(queue.version))
            }
            guard answer.applied else { continue }
            await client.router.queues.engine(of: name)?.verify()
            // No delivery depends on attributes and tags.
            next.ownership = queue.definition.ownership
            guard next != queue.definition else { return }
            // Other clients read the definition again within this time.
            try? await Task.sleep(for: .milliseconds(QueueTuning.verifyMs + 200))
            return
        }
        throw .cluster(.overloaded("other clients keep changing queue '\(name)'"))
    }

    /// See `StormoClient.deleteQueue`. An owned topic goes before the definition, which lets a repetition find it. The states go
    /// last: while the definition exists, a missing state means "not started".
    func delete(_ name: String, only id: UInt64? = nil) async throws(QueueError) -> Bool {
        try QueueLimits.check(name: name)
        let key = QueueKey.definition(queue: name).key
        var stored = try await inCluster { () throws(ClientError) in try await client.get(key) }
        var (id, conflicts) = (id, 0)
        let existed = stored != nil
        while let found = stored {
            // An unreadable definition can be deleted too.
            let definition = try? QueueDefinition(found.value)
            id = id ?? definition?.id
            guard definition?.id == id else { break }
            guard conflicts < QueueLimits.conflictsMax else {
                throw .cluster(.overloaded("other clients keep changing queue '\(name)'"))
            }
            if let definition, definition.policy.ownsTopic, let topic = definition.topicID {
                try await OwnedTopic(client: client, name: definition.topic).delete(topic)
                await GroupDirectory(client: client).forgetPreviousIncarnations(of: definition.topic)
                // Letters that cannot be read may be open, and do not hold up the deletion.
                let letterTopic = try? await LetterTopic(of: name, definition, client: client)
                if let letters = try? await letterTopic?.retire(nowMs: client.router.nowMs) {
                    try await OwnedTopic(client: client, name: definition.deadLetterTopic).delete(letters)
                }
            }
            let answer = try await inCluster { () throws(ClientError) in
                try await client.delete(key, if: .version(found.version))
            }
            (stored, conflicts) = (answer.applied ? nil : VersionedValue(answer.current), conflicts + 1)
        }
        await client.router.queues.engine(of: name)?.verify()
        await deleteOrphanedStates(of: name)
        return existed
    }

    /// Deletes the registers and attachments of a queue's earlier incarnations. Any that are left are ignored, and go with the next deletion.
    func deleteOrphanedStates(of name: String) async {
        do throws(ClientError) {
            for prefix in [QueueKey.prefix(of: name), QueueAttachment.prefix(of: name)] {
                try await client.forEachPage(prefix: prefix.description, keysOnly: true) { items throws(ClientError) in
                    // After the page, so that it has no key of a newer queue.
                    let stored = try await client.get(QueueKey.definition(queue: name).key)
                    let present = stored.flatMap { try? QueueDefinition($0.value) }?.id
                    guard stored == nil || present != nil else { return }
                    let orphans = items.map(\.key).filter {
                        (QueueKey($0)?.id ?? QueueAttachment.Address($0)?.id ?? present) != present
                    }
                    _ = try await pipelined(orphans, inFlightMax: QueueLimits.requestsAtOnceMax) {
                        key throws(ClientError) in
                        try await client.delete(key)
                    }
                }
            }
        } catch { client.router.engine.logger.info("registers of the deleted queue '\(name)' are left: \(error)") }
    }

    /// See `StormoClient.purgeQueue`. A delayed record that fires during the first step is dropped by the last. Deduplication
    /// keys become void before their messages go, so that an interrupted purge never swallows a message that is sent again.
    func purge(_ name: String) async throws(QueueError) {
        let queue = try await OpenQueue(name, client: client)
        let (id, topic, ownsTopic) = (queue.definition.id, queue.topic, queue.definition.policy.ownsTopic)
        do throws(QueueError) {
            if ownsTopic { try await OwnedTopic(client: client, name: topic.name).cancelDelayedRecords(of: topic.id) }
            let ends = try await find(.latest, in: topic.partitions.map(\.index), of: topic)
            if ownsTopic { try await countPurge(of: name, id: id) }
            try await queue.ledger.record(.purge, before: ends) { () throws(QueueError) -> [QueueState] in
                try await client.router.queues.withEngine(of: name, client: client) { engine throws(QueueError) in
                    guard engine.id == id else { throw .unknownQueue(name) }
                    try await engine.purge(ends: ends.map(\.offset))
                }
                let states = try? await pipelined(ends, inFlightMax: QueueLimits.requestsAtOnceMax) {
                    end throws(ClientError) in try await queue.partition(end.partition).state()
                }
                return states ?? []
            }
        } catch {
            // The engine knows whether it has purged some partitions. Only an owned topic has steps before that.
            throw ownsTopic ? error.afterPartialEffect : error
        }
    }

    private func countPurge(of name: String, id: UInt64) async throws(QueueError) {
        _ = try await inCluster { () throws(ClientError) in
            try await client.update(QueueKey.definition(queue: name).key) { stored in
                guard var definition = stored.flatMap({ try? QueueDefinition($0.value) }), definition.id == id else {
                    return .keep
                }
                definition.ownership.purges += 1
                return .set(definition.encoded)
            }
        }
    }

    /// See `StormoClient.seek(queue:partition:to:)`.
    func seek(_ name: String, partition: UInt32?, to place: OffsetQuery) async throws(QueueError) -> [RecordPosition] {
        let queue = try await OpenQueue(name, client: client)
        let (definition, topic) = (queue.definition, queue.topic)
        if let partition, Int(partition) >= topic.partitions.count {
            throw .invalid(.partition, "expected 0 to \(topic.partitions.count - 1), found \(partition)")
        }
        let origin = try await inCluster { () throws(ClientError) in
            definition.policy.ownsTopic ? try await client.origin(of: topic) : nil
        }
        let partitions = partition.map { [$0] } ?? topic.partitions.map(\.index)
        let answers = try await partitions.mapConcurrently { index throws(QueueError) in
            try await inCluster { () throws(ClientError) in
                try await client.router.find(topic.name, partition: index, place, incarnation: topic.id)
            }
        }
        let moves = zip(partitions, answers).map { index, found -> (target: RecordPosition, copiesFrom: Offset) in
            // A restored log begins with a gap in place of the freed records.
            let gapEnd = origin?.ancestors.first?.offsets.dropFirst(Int(index)).first?.lowerBound ?? 0
            let first = max(found.firstOffset, min(gapEnd, found.highWatermark))
            let isAtStart = definition.policy.ownsTopic && found.offset <= first
            let (offset, start) = isAtStart ? (first, Self.start(of: place, before: found)) : (found.offset, nil)
            return (RecordPosition(partition: index, offset: offset), start ?? offset)
        }
        try await queue.ledger.record(.seek, before: moves.map(\.target)) { () throws(QueueError) -> [QueueState] in
            try await moves.mapConcurrently { move throws(QueueError) -> QueueState in
                var policy = definition.policy
                policy.copyLaggards(in: topic.configuration)
                return try await updateState(of: name, definition, move.target.partition) {
                    $0.follow(queue.past.cuts[move.target.partition] ?? LogCuts(), nowMs: client.router.nowMs)
                    $0.seek(to: move.target.offset, keepingCopiesFrom: move.copiesFrom, policy)
                }
            }
        }
        return moves.map(\.target)
    }

    /// The offset that a seek asks for if it ends at the start of an owned log, which may have been freed past unsettled messages.
    private static func start(of place: OffsetQuery, before log: OffsetAnswer) -> Offset? {
        switch place {
        case .earliest, .time: 0
        case .latest: nil
        case .last(let count): log.highWatermark - min(count, log.highWatermark)
        case .offset(let offset): offset
        }
    }

    /// Sets a topic's queues back after an unclean election, which wakes their waiting workers. Otherwise the next receive does.
    func followCuts(of topic: String, partition: UInt32) async throws(QueueError) {
        let queues = try await QueueListing(client: client).scan(nil)
        for queue in queues where queue.definition.deadLetterTopic == topic && queue.letters != nil {
            // The next redrive or discard makes up for a failure.
            try? await QueueLetters.followCuts(of: OpenQueue(queue.name, client: client))
        }
        for queue in queues where queue.definition.topic == topic {
            guard let id = queue.definition.topicID else { continue }
            let cuts = try await inCluster { () throws(ClientError) in
                try await TopicPast.cuts(of: PartitionID(topic: id, index: partition), client: client)
            }
            guard let cuts else { continue }
            try await updateState(of: queue.name, queue.definition, partition) {
                $0.follow(cuts, nowMs: client.router.nowMs)
            }
        }
    }

    /// See `QueueBackup.attachRestoredQueues`.
    func attachRestoredQueues(firstOffsets: [String: [Offset]]) async throws(QueueError) {
        for queue in try await QueueListing(client: client).scan(nil, max: .max) where queue.definition.topicID != nil {
            var definition = queue.definition
            let topic = try await inCluster { () throws(ClientError) in try await client.topic(queue.definition.topic) }
            definition.topicID = topic?.id
            // The cluster may still have deduplication keys of the queue's earlier life.
            definition.ownership.purges = .random(in: 1 << 32..<1 << 48)
            if let topic {
                for end in try await find(.latest, in: topic.partitions.map(\.index), of: topic) {
                    let index = Int(end.partition)
                    if index < definition.starts.count {
                        definition.starts[index] = min(definition.starts[index], end.offset)
                    }
                    let first = firstOffsets[topic.name]?.dropFirst(index).first ?? 0
                    let saved = queue.states[end.partition]
                    guard first > 0 || saved?.next ?? 0 > end.offset || saved?.cutEpoch ?? 0 > 0 else { continue }
                    try await updateState(of: queue.name, definition, end.partition) {
                        $0.adopt(LogCuts())
                        $0.truncate(to: end.offset)
                        $0.loseRecords(before: first)
                    }
                }
            }
            if var letters = queue.letters, letters.topicID != nil {
                _ = try await inCluster { () throws(ClientError) in
                    if let restored = try await client.topic(definition.deadLetterTopic) {
                        letters.move(to: restored.id, ends: try await client.offsets(of: restored).map(\.upperBound))
                    } else {
                        letters.attach(to: nil)
                    }
                    return try await client.put(
                        QueueKey.letters(queue: queue.name, id: definition.id).key, letters.encoded)
                }
            }
            try await OwnedTopic(client: client, name: definition.topic).markRestored(for: queue.name, definition)
            let key = QueueKey.definition(queue: queue.name).key
            _ = try await inCluster { () throws(ClientError) in try await client.put(key, definition.encoded) }
        }
    }

    func find(
        _ place: OffsetQuery, in partitions: [UInt32], of topic: TopicInfo
    ) async throws(QueueError) -> [RecordPosition] {
        try await partitions.mapConcurrently { partition throws(QueueError) in
            let found = try await inCluster { () throws(ClientError) in
                try await client.router.find(topic.name, partition: partition, place, incarnation: topic.id)
            }
            return RecordPosition(partition: partition, offset: found.offset)
        }
    }

    /// Changes a state by compare-and-set. An unknown outcome is thrown, since a repeated seek would deliver messages once more.
    @discardableResult
    private func updateState(
        of name: String, _ definition: QueueDefinition, _ partition: UInt32, _ change: (inout QueueState) -> Void
    ) async throws(QueueError) -> QueueState {
        let key = QueueKey.state(queue: name, id: definition.id, partition: partition).key
        var found = try await inCluster { () throws(ClientError) in try await client.get(key) }
        // Enough tries to meet the pause of a client that writes without a break.
        for _ in 0..<4 * QueueTuning.writesInARowMax {
            var state = definition.initialState(of: partition)
            if let found { state = try Self.decode(name) { () throws(WireError) in try QueueState(found.value) } }
            let lost = state.lost
            change(&state)
            let condition: Condition = found.map { .version($0.version) } ?? .absent
            let answer = try await inCluster { () throws(ClientError) in
                try await client.compareAndSet(key, state.encoded, if: condition)
            }
            if answer.applied {
                if state.lost > lost {
                    await QueuePartition(client: client, name: name, definition: definition, index: partition)
                        .reportLoss()
                }
                return state
            }
            found = VersionedValue(answer.current)
            guard found != nil else { throw .unknownQueue(name) }
        }
        throw .cluster(.overloaded("other clients keep changing partition \(partition) of queue '\(name)'"))
    }
}

extension Array where Element: Sendable {
    /// Transforms the elements, `QueueLimits.requestsAtOnceMax` at a time. After a failure it starts no further ones.
    func mapConcurrently<Value: Sendable>(
        _ transform: @escaping @Sendable (Element) async throws(QueueError) -> Value
    ) async throws(QueueError) -> [Value] {
        try await pipelined(self, inFlightMax: QueueLimits.requestsAtOnceMax, transform)
    }
}
