import Logging
import QueueCore
import Wire

/// Deletes what a queue has finished with: the copies of settled messages, and closed dead letters.
struct QueueSweep: Sendable {
    /// How often a client sweeps a queue, in milliseconds.
    static let intervalMs: UInt64 = 3_600_000

    let client: StormoClient
    let name: String
    let definition: QueueDefinition

    /// The next sweep makes up for a failure.
    func run(nowMs: UInt64) async {
        do throws(ClientError) {
            try await deleteCopies(nowMs: nowMs)
            try await LetterTopic(of: name, definition, client: client)?.expireLetters(nowMs: nowMs)
            try await DropLedger(client: client, name: name, definition: definition).adopt()
        } catch { client.router.engine.logger.info("old copies or letters of queue '\(name)' are left: \(error)") }
    }

    /// A copy is written before the state refers to it, so it also stays until the expiry in its name, which then lies at least seven
    /// days ahead.
    private func deleteCopies(nowMs: UInt64) async throws(ClientError) {
        try await client.forEachPage(prefix: QueueAttachment.prefix(of: name).description, keysOnly: true) {
            items throws(ClientError) in
            var expired: [UInt32: [(offset: Offset, copy: QueueAttachment)]] = [:]
            for address in items.compactMap({ QueueAttachment.Address($0.key) }) where address.id == definition.id {
                guard case .copy(let offset, let expiryMs) = address.attachment, expiryMs < nowMs else { continue }
                expired[address.partition, default: []].append((offset, address.attachment))
            }
            for (index, copies) in expired {
                try await deleteSettled(
                    copies, in: QueuePartition(client: client, name: name, definition: definition, index: index))
            }
        }
    }

    private func deleteSettled(_ copies: [(offset: Offset, copy: QueueAttachment)], in partition: QueuePartition)
        async throws(ClientError)
    {
        let state = try await partition.state()
        var shelves = QueueShelves()
        while case let missing = shelves.missing(in: state), !missing.isEmpty {
            for case (.shelf(let id), let bytes) in try await partition.load(missing) {
                // The state has changed since, and the shelf's messages may be on another one.
                guard bytes != nil, (try? shelves.insert(bytes, id: id)) != nil else { return }
            }
        }
        await partition.delete(copies.filter { !state.needsCopy(of: $0.offset, in: shelves) }.map(\.copy))
    }
}

extension StormoClient {
    /// Sweeps all queues after a minute and then hourly, until it is cancelled. An idle queue has no engine to do that.
    package func sweepQueuesRegularly() async {
        var nextMs: UInt64 = 0
        while (try? await Task.sleep(for: .seconds(60))) != nil {
            let nowMs = router.nowMs
            if nowMs >= nextMs, (try? await sweepQueues(nowMs: nowMs)) != nil { nextMs = nowMs + QueueSweep.intervalMs }
        }
    }

    /// Sweeps one queue at a time. It waits for the end of a restore, whose states may not refer to their copies yet.
    package func sweepQueues(nowMs: UInt64) async throws(ClientError) {
        let queues = try await QueueListing(client: self).all()
        guard try await get(SystemKeys.restore.key()) == nil else { return }
        for queue in queues where !Task.isCancelled {
            await QueueSweep(client: self, name: queue.name, definition: queue.definition).run(nowMs: nowMs)
        }
        try await deleteRetiredLetterTopics(nowMs: nowMs)
    }

    /// Deletes the topics that a queue's deletion has marked, once their letters' week is over and they hold nothing else. Only
    /// `LetterTopic.retire` stores an expiry without a mark that ages.
    private func deleteRetiredLetterTopics(nowMs: UInt64) async throws(ClientError) {
        var retired: [TopicRegister] = []
        try await forEachPage(prefix: SystemKeys.topic.key().description) { items throws(ClientError) in
            for item in items {
                guard case .value(let bytes) = item.cell.content, let register = TopicRegister(bytes),
                    let letters = register.letters, letters.ageing == nil, let expired = letters.expired,
                    expired.closedMs + LetterExpiry.keptMs < nowMs, register.owner == nil,
                    register.configuration.keepsEverything
                else { continue }
                retired.append(register)
            }
        }
        guard !retired.isEmpty else { return }
        let unused = try await unusedTopics(among: Dictionary(retired.map { ($0.id, $0.name) }) { $1 })
        for register in retired where unused.contains(register.id) {
            guard (try? await holdsOnlyExpiredLetters(register)) == true else { continue }
            try? await OwnedTopic(client: self, name: register.name).delete(register.id)
        }
    }

    private func holdsOnlyExpiredLetters(_ register: TopicRegister) async throws(ClientError) -> Bool {
        guard let expired = register.letters?.expired, let topic = try await topic(register.name),
            topic.id == register.id
        else { return false }
        for index in topic.partitions.map(\.index) {
            let kept = try await router.find(topic.name, partition: index, .time(expired[index]), incarnation: topic.id)
            guard kept.offset >= kept.highWatermark else { return false }
        }
        return true
    }
}
