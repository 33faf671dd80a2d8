package import Wire

/// The value of `TimerKey.pause(of:)`. Version 1 has no fields, and version 2 the id of the topic that is being restored.
package struct TimerPause: Hashable, Sendable {
    /// Nil until the restore has created its topic.
    private let topic: TopicID?

    package init(topic: TopicID?) { self.topic = topic }

    /// A value of an unknown form pauses every topic of its name.
    package init(_ bytes: [UInt8]) {
        topic = try? ByteReader.read(bytes, version: 2, of: "a pause of timers") { reader throws(WireError) in
            TopicID(try reader.integer("topic id"))
        }
    }

    /// Whether it holds back the timers of the topic that has the name now. A pause ends with its topic.
    package func applies(to present: TopicID?) -> Bool { topic == nil || topic == present }

    package var encoded: [UInt8] {
        guard let topic else { return [1] }
        var writer = ByteWriter()
        writer.integer(UInt8(2))
        writer.integer(topic.rawValue)
        return writer.bytes
    }
}
