/// The 32 bytes in front of every message. All integers are little-endian; `proto-spec/frame.md` is the
/// specification.
///
///     0  u32 length       bytes that follow this field
///     4  u32 checksum     low half of XXH64 over everything from offset 8
///     8  u16 type
///     10 u8  flags
///     11 u8  reserved, 0
///     12 u32 request id
///     16 u64 hybrid time at which it was sent
///     24 u32 ring epoch of the sender
///     28 u32 length of the body after decompression
///
/// With the flag `traced` a trace context of 25 bytes follows, then the body.
package struct FrameHeader: Hashable, Sendable {
    /// Bytes of a header on the wire.
    package static let size = 32

    /// Bits of the flags byte.
    package struct Flags: OptionSet, Hashable, Sendable {
        /// The byte on the wire.
        package let rawValue: UInt8
        package init(rawValue: UInt8) { self.rawValue = rawValue }
        /// The frame answers the request of its id.
        package static let answer = Flags(rawValue: 1)
        /// The body is an LZ4 block.
        package static let compressed = Flags(rawValue: 2)
        /// A trace context stands before the body.
        package static let traced = Flags(rawValue: 4)
        /// The write's version must not be later than ``FrameHeader/versionBound``. A transaction does not wait for its records.
        package static let bounded = Flags(rawValue: 16)
        /// All bits that this version knows.
        package static let known: Flags = [.answer, .compressed, .traced, .bounded]
    }

    /// What the body is.
    package var type: MessageType
    /// How to take it.
    package var flags: Flags
    /// Which request it is or answers.
    package var requestID: RequestID
    /// When it was sent.
    package var time: HybridTime
    /// The ring that the sender knows.
    package var epoch: Epoch
    /// The trace that it belongs to; nil when the sender knows none.
    package var trace: TraceContext?

    package init(
        type: MessageType, flags: Flags = [], requestID: RequestID, time: HybridTime, epoch: Epoch,
        trace: TraceContext? = nil
    ) {
        self.type = type
        self.flags = flags
        self.requestID = requestID
        self.time = time
        self.epoch = epoch
        self.trace = trace
    }

    /// How much later than its request the version of a bounded write may be, in milliseconds.
    package static let versionBoundMs: UInt64 = 200

    /// The latest time that the version of this write may have; nil without the flag `bounded`.
    package var versionBound: HybridTime? {
        flags.contains(.bounded) ? HybridTime(milliseconds: time.milliseconds + Self.versionBoundMs) : nil
    }
}

/// A frame taken off the wire.
package struct Frame: Sendable {
    /// Its header.
    package var header: FrameHeader
    /// Its content.
    package var message: Message

    package init(header: FrameHeader, message: Message) {
        self.header = header
        self.message = message
    }
}

/// Writes frames into one buffer, so that everything that is waiting leaves in one write.
package struct FrameEncoder: Sendable {
    /// Encoded frames that have not been taken yet.
    package private(set) var output: ByteWriter

    /// An encoder with room for `capacity` bytes.
    package init(capacity: Int = 16 << 10) { output = ByteWriter(capacity: capacity) }

    /// Whether nothing is waiting.
    package var isEmpty: Bool { output.count == 0 }

    /// Appends a frame; bodies over the threshold are compressed when that makes them smaller. `trace` only goes to peers
    /// that know it.
    package mutating func append(
        _ message: Message, requestID: RequestID, answer: Bool = false, time: HybridTime, epoch: Epoch,
        trace: TraceContext? = nil, isBounded: Bool = false
    ) {
        var flags: FrameHeader.Flags = answer ? .answer : []
        if isBounded { flags.insert(.bounded) }
        _ = append(message, requestID: requestID, flags: flags, time: time, epoch: epoch, trace: trace, compressed: nil)
    }

    /// A body that was compressed for one peer, and need not be compressed again for the next.
    package struct CompressedBody {
        fileprivate let bytes: [UInt8]
        fileprivate let rawCount: Int
    }

    /// Returns the body if it is compressed. `compressed` is nil, or the result for the same message.
    package mutating func append(
        _ message: Message, requestID: RequestID, flags: FrameHeader.Flags, time: HybridTime, epoch: Epoch,
        trace: TraceContext?, compressed: CompressedBody?
    ) -> CompressedBody? {
        let start = output.count
        var (flags, compressed) = (flags, compressed)
        output.zeros(FrameHeader.size + (trace == nil ? 0 : TraceContext.size))
        if trace != nil { flags.insert(.traced) }
        let bodyStart = output.count
        if compressed == nil { message.encode(into: &output) }
        let rawCount = compressed?.rawCount ?? output.count - bodyStart
        if compressed == nil, rawCount >= WireLimits.compressionThresholdBytes, message.isCompressible {
            compressed = output.bytes.withUnsafeBytes {
                LZ4Block.compress(UnsafeRawBufferPointer(rebasing: $0[bodyStart...]))
            }.map { CompressedBody(bytes: $0, rawCount: rawCount) }
        }
        if let compressed {
            output.truncate(to: bodyStart)
            output.raw(compressed.bytes)
            flags.insert(.compressed)
        }
        output.fill(from: start) { frame in
            func store<T: FixedWidthInteger & BitwiseCopyable>(_ value: T, at offset: Int) {
                frame.storeBytes(of: value.littleEndian, toByteOffset: offset, as: T.self)
            }
            store(UInt32(frame.count - 4), at: 0)
            store(message.type.rawValue, at: 8)
            store(flags.rawValue, at: 10)
            store(requestID.rawValue, at: 12)
            store(time.rawValue, at: 16)
            store(epoch.rawValue, at: 24)
            store(UInt32(rawCount), at: 28)
            if let trace {
                store(trace.trace.high, at: 32)
                store(trace.trace.low, at: 40)
                store(trace.span, at: 48)
                store(UInt8(trace.isSampled ? 1 : 0), at: 56)
            }
            store(UInt32(truncatingIfNeeded: XXH64.hash(UnsafeRawBufferPointer(rebasing: frame[8...]))), at: 4)
        }
        return compressed
    }

    /// Forgets what was taken and keeps the storage for the next frames.
    package mutating func clear() { output.removeAll() }
}

