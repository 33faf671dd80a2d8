/// A topic's own register: its life and how it is kept.
package struct TopicRegister: Hashable, Sendable {
    /// The queue whose settled messages the primaries delete (docs/internals/queues.md).
    package struct Owner: Hashable, Sendable {
        package let queue: String
        /// The queue's incarnation.
        package let id: UInt64

        /// Names one incarnation of a queue.
        package init(queue: String, id: UInt64) { (self.queue, self.id) = (queue, id) }
    }

    /// Precedes the owner in the stored form. Releases before 0.4.0 stop reading there.
    private static let ownerVersion: UInt8 = 1
    /// Precedes the origin, which follows the owner. Releases before 0.5.0 stop reading there.
    private static let originVersion: UInt8 = 2
    /// Precedes the expiry of letters, which comes last. Releases before 0.6.0 stop reading there.
    private static let lettersVersion: UInt8 = 3

    /// Its name.
    package var name: String
    /// Its life.
    package var id: TopicID
    /// How it is kept.
    package var configuration: TopicConfiguration
    /// Nil for a topic that any number of queues may read.
    package var owner: Owner?
    /// Nil unless a restore has filled the topic.
    package var origin: TopicOrigin?
    /// Nil unless an owning queue has closed some of its dead letters in this topic.
    package var letters: LetterExpiry?

    /// The register of a topic.
    package static func key(_ name: String) -> Key { SystemKeys.topic.key("\(name)") }

    /// What the registers of all topics begin with.
    package static let keyPrefix = SystemKeys.topic.prefix

    package init(name: String, id: TopicID, configuration: TopicConfiguration, owner: Owner? = nil) {
        self.name = name
        self.id = id
        self.configuration = configuration
        self.owner = owner
    }

    /// The bytes kept in the register.
    package var encoded: [UInt8] {
        var writer = ByteWriter(capacity: 64)
        writer.text(name)
        writer.integer(id.rawValue)
        configuration.encode(into: &writer)
        if let owner {
            writer.integer(Self.ownerVersion)
            writer.text(owner.queue)
            writer.integer(owner.id)
        }
        if let origin {
            writer.integer(Self.originVersion)
            origin.encode(into: &writer)
        }
        if let letters {
            writer.integer(Self.lettersVersion)
            letters.encode(into: &writer)
        }
        return writer.bytes
    }

    /// Reads the bytes of a register; nil when they are not a topic.
    package init?(_ bytes: [UInt8]) {
        let read: TopicRegister? = bytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            guard let name = try? reader.text("topic"), let id: UInt64 = try? reader.integer("topic id"),
                let configuration = try? TopicConfiguration(from: &reader)
            else { return nil }
            var topic = TopicRegister(name: name, id: TopicID(id), configuration: configuration)
            var part: UInt8? = reader.remaining > 0 ? try? reader.integer("version") : nil
            if part == Self.ownerVersion, let queue = try? reader.text("owner"),
                let queueID: UInt64 = try? reader.integer("owner's id")
            {
                topic.owner = Owner(queue: queue, id: queueID)
                part = reader.remaining > 0 ? try? reader.integer("version") : nil
            }
            if part == Self.originVersion {
                topic.origin = try? TopicOrigin(from: &reader)
                part = reader.remaining > 0 ? try? reader.integer("version") : nil
            }
            if part == Self.lettersVersion { topic.letters = try? LetterExpiry(from: &reader) }
            return topic
        }
        guard let read else { return nil }
        self = read
    }
}
