import QueueCore
import Wire

/// Lists queues and describes their backlogs. It changes nothing.
struct QueueListing: Sendable {
    let client: StormoClient

    /// A queue as a scan has found it.
    struct Found: Sendable {
        let name: String
        let definition: QueueDefinition
        let states: [UInt32: QueueState]
        let letters: ClosedLetters?

        /// The records that the dead-letter topic still has and the queue has not closed; nil if a primary did not answer.
        func lettersMax(in topic: TopicInfo?) -> UInt64? {
            var closed = letters ?? ClosedLetters()
            closed.attach(to: topic?.id)
            var count: UInt64 = 0
            for partition in topic?.partitions ?? [] {
                guard let log = partition.extent else { return nil }
                count += closed.countOpen(
                    among: log.firstOffset..<max(log.firstOffset, log.highWatermark), in: partition.index)
            }
            return count
        }
    }

    /// Describes one queue, or all of them.
    func describe(_ name: String?) async throws(QueueError) -> [QueueInfo] {
        if let name { try QueueLimits.check(name: name) }
        // Registers first, so that no position lies beyond the end of its log.
        let queues = try await scan(name)
        guard let first = queues.first else { return [] }
        var topics: [TopicInfo] = []
        let letterTopics = first.states.values.contains { $0.dead > 0 } ? [first.definition.deadLetterTopic] : []
        for topic in name == nil ? [""] : [first.definition.topic] + letterTopics {
            topics += try await inCluster { () throws(ClientError) in
                try await client.router.topicDirectory.topics(named: topic)
            }
        }
        var described: [QueueInfo] = []
        for queue in queues {
            let topic = topics.first { $0.id == queue.definition.topicID }
            let partitions = try await (topic?.partitions ?? []).mapConcurrently { await describe($0, of: queue) }
            var info = QueueInfo(
                name: queue.name, configuration: QueueConfiguration(queue.definition), isTopicDeleted: topic == nil,
                partitions: partitions)
            (info.isPaused, info.deadClosed) = (queue.definition.policy.isPaused, queue.letters?.count ?? 0)
            if info.deadOpen > 0 {
                info.deadOpenMax = queue.lettersMax(in: topics.first { $0.name == queue.definition.deadLetterTopic })
            }
            described.append(info)
        }
        return described
    }

    private func describe(_ partition: PartitionInfo, of queue: Found) async -> QueueInfo.Partition {
        let definition = queue.definition
        let state = queue.states[partition.index] ?? definition.initialState(of: partition.index)
        let nowMs = client.router.nowMs
        let log = partition.extent.map { $0.firstOffset..<max($0.firstOffset, $0.highWatermark) }
        let backlog = QueueBacklog(state, definition.policy, log: log ?? 0..<0, nowMs: nowMs)
        var ageMs: UInt64?
        if log != nil, let offset = backlog.firstReady,
            let found = try? await client.router.find(
                definition.topic, partition: partition.index, .offset(offset), incarnation: definition.topicID),
            found.appendedMs > 0
        {
            ageMs = nowMs - min(nowMs, found.appendedMs)
        }
        var info = QueueInfo.Partition(
            index: partition.index, ready: log == nil ? nil : backlog.ready, inFlight: backlog.inFlight,
            delayed: backlog.delayed, dead: state.dead, lost: backlog.lost, oldestReadyAgeMs: ageMs,
            isStalled: backlog.isStalled)
        let open = definition.initialState(of: partition.index).next + backlog.unsettled
        info.settled = state.next - min(state.next, open)
        return info
    }

    func scan(_ name: String?, max: Int = QueueLimits.registersMax) async throws(QueueError) -> [Found] {
        var definitions: [(name: String, value: QueueDefinition)] = []
        var states: [UInt64: [UInt32: QueueState]] = [:]
        var letters: [UInt64: ClosedLetters] = [:]
        for item in try await registers(of: name, max: max) {
            guard let bytes = VersionedValue(item.cell)?.value, let key = QueueKey(item.key) else { continue }
            switch key {
            case .definition(let queue):
                definitions.append(
                    (queue, try QueueDirectory.decode(queue) { () throws(WireError) in try .init(bytes) }))
            case .letters(let queue, let id):
                letters[id] = try QueueDirectory.decode(queue) { () throws(WireError) in try ClosedLetters(bytes) }
            case .state(let queue, let id, let partition):
                states[id, default: [:]][partition] = try QueueDirectory.decode(queue) { () throws(WireError) in
                    try QueueState(bytes)
                }
            }
        }
        return definitions.sorted { $0.name < $1.name }.map {
            Found(
                name: $0.name, definition: $0.value, states: states[$0.value.id] ?? [:], letters: letters[$0.value.id])
        }
    }

    private func registers(of name: String?, max: Int) async throws(QueueError) -> [ScanItem] {
        let prefix = name.map(QueueKey.prefix(of:)) ?? QueueKey.prefix
        return try await inCluster { () throws(ClientError) in
            try await client.scanAll(prefix: prefix.description, max: max)
        }
    }
}
