import QueueCore
import Wire

/// Creates, marks and deletes the topic of a queue that owns it (docs/internals/queues.md).
///
/// Every write names a version or an incarnation, so a client that stalls cannot harm a later queue of the same name.
struct OwnedTopic: Sendable {
    let client: StormoClient
    let name: String

    /// Returns the topic's register; nil when the topic does not exist.
    func register() async throws(QueueError) -> TopicRegister? {
        let found = try await inCluster { () throws(ClientError) in try await client.get(TopicRegister.key(name)) }
        return found.flatMap { TopicRegister($0.value) }
    }

    /// Throws if the topic exists, and its owner is not `queue`. Nil stands for a queue that shares its topic.
    func requireAvailable(to queue: String?) async throws(QueueError) {
        if let found = try await register(), found.owner?.queue != queue { throw refusal(found) }
    }

    private func refusal(_ found: TopicRegister) -> QueueError {
        let reason =
            found.owner.map { "belongs to queue '\($0.queue)'" } ?? "exists, and a queue can own only a new topic"
        return .invalid(.topic, "topic '\(name)' \(reason)")
    }

    /// Creates the topic and its mark in one write, or adopts that of a concurrent or interrupted creation.
    func create(for queue: String, _ configuration: TopicConfiguration) async throws(QueueError) -> (
        topic: TopicID, queue: UInt64
    ) {
        let wanted = TopicRegister(
            name: name, id: TopicID(.random(in: 1 ... .max)), configuration: configuration,
            owner: .init(queue: queue, id: .random(in: .min ... .max)))
        guard TopicInfo.isName(name), TopicRegister(wanted.encoded) == wanted else {
            throw .invalid(
                .topic,
                "expected letters, digits, '_', '-' or '.' as its name, and 1 to \(WireLimits.partitionsMax) partitions"
            )
        }
        let answer = try await inCluster { () throws(ClientError) in
            try await client.compareAndSet(TopicRegister.key(name), wanted.encoded, if: .absent)
        }
        guard let found = answer.applied ? wanted : VersionedValue(answer.current).flatMap({ TopicRegister($0.value) })
        else { throw .cluster(.overloaded("another client is changing topic '\(name)'")) }
        guard let owner = found.owner, owner.queue == queue else { throw refusal(found) }
        // A node that describes a topic creates its missing partitions.
        let directory = client.router.topicDirectory
        if let topic = try await inCluster({ () throws(ClientError) in try await directory.askedNow(name) }) {
            _ = await directory.led(topic)
        }
        return (found.id, owner.id)
    }

    /// Changes the register, unless that incarnation is gone.
    func update(_ id: TopicID?, _ change: @Sendable (inout TopicRegister) -> Void) async throws(QueueError) {
        try await inCluster { () throws(ClientError) in
            try await client.changeRegister(ofTopic: name) { if $0.id == id { change(&$0) } }
        }
    }

    /// Gives a restored topic back to its queue. The states must be restored first, since the primaries act on them.
    func markRestored(for queue: String, _ definition: QueueDefinition) async throws(QueueError) {
        guard definition.policy.ownsTopic else { return }
        try await update(definition.topicID) { $0.owner = .init(queue: queue, id: definition.id) }
    }

    /// Deletes the topic, and then the records that wait for it, to which none can be added any more.
    func delete(_ id: TopicID) async throws(QueueError) {
        let request = Message.deleteIncarnation(DeleteIncarnation(name: name, id: id))
        _ = try await inCluster { () throws(ClientError) in
            try await client.router.send(request, to: .anyNode, safety: .repeatable)
        }
        client.router.topicDirectory.forget(name, unless: nil)
        try await cancelDelayedRecords(of: id)
    }

    /// Deletes the delayed records that were stored before the call, and their ids. It stops at a later topic of the name.
    func cancelDelayedRecords(of id: TopicID) async throws(QueueError) {
        // The response of a quorum sets the client's clock beyond the versions of all earlier writes.
        _ = try await register()
        let start = client.router.engine.clock.now()
        // A record whose id is gone never fires, whereas an id without its record would seem to be waiting.
        for prefix in [TimerID(topic: name, "").pointer.bytes, TimerKey.lane(ofTopic: name)] {
            var after: [UInt8]? = []
            while let from = after {
                let page = try await inCluster { () throws(ClientError) in
                    try await client.scan(prefix: prefix, after: from, limit: WireLimits.scanItemsMax, keysOnly: true)
                }
                // After the page, so that it has no record of a later topic.
                guard try await register()?.id ?? id == id else { return }
                _ = try await page.items.filter { $0.cell.version.time <= start }.mapConcurrently {
                    item throws(QueueError) in
                    try await inCluster { () throws(ClientError) in
                        try await client.delete(item.key, if: .version(item.cell.version))
                    }
                }
                after = page.resumeAfter
            }
        }
        client.router.scheduledCounts.forget(name)
    }
}
