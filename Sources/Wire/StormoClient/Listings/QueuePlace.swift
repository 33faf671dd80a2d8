import QueueCore
package import Wire

/// The registers and the topic that a queue's receives need.
package struct QueuePlace: Sendable {
    package let name: String
    /// Nil, like the id, if the queue's definition could not be read.
    package let topic: String?
    private let id: UInt64?

    /// A place that is put together by hand.
    package init(name: String, topic: String? = nil, id: UInt64? = nil) {
        (self.name, self.topic, self.id) = (name, topic, id)
    }

    /// Its definition, and the state of each partition.
    package func registers(partitions: UInt32) -> [Key] {
        let states = id.map { id in (0..<partitions).map { QueueKey.state(queue: name, id: id, partition: $0).key } }
        return [QueueKey.definition(queue: name).key] + (states ?? [])
    }
}
