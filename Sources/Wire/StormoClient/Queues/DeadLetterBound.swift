import Wire

/// The end of a queue's dead letters at one moment. A redrive or a discard that is given it leaves later letters alone.
public struct DeadLetterBound: Hashable, Sendable, LosslessStringConvertible {
    /// Bytes of the longest text: a topic's id and an offset for each partition, in hexadecimal digits.
    package static let bytesMax = 17 * (1 + WireLimits.partitionsMax)

    private let topic: UInt64
    private let ends: [Offset]

    init(topic: TopicID?, ends: [Offset]) { (self.topic, self.ends) = (topic?.rawValue ?? 0, ends) }

    /// Reads back a `description`; nil for any other text.
    public init?(_ description: String) {
        guard description.utf8.count <= Self.bytesMax else { return nil }
        let numbers = description.split(separator: ".").compactMap { UInt64($0, radix: 16) }
        guard let first = numbers.first else { return nil }
        (topic, ends) = (first, Array(numbers.dropFirst()))
        guard self.description == description else { return nil }
    }

    /// An opaque word.
    public var description: String { ([Hex.fixed(topic)] + ends.map { String($0, radix: 16) }).joined(separator: ".") }

    /// All letters of a topic or partition that was created since are later ones.
    func end(of partition: UInt32, in present: TopicID?) -> Offset {
        present?.rawValue == topic ? ends.dropFirst(Int(partition)).first ?? 0 : 0
    }
}

/// What one call has redriven or discarded.
public struct DeadLetterProgress: Hashable, Sendable {
    public let count: Int
    /// Whether the call has used up its time. Repeat it with `until` for the rest.
    public let hasMore: Bool
    public let until: DeadLetterBound
}
