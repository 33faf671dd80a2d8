import QueueCore
import Wire

extension StoredFormat {
    /// Version 2 of a queue's definition and state, when an operator asks for it.
    fileprivate static let managedQueues = StoredFormat(
        "pauses, run limits and redrives of queues", feature: .transactions, roles: [.gateway, .tool])
    /// Version 2 of a state, when a nack would cause it. That also waits for users' own programs, which may be workers.
    static let protectedDelays = StoredFormat(
        "long delays of queues", feature: .transactions, roles: [.gateway, .tool, .agent])
    /// Version 3 of a definition and a state, and the owner in a topic's register. An older program could not list any queue.
    static let owningQueues = StoredFormat(
        "queues that own their topics", feature: .fourthRelease, roles: [.node, .gateway, .tool, .agent])
    /// A seek by an older program would drop the messages that only their copies hold.
    static let copiedLaggards = StoredFormat(
        "copies of failing jobs", feature: .sixthRelease, roles: [.node, .gateway, .tool, .agent])
    /// An older program would deliver a key's first message again while a worker has the rest of its run.
    static let keyRuns = StoredFormat(
        "several messages of one key in flight", feature: .sixthRelease, roles: [.gateway, .tool, .agent])
}

extension StormoClient {
    /// Each queue has a version of its own, so an earlier permit does not count.
    func requireManagedQueues() async throws(ClientError) {
        if let refusal = await features().refusal(of: .managedQueues) { throw refusal }
    }
}

/// A queue and its topic, as they were read at one moment.
struct OpenQueue: Sendable {
    let client: StormoClient
    let name: String
    let definition: QueueDefinition
    /// The version of the definition.
    let version: Ballot
    let topic: TopicInfo
    let past: TopicPast

    init(_ name: String, client: StormoClient, known: TopicPast? = nil) async throws(QueueError) {
        try QueueLimits.check(name: name)
        let directory = QueueDirectory(client: client)
        guard let found = try await directory.definition(of: name) else { throw .unknownQueue(name) }
        (self.client, self.name, definition, version) = (client, name, found.value, found.version)
        let topic = try await directory.topic(of: name, found.value)
        self.topic = topic
        past = try await inCluster { () throws(ClientError) in
            try await TopicPast(of: topic, found.value.policy, known: known, client: client)
        }
    }

    /// The definition with all that a scheduler must know of the topic's past.
    var runningDefinition: QueueDefinition {
        var running = definition
        (running.cuts, running.policy.restoredMs) = (past.cuts, past.restoredMs)
        return running
    }

    var ledger: DropLedger { DropLedger(client: client, name: name, definition: definition) }

    func partition(_ index: UInt32) -> QueuePartition {
        QueuePartition(client: client, name: name, definition: definition, index: index)
    }
}
