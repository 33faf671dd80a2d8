package import Wire

/// A frame with all of its fields, whole or not.
package struct DecodedFrame: Sendable {
    /// The message's name; nil when this version does not know its number.
    package let message: String?
    /// The message's number.
    package let type: UInt16
    package let flags: FrameHeader.Flags
    /// Pairs it with its answer or request; 0: one-way.
    package let requestID: UInt32
    /// Bytes that the frame takes, as its length says.
    package let count: Int
    /// Every field, in the order of the bytes.
    package let fields: [DecodedField]
    /// Why it is none of this protocol, or cut short; nil for a good one.
    package let problem: String?

    /// Whether it answers a request.
    package var isAnswer: Bool { flags.contains(.answer) }
}

/// Reads frames for people: it goes on where a node ends the connection, and says what is wrong.
package struct FrameInspector: Sendable {
    private let table = ProtocolTable.current

    package init() {}

    /// Whether a frame can begin here. `bytes` may end within the frame.
    package func canBegin(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard bytes.count >= FrameHeader.size, let header = try? Header(bytes), header.reserved == 0,
            FrameHeader.Flags.known.isSuperset(of: header.flags), let layout = table[header.type],
            header.bodyCount >= 0, header.bodyCount <= layout.bodyBytesMax, header.rawCount <= layout.bodyBytesMax
        else { return false }
        return header.flags.contains(.compressed) || header.rawCount == header.bodyCount
    }

    /// The bytes of the whole frame that begins here; nil while its length is not there.
    package func count(_ bytes: UnsafeRawBufferPointer) -> Int? {
        guard bytes.count >= 4 else { return nil }
        return Int(UInt32(littleEndian: bytes.loadUnaligned(as: UInt32.self))) + 4
    }

    /// Whether the checksum of the frame that takes the first `count` bytes is right, whatever else stands in it.
    package func isWhole(_ bytes: UnsafeRawBufferPointer, count: Int) -> Bool {
        guard count >= FrameHeader.size, count <= bytes.count else { return false }
        let checksum = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: 4, as: UInt32.self))
        return checksum == UInt32(truncatingIfNeeded: XXH64.hash(UnsafeRawBufferPointer(rebasing: bytes[8..<count])))
    }

    /// Decodes the frame at the front of `bytes`, which may be cut short.
    package func decode(_ bytes: UnsafeRawBufferPointer) -> DecodedFrame {
        var decoder = FieldDecoder(table)
        var header = Header()
        var problem: String?
        do throws(WireError) {
            header = try Header(bytes, into: &decoder)
            try body(header, bytes, &decoder)
        } catch { problem = text(of: error, header, available: bytes.count) }
        return DecodedFrame(
            message: table[header.type]?.name, type: header.type, flags: header.flags, requestID: header.requestID,
            count: max(header.length + 4, min(FrameHeader.size, bytes.count)), fields: decoder.fields, problem: problem)
    }

    private func body(
        _ header: Header, _ bytes: UnsafeRawBufferPointer, _ decoder: inout FieldDecoder
    ) throws(WireError) {
        guard header.reserved == 0, FrameHeader.Flags.known.isSuperset(of: header.flags) else {
            throw .invalid(
                field: "flags", found: "\(header.flags.rawValue), \(header.reserved)",
                expected: "bits of version \(Handshake.version): this is not Stormo's protocol, or a newer version")
        }
        guard let layout = table[header.type] else { throw .unknownType(header.type) }
        guard header.bodyCount >= 0 else {
            throw .invalid(field: "length", found: "\(header.length)", expected: "at least \(header.bodyStart - 4)")
        }
        let limit = layout.bodyBytesMax
        guard header.bodyCount <= limit else {
            throw .overLimit(field: "body of \(layout.name)", found: header.bodyCount, max: limit)
        }
        guard header.rawCount <= limit else {
            throw .overLimit(field: "raw length of \(layout.name)", found: header.rawCount, max: limit)
        }
        let isCompressed = header.flags.contains(.compressed)
        guard isCompressed || header.rawCount == header.bodyCount else {
            throw .invalid(
                field: "raw length", found: "\(header.rawCount)",
                expected: "\(header.bodyCount), the body's length, since it is not compressed")
        }
        let total = header.length + 4
        guard bytes.count >= total else {
            // What is there can be read, unless it is a part of a block.
            if !isCompressed, bytes.count > header.bodyStart {
                let rest = UnsafeRawBufferPointer(rebasing: bytes[header.bodyStart...])
                do throws(WireError) { try decoder.message(layout, rest, .frame, base: header.bodyStart) } catch {}
            }
            throw .truncated(field: "frame", needed: total, available: bytes.count)
        }
        let computed = UInt32(truncatingIfNeeded: XXH64.hash(UnsafeRawBufferPointer(rebasing: bytes[8..<total])))
        guard computed == header.checksum else { throw .checksum(found: header.checksum, computed: computed) }
        let body = UnsafeRawBufferPointer(rebasing: bytes[header.bodyStart..<total])
        guard isCompressed else { return try decoder.message(layout, body, .frame, base: header.bodyStart) }
        let raw = try LZ4Block.decompress(body, rawCount: header.rawCount)
        let failure: WireError? = raw.withUnsafeBytes { bytes in
            do throws(WireError) { try decoder.message(layout, bytes, .body, base: 0) } catch { return error }
            return nil
        }
        if let failure { throw failure }
    }

    private func text(of error: WireError, _ header: Header, available: Int) -> String {
        if case .truncated(field: "frame", let needed, _) = error {
            return "cut short: the frame has \(needed) bytes, \(available) are here"
        }
        return "\(error)"
    }
}

