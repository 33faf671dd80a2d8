import QueueCore
import Wire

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
