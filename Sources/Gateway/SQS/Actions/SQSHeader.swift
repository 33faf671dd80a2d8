import Wire

/// The headers in which a record holds all of a message but its body.
enum SQSHeader: String {
    case id = "sqs-id"
    case attributes = "sqs-attributes"
    case group = "sqs-group"
    case deduplication = "sqs-deduplication"
    case trace = "sqs-trace"
    /// A FIFO message's place in its batch.
    case place = "sqs-place"
    /// The version of a FIFO message's group key, which its transaction adds.
    case version
}

extension Record {
    subscript(header: SQSHeader) -> [UInt8]? { headers.first { $0.name == header.rawValue }?.value }

    /// Nil also if SQS cannot carry the header's value.
    func text(of header: SQSHeader) -> String? { self[header].flatMap(SQSText.text) }

    mutating func add(_ header: SQSHeader, _ value: [UInt8]) {
        headers.append(Header(name: header.rawValue, value: value))
    }
}
