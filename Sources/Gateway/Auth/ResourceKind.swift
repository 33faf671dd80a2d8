import Wire

/// A kind of thing that a grant can name. An application defines its own kinds as static members.
package struct ResourceKind: Sendable {
    /// The word in a grant, such as `key`.
    package let name: String
    /// What a valid name looks like, for error messages.
    let expected: String
    let allowsPrefixes: Bool
    /// Whether a resource can have this name, or a name that begins with it.
    let isName: @Sendable (String) -> Bool

    /// - Parameters:
    ///   - expected: describes a valid name, such as "a floor's number".
    ///   - allowsPrefixes: false if a grant must name one resource or all, as for numbers, where `3*` would include 30.
    ///   - isName: rejects names that no resource of this kind can have or begin with, so that a mistyped grant is an error.
    package init(
        _ name: String, expected: String, allowsPrefixes: Bool = true, isName: @escaping @Sendable (String) -> Bool
    ) {
        self.name = name
        self.expected = expected
        self.allowsPrefixes = allowsPrefixes
        self.isName = isName
    }

    package static let key = ResourceKind("key", expected: "a key that does not begin with byte 0") {
        $0.utf8.first != 0
    }
    package static let lock = ResourceKind("lock", expected: "a lock's name") { _ in true }
    package static let topic = ResourceKind("topic", expected: plainName, isName: TopicInfo.isName)
    package static let queue = ResourceKind("queue", expected: plainName, isName: TopicInfo.isName)
    package static let schedule = ResourceKind("schedule", expected: plainName, isName: TopicInfo.isName)

    /// The kinds of every gateway, whatever its applications.
    package static let builtIn = [key, topic, queue, lock, schedule]

    /// The access that shows a resource in a listing.
    var listing: Access { name == Self.topic.name || name == Self.queue.name ? .view : .read }

    private static let plainName = "letters, digits, '_', '-' or '.'"
}

/// What a request does to a resource. ``Grant/Verb`` says which grants permit it.
package enum Access: Sendable, Hashable, CaseIterable {
    /// Describes a topic or a queue, or peeks at a queue's messages.
    case view
    /// Changes nothing.
    case read
    /// Receives and settles a queue's messages. A `read` grant that names the kind permits it; `read:*:*` does not.
    case consume
    /// Adds records to a topic.
    case publish
    case write
    /// Creates, changes or deletes a topic or a queue.
    case manage

    /// The first word of the weakest grant that permits it.
    var word: String { self == .consume ? "read" : "\(self)" }
}
