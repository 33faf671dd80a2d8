package import Wire

/// A value that a partition's state refers to. It is written before the reference and never changes, so it needs no transaction.
package enum QueueAttachment: Hashable, Sendable {
    /// A `QueueShelf`. The client that removes the last reference deletes it.
    case shelf(id: UInt64)
    /// A record that may outlast its topic's retention. It is deleted once its message is settled and `expiryMs` has passed.
    case copy(offset: Offset, expiryMs: UInt64)
    /// The text of the nack that delayed a message until `dueMs`. It expires by itself, and may be missing.
    case reason(offset: Offset, dueMs: UInt64)

    /// When it expires by itself; nil if it must be deleted.
    package var expiryMs: UInt64? {
        switch self {
        case .shelf, .copy: nil
        case .reason(_, let ms): ms
        }
    }

    /// The place of an attachment: `queue-data/NAME/ID/PARTITION/…`, where listings and watches of queues do not read it.
    package struct Address: Hashable, Sendable {
        package var queue: String
        package var id: UInt64
        package var partition: UInt32
        package var attachment: QueueAttachment

        package init(queue: String, id: UInt64, partition: UInt32, attachment: QueueAttachment) {
            self.queue = queue
            self.id = id
            self.partition = partition
            self.attachment = attachment
        }

        /// Parses a key; nil when it is not an attachment's.
        package init?(_ key: Key) {
            guard key.bytes.starts(with: prefix.bytes) else { return nil }
            let parts = String(decoding: key.bytes.dropFirst(prefix.bytes.count), as: UTF8.self).split(separator: "/")
            let numbers = parts.dropFirst().compactMap { UInt64($0, radix: 16) }
            guard (3...4).contains(numbers.count), let partition = UInt32(exactly: numbers[1]) else { return nil }
            let attachment: QueueAttachment =
                if numbers.count == 3 {
                    .shelf(id: numbers[2])
                } else if parts.last == "reason" {
                    .reason(offset: numbers[2], dueMs: numbers[3])
                } else {
                    .copy(offset: numbers[2], expiryMs: numbers[3])
                }
            self.init(queue: String(parts[0]), id: numbers[0], partition: partition, attachment: attachment)
        }

        package var key: Key {
            var numbers = [id, UInt64(partition)]
            var suffix = ""
            switch attachment {
            case .shelf(let id): numbers.append(id)
            case .copy(let offset, let expiryMs): numbers += [offset, expiryMs]
            case .reason(let offset, let dueMs): (numbers, suffix) = (numbers + [offset, dueMs], "/reason")
            }
            let name = numbers.map { String($0, radix: 16) }.joined(separator: "/") + suffix
            return Key(prefix(of: queue).bytes + name.utf8)
        }
    }

    /// The prefix of the attachments of all queues.
    package static let prefix = Key.system("queue-data/")

    /// The prefix of one queue's attachments.
    package static func prefix(of queue: String) -> Key { Key(prefix.bytes + "\(queue)/".utf8) }
}