/// Takes frames off the front of received bytes.
package enum FrameDecoder {
    /// What the front of the bytes is.
    package enum Step: Sendable {
        /// A whole frame and the bytes it took.
        case frame(Frame, consumed: Int)
        /// Nothing whole yet; at least this many bytes are needed in all.
        case needsBytes(Int)
    }

    /// Looks at the front of `bytes`. `bodyBytesMax` is a tighter bound for connections that have not finished their
    /// handshake.
    ///
    /// Throws `WireError` for anything that is not a frame of this protocol; the connection cannot go on after it,
    /// since the place of the next frame is not known.
    package static func next(
        _ bytes: UnsafeRawBufferPointer, bodyBytesMax: Int = WireLimits.frameBytesMax
    ) throws(WireError) -> Step {
        guard bytes.count >= FrameHeader.size else { return .needsBytes(FrameHeader.size) }
        var reader = ByteReader(bytes)
        let length = Int(try reader.integer("length", as: UInt32.self))
        let checksum: UInt32 = try reader.integer("checksum")
        let rawType: UInt16 = try reader.integer("type")
        let flags = FrameHeader.Flags(rawValue: try reader.integer("flags"))
        let reserved: UInt8 = try reader.integer("reserved")
        let requestID = RequestID(try reader.integer("request id"))
        let time = HybridTime(try reader.integer("time"))
        let epoch = Epoch(try reader.integer("epoch"))
        let rawCount = Int(try reader.integer("raw length", as: UInt32.self))

        let bodyStart = FrameHeader.size + (flags.contains(.traced) ? TraceContext.size : 0)
        let bodyCount = length + 4 - bodyStart
        guard bodyCount >= 0 else {
            throw .invalid(field: "length", found: "\(length)", expected: "at least \(bodyStart - 4)")
        }
        guard reserved == 0, Flags.known.isSuperset(of: flags) else {
            throw .invalid(
                field: "flags",
                found: reserved == 0 ? "\(flags.rawValue)" : "\(flags.rawValue), and \(reserved) behind it",
                expected: "0 to \(Flags.known.rawValue): this is not Stormo's protocol, or a newer version of it")
        }
        guard let type = MessageType(rawValue: rawType) else { throw .unknownType(rawType) }
        let max = Swift.min(bodyBytesMax, type.bodyBytesMax)
        guard bodyCount <= max else { throw .overLimit(field: "body of \(type)", found: bodyCount, max: max) }
        guard rawCount <= max else { throw .overLimit(field: "raw length of \(type)", found: rawCount, max: max) }
        let compressed = flags.contains(.compressed)
        guard compressed || rawCount == bodyCount else {
            throw .invalid(
                field: "raw length", found: "\(rawCount)",
                expected: "\(bodyCount), the body's length, since it is not compressed")
        }

        let total = length + 4
        guard bytes.count >= total else { return .needsBytes(total) }
        let computed = UInt32(truncatingIfNeeded: XXH64.hash(UnsafeRawBufferPointer(rebasing: bytes[8..<total])))
        guard computed == checksum else { throw .checksum(found: checksum, computed: computed) }

        var header = FrameHeader(type: type, flags: flags, requestID: requestID, time: time, epoch: epoch)
        if flags.contains(.traced) {
            let trace = try TraceID(from: &reader)
            let span: UInt64 = try reader.integer("span")
            header.trace = TraceContext(
                trace: trace, span: span, isSampled: try reader.integer("trace flags", as: UInt8.self) & 1 == 1)
        }
        let body = UnsafeRawBufferPointer(rebasing: bytes[bodyStart..<total])
        guard compressed else {
            return .frame(Frame(header: header, message: try Message(type, body: body)), consumed: total)
        }
        let raw = try LZ4Block.decompress(body, rawCount: rawCount)
        let decoded: Result<Message, WireError> = raw.withUnsafeBytes { bytes in
            do throws(WireError) { return .success(try Message(type, body: bytes)) } catch { return .failure(error) }
        }
        return .frame(Frame(header: header, message: try decoded.get()), consumed: total)
    }

    private typealias Flags = FrameHeader.Flags
}
