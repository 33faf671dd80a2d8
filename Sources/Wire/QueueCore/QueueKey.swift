package import Wire

/// The name of a queue's register. These are system keys, which HTTP clients cannot name.
package enum QueueKey: Hashable, Sendable {
    /// `queue/NAME/definition` holds a `QueueDefinition`.
    case definition(queue: String)
    /// `queue/NAME/ID/PARTITION` holds a `QueueState`. The id keeps a recreated queue apart from its predecessor.
    case state(queue: String, id: UInt64, partition: UInt32)
    /// `queue/NAME/ID/letters` holds `ClosedLetters`.
    case letters(queue: String, id: UInt64)
    /// `queue/NAME/ID/loss` is empty, and exists for a while after messages were counted as lost.
    case loss(queue: String, id: UInt64)
    /// `queue/NAME/ID/drops` holds `QueueDrops`.
    case drops(queue: String, id: UInt64)

    /// The prefix of the registers of all queues.
    package static let prefix = Key.system("queue/")

    /// The prefix of one queue's registers. A queue's name has no slash.
    package static func prefix(of queue: String) -> Key { .system("queue/\(queue)/") }

    /// The incarnation of the queue; nil for the definition, whose value names it.
    package var id: UInt64? {
        switch self {
        case .definition: nil
        case .state(_, let id, _), .letters(_, let id), .loss(_, let id), .drops(_, let id): id
        }
    }

    package var key: Key {
        switch self {
        case .definition(let queue): .system("queue/\(queue)/definition")
        case .state(let queue, let id, let partition): .system("queue/\(queue)/\(Hex.fixed(id))/\(partition)")
        case .letters(let queue, let id): .system("queue/\(queue)/\(Hex.fixed(id))/letters")
        case .loss(let queue, let id): .system("queue/\(queue)/\(Hex.fixed(id))/loss")
        case .drops(let queue, let id): .system("queue/\(queue)/\(Hex.fixed(id))/drops")
        }
    }

    /// Parses a key; nil when it is not a queue's.
    package init?(_ key: Key) {
        guard key.bytes.starts(with: Self.prefix.bytes) else { return nil }
        let parts = key.bytes.dropFirst(Self.prefix.bytes.count).split(separator: UInt8(ascii: "/"))
            .map { String(decoding: $0, as: UTF8.self) }
        if parts.count == 2, parts[1] == "definition" {
            self = .definition(queue: parts[0])
            return
        }
        guard parts.count == 3, let id = Hex.number(parts[1][...]) else { return nil }
        switch parts[2] {
        case "letters": self = .letters(queue: parts[0], id: id)
        case "loss": self = .loss(queue: parts[0], id: id)
        case "drops": self = .drops(queue: parts[0], id: id)
        default:
            guard let partition = UInt32(parts[2]) else { return nil }
            self = .state(queue: parts[0], id: id, partition: partition)
        }
    }
}
