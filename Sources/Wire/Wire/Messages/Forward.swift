/// Asks a node to pass a request to another node, which the client cannot reach, and to return that node's response.
package struct Forward: Hashable, Sendable {
    /// The node that the request is for.
    package let target: NodeID
    private let requestType: UInt16
    private let requestBody: [UInt8]

    /// Room for the largest batch in a `produce`.
    private static let bodyBytesMax = 8 << 20

    /// Wraps a request whose type `isForwardable`.
    package init(_ request: Message, to target: NodeID) {
        self.target = target
        requestType = request.type.rawValue
        requestBody = request.encodedBody
    }

    /// Decodes the wrapped request. Throws for a damaged one, and for a type that is not forwarded.
    package func request() throws(WireError) -> Message {
        guard let type = MessageType(rawValue: requestType), type.isForwardable else {
            throw .invalid(
                field: "type of the forwarded request", found: "\(requestType)",
                expected:
                    "that of produce, fetch, offsetRequest, changeInterests, signalRequest, describeTopics or extentsRequest"
            )
        }
        let result: Result<Message, WireError> = requestBody.withUnsafeBytes { bytes in
            do throws(WireError) { return .success(try Message(type, body: bytes)) } catch { return .failure(error) }
        }
        return try result.get()
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(target.rawValue)
        writer.integer(requestType)
        writer.blob(requestBody)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        target = NodeID(try reader.integer("target"))
        requestType = try reader.integer("request type")
        requestBody = try reader.blob("request body", max: Self.bodyBytesMax)
    }
}

extension MessageType {
    /// Whether `forward` may carry it: the requests about partitions that only their primary can answer.
    package var isForwardable: Bool {
        switch self {
        case .produce, .fetch, .offsetRequest, .describeTopics, .extentsRequest, .changeInterests, .signalRequest: true
        default: false
        }
    }
}
