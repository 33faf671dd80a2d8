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
        let hasRecentLoss: Bool

        /// The topics that its description needs.
        var topics: [String] {
            [definition.topic] + (states.values.contains { $0.dead > 0 } ? [definition.deadLetterTopic] : [])
        }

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

    // MARK: Describing

    /// Describes one queue, or all of them.
    func describe(_ name: String?) async throws(QueueError) -> [QueueInfo] {
        if let name { try QueueLimits.check(name: name) }
        let queues = try await scan(name)
        return try await inCluster { () throws(ClientError) in try await describe(queues) }
    }

    /// See `StormoClient.queues(after:limit:where:)`.
    func page(after: String, limit: Int, where isIncluded: (String) -> Bool) async throws(ClientError) -> [QueueInfo] {
        try await registers(keysOnly: false).page(after: after, limit: limit, where: isIncluded) {
            entries throws(ClientError) in
            try await describe(Self.decode(entries.flatMap(\.items)))
        }
    }

    private func describe(_ queues: [Found]) async throws(ClientError) -> [QueueInfo] {
        let topics = try await TopicListing(client: client).named(queues.flatMap(\.topics))
        return await describe(queues, in: LogSurvey(topics, client: client))
    }

    /// The survey must be younger than the queues, so that no position lies beyond the end of its log.
    func describe(_ queues: [Found], in survey: LogSurvey) async -> [QueueInfo] {
        var described: [QueueInfo] = []
        var oldest:
            [(queue: Int, partition: Int, place: LogSurvey.Place, age: WritableKeyPath<QueueInfo.Partition, UInt64?>)] =
                []
        var exposed: [(queue: Int, partition: Int, place: LogSurvey.Place, topic: TopicInfo)] = []
        let nowMs = client.router.nowMs
        for queue in queues {
            var info = QueueInfo(
                name: queue.name, configuration: QueueConfiguration(queue.definition), isTopicDeleted: true,
                partitions: [])
            if let topic = survey[queue.definition.topic], topic.id == queue.definition.topicID {
                info.isTopicDeleted = false
                for (index, partition) in topic.partitions.enumerated() {
                    let (backlog, messages) = Self.backlog(in: partition, of: queue, nowMs: nowMs)
                    info.partitions.append(backlog)
                    if backlog.lost > queue.states[partition.index]?.lost ?? 0 { info.hasRecentLoss = true }
                    let isLimited = RetentionUse(topic.configuration, isOwned: queue.definition.policy.ownsTopic)
                        .isLimited
                    if isLimited, backlog.ready == nil { info.partitions[index].retentionUsed = nil }
                    guard backlog.ready != nil else { continue }
                    let id = PartitionID(topic: topic.id, index: partition.index)
                    if let offset = messages.firstUnsettled {
                        oldest.append(
                            (described.count, index, .init(partition: id, offset: offset), \.oldestUnsettledAgeMs))
                    }
                    guard let offset = messages.firstReady else { continue }
                    oldest.append((described.count, index, .init(partition: id, offset: offset), \.oldestReadyAgeMs))
                    guard isLimited, let firstExposed = messages.firstExposed else { continue }
                    exposed.append(
                        (described.count, index, LogSurvey.Place(partition: id, offset: firstExposed), topic))
                }
            }
            (info.isPaused, info.deadClosed) = (queue.definition.policy.isPaused, queue.letters?.count ?? 0)
            if queue.hasRecentLoss { info.hasRecentLoss = true }
            if queue.definition.ownership.handsOverLetters { info.deadOpenMax = 0 }
            if info.deadOpen > 0 { info.deadOpenMax = queue.lettersMax(in: survey[queue.definition.deadLetterTopic]) }
            described.append(info)
        }
        let found = await survey.find(oldest.map(\.place) + exposed.map(\.place))
        let agesMs = await pipelined(
            oldest.map { (queues[$0.queue], $0.place) }, inFlightMax: ListingLimits.inFlightMax
        ) {
            await ageMs(of: $0.1, in: $0.0, found: found[$0.1], nowMs: nowMs)
        }
        for (message, ageMs) in zip(oldest, agesMs) {
            described[message.queue].partitions[message.partition][keyPath: message.age] = ageMs
        }
        await markUnattended(&described, queues)
        var origins: [TopicID: TopicOrigin?] = [:]
        for (queue, partition, place, topic) in exposed {
            let use = RetentionUse(topic.configuration, isOwned: queues[queue].definition.policy.ownsTopic)
            guard let log = topic.partitions[partition].extent, var sinceMs = found[place]?.appendedMs, sinceMs > 0
            else {
                described[queue].partitions[partition].retentionUsed = nil
                continue
            }
            // Retention starts again at a restore. Only a backlog that seems old is worth the read.
            if use.byAge(ms: nowMs - min(nowMs, sinceMs)) > 0.5 {
                if origins[topic.id] == nil { origins[topic.id] = .some(try? await client.origin(of: topic)) }
                if let origin = origins[topic.id] ?? nil { sinceMs = max(sinceMs, origin.restoredMs ?? nowMs) }
            }
            described[queue].partitions[partition].retentionUsed = max(
                use.byAge(ms: nowMs - min(nowMs, sinceMs)), use.bySize(from: place.offset, in: log))
        }
        return described
    }

    /// A message before the start of its log is at least as old as the first batch.
    private func ageMs(of place: LogSurvey.Place, in queue: Found, found: OffsetAnswer?, nowMs: UInt64) async -> UInt64?
    {
        guard let found else { return nil }
        let inLogMs = found.appendedMs > 0 ? nowMs - min(nowMs, found.appendedMs) : nil
        guard place.offset < found.firstOffset else { return inLogMs }
        let partition = QueuePartition(
            client: client, name: queue.name, definition: queue.definition, index: place.partition.index)
        return [inLogMs, try? await partition.ageMs(ofCopyAt: place.offset)].compactMap(\.self).max()
    }

    private static func backlog(
        in partition: PartitionInfo, of queue: Found, nowMs: UInt64
    ) -> (backlog: QueueInfo.Partition, messages: QueueBacklog) {
        let definition = queue.definition
        let state = queue.states[partition.index] ?? definition.initialState(of: partition.index)
        let log = partition.extent.map { $0.firstOffset..<max($0.firstOffset, $0.highWatermark) }
        let backlog = QueueBacklog(state, definition.policy, log: log ?? 0..<0, nowMs: nowMs)
        var info = QueueInfo.Partition(
            index: partition.index, ready: log == nil ? nil : backlog.ready, inFlight: backlog.inFlight,
            delayed: backlog.delayed, dead: state.dead, lost: backlog.lost, oldestReadyAgeMs: nil,
            isStalled: backlog.isStalled)
        let open = definition.initialState(of: partition.index).next + backlog.unsettled
        info.settled = state.next - min(state.next, open)
        if log == nil || backlog.unsettled > 0 { info.oldestUnsettledAgeMs = nil }
        return (info, backlog)
    }

    // MARK: Reading registers

    /// See `StormoClient.queueConfigurations`.
    func definitions(
        prefix: String, after: String, limit: Int, where isIncluded: (String) -> Bool
    ) async throws(ClientError) -> [(name: String, definition: QueueDefinition)] {
        try await registers(keysOnly: true).page(prefix: prefix, after: after, limit: limit, where: isIncluded) {
            entries throws(ClientError) in
            let names = entries.map(\.name)
            let stored = try await pipelined(names, inFlightMax: ListingLimits.inFlightMax) {
                name throws(ClientError) in
                try await client.get(QueueKey.definition(queue: name).key)
            }
            var found: [(name: String, definition: QueueDefinition)] = []
            for case (let name, let register?) in zip(names, stored) {
                do throws(WireError) { found.append((name, try QueueDefinition(register.value))) } catch {
                    throw QueueDirectory.unreadable(name, error)
                }
            }
            return found
        }
    }

    /// Reads one queue, or all of them in the order of their names. More than `max` registers are an error.
    func scan(_ name: String?, max: Int = .max) async throws(QueueError) -> [Found] {
        let prefix = name.map(QueueKey.prefix(of:)) ?? QueueKey.prefix
        return try await inCluster { () throws(ClientError) -> [Found] in
            do throws(ClientError) { return try await all(under: prefix, max: max) } catch {
                guard let name, error.lacksQuorum, client.mayLoseKeysInPart else { throw error }
                return try await readByKey(name)
            }
        }
    }

    /// Needs only the majorities of the queue's own registers, whereas a scan needs those of all keys.
    private func readByKey(_ name: String) async throws(ClientError) -> [Found] {
        func read(_ keys: [QueueKey]) async throws(ClientError) -> [ScanItem] {
            try await pipelined(keys.map(\.key), inFlightMax: ListingLimits.inFlightMax) { key throws(ClientError) in
                try await client.cell(of: key).map { ScanItem(key: key, cell: $0) }
            }.compactMap(\.self)
        }
        let stored = try await read([.definition(queue: name)])
        guard let definition = try Self.decode(stored).first?.definition else { return [] }
        let topic = try await client.get(TopicRegister.key(definition.topic)).flatMap { TopicRegister($0.value) }
        let id = definition.id
        let states = (0..<(topic?.configuration.partitions ?? 0)).map {
            QueueKey.state(queue: name, id: id, partition: $0)
        }
        return try Self.decode(
            stored + (await read(states + [.letters(queue: name, id: id), .loss(queue: name, id: id)])))
    }

    func all(under prefix: Key = QueueKey.prefix, max: Int = .max) async throws(ClientError) -> [Found] {
        try Self.decode(await client.scanAll(prefix: prefix.description, max: max))
    }

    private func registers(keysOnly: Bool) -> NamedRegisters {
        NamedRegisters(client: client, base: QueueKey.prefix.bytes, keysOnly: keysOnly, name: Self.queue(of:))
    }

    private static func queue(of key: Key) -> String {
        let name = key.bytes.dropFirst(QueueKey.prefix.bytes.count).prefix { $0 != UInt8(ascii: "/") }
        return String(decoding: name, as: UTF8.self)
    }

    private static func decode(_ items: [ScanItem]) throws(ClientError) -> [Found] {
        var definitions: [(name: String, value: QueueDefinition)] = []
        var states: [UInt64: [UInt32: QueueState]] = [:]
        var letters: [UInt64: ClosedLetters] = [:]
        var losses: Set<UInt64> = []
        for item in items {
            guard let bytes = VersionedValue(item.cell)?.value, let key = QueueKey(item.key) else { continue }
            do throws(WireError) {
                switch key {
                case .definition(let queue): definitions.append((queue, try QueueDefinition(bytes)))
                case .letters(_, let id): letters[id] = try ClosedLetters(bytes)
                case .loss(_, let id): losses.insert(id)
                case .drops: break
                case .state(_, let id, let partition): states[id, default: [:]][partition] = try QueueState(bytes)
                }
            } catch { throw QueueDirectory.unreadable(queue(of: item.key), error) }
        }
        return definitions.sorted { $0.name < $1.name }.map {
            Found(
                name: $0.name, definition: $0.value, states: states[$0.value.id] ?? [:], letters: letters[$0.value.id],
                hasRecentLoss: losses.contains($0.value.id))
        }
    }
}
