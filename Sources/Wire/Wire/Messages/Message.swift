extension Message {
    /// Whether compressing the body can be worth it: batches are compressed already.
    var isCompressible: Bool {
        switch self {
        case .produce, .fetched, .append, .forward, .publishTagged, .pinnedLog: false
        default: true
        }
    }

    /// Reads a whole body. Throws `WireError` for anything else.
    package init(_ type: MessageType, body: UnsafeRawBufferPointer) throws(WireError) {
        var reader = ByteReader(body)
        self = try Message(type, from: &reader)
        try reader.end(of: "\(type)")
    }

    /// The body alone, uncompressed: what the handshake's proofs are computed over.
    package var encodedBody: [UInt8] {
        var writer = ByteWriter()
        encode(into: &writer)
        return writer.bytes
    }
}