/// The header as it stands there, whatever it says.
private struct Header {
    var length = 0
    var checksum: UInt32 = 0
    var type: UInt16 = 0
    var flags: FrameHeader.Flags = []
    var reserved: UInt8 = 0
    var requestID: UInt32 = 0
    var rawCount = 0

    init() {}

    /// Reads what `canBegin` needs.
    init(_ bytes: UnsafeRawBufferPointer) throws(WireError) {
        var reader = ByteReader(bytes)
        length = Int(try reader.integer("length", as: UInt32.self))
        checksum = try reader.integer("checksum")
        type = try reader.integer("type")
        flags = FrameHeader.Flags(rawValue: try reader.integer("flags"))
        reserved = try reader.integer("reserved")
        requestID = try reader.integer("request id")
        _ = try reader.view("time and epoch", count: 12)
        rawCount = Int(try reader.integer("raw length", as: UInt32.self))
    }

    /// Reads the header and the trace context behind it, and keeps their fields.
    init(_ bytes: UnsafeRawBufferPointer, into decoder: inout FieldDecoder) throws(WireError) {
        guard bytes.count >= FrameHeader.size else {
            throw .truncated(field: "the frame's header", needed: FrameHeader.size, available: bytes.count)
        }
        try self.init(bytes)
        func add(_ name: String, _ offset: Int, _ count: Int, _ value: UInt64, note: String = "") {
            decoder.add(
                name, path: "stormo." + name, .frame, offset: offset, count: count, .number(value), note: note)
        }
        var reader = ByteReader(UnsafeRawBufferPointer(rebasing: bytes[16...]))
        let time: UInt64 = try reader.integer("time")
        let epoch: UInt32 = try reader.integer("epoch")
        add("length", 0, 4, UInt64(length))
        add("checksum", 4, 4, UInt64(checksum))
        add("type", 8, 2, UInt64(type), note: ProtocolTable.current[type]?.name ?? "not known to this version")
        add("flags", 10, 1, UInt64(flags.rawValue), note: flags.words)
        add("reserved", 11, 1, UInt64(reserved))
        add("request_id", 12, 4, UInt64(requestID), note: requestID == 0 ? "one-way" : "")
        add("time", 16, 8, time, note: FieldNotes.note(on: time, .hybrid))
        add("epoch", 24, 4, UInt64(epoch))
        add("raw_length", 28, 4, UInt64(rawCount))
        guard flags.contains(.traced), FrameHeader.Flags.known.isSuperset(of: flags) else { return }
        guard bytes.count >= bodyStart else {
            throw .truncated(field: "the trace context", needed: bodyStart, available: bytes.count)
        }
        reader = ByteReader(UnsafeRawBufferPointer(rebasing: bytes[FrameHeader.size...]))
        for (index, name) in ["high", "low", "span"].enumerated() {
            let value: UInt64 = try reader.integer("trace")
            decoder.add(
                "trace_" + name, path: "stormo.trace." + name, .frame, offset: FrameHeader.size + 8 * index, count: 8,
                .number(value), note: Hex.fixed(value))
        }
        let traceFlags: UInt8 = try reader.integer("trace flags")
        decoder.add(
            "trace_flags", path: "stormo.trace.flags", .frame, offset: FrameHeader.size + 24, count: 1,
            .number(UInt64(traceFlags)), note: traceFlags & 1 == 1 ? "sampled" : "")
    }

    var bodyStart: Int { FrameHeader.size + (flags.contains(.traced) ? TraceContext.size : 0) }
    var bodyCount: Int { length + 4 - bodyStart }
}

extension FrameHeader.Flags {
    fileprivate var words: String {
        [
            contains(.answer) ? "answer" : nil, contains(.compressed) ? "compressed" : nil,
            contains(.traced) ? "traced" : nil, contains(.bounded) ? "bounded" : nil,
            Self.known.isSuperset(of: self) ? nil : "of another version",
        ].compactMap(\.self).joined(separator: ", ")
    }
}
