import Wire

/// Cuts a stream of bytes into frames. Where a stream begins within a frame, or bytes are missing or damaged, it looks for the
/// next place where a frame stands.
struct FrameScanner {
    /// What stands in a stream.
    enum Part {
        case frame([UInt8], timeUs: UInt64)
        /// Bytes between frames.
        case skipped(Int)
    }

    private enum Place {
        /// A frame of so many bytes.
        case frame(Int)
        /// Perhaps the beginning of one: more bytes will show it.
        case open
        case nothing
    }

    /// A frame of a later version has an unknown type or flag, and is waited for up to this length.
    private static let unknownBytesMax = 65_536

    /// So many bytes without a frame, and the stream is taken for another protocol's.
    private static let foreignBytesMax = 1 << 20

    private let inspector = FrameInspector()
    private var buffer: [UInt8] = []
    private var start = 0
    private var skipped = 0
    private var timeUs: UInt64 = 0
    /// Whether a frame was found yet.
    private(set) var hasFrames = false
    /// Why no frame begins with the first bytes; nil when one does.
    private(set) var refusal: String?
    private var hasTLSRecord = false
    /// Whether the stream has no frames because it is encrypted.
    var isEncrypted: Bool { hasTLSRecord && !hasFrames }
    /// Bytes that belong to no frame at the end.
    var leftover: Int { buffer.count - start + skipped }

    /// Takes bytes in, and gives the frames that are whole.
    mutating func add(_ bytes: ArraySlice<UInt8>, timeUs: UInt64) -> [Part] {
        guard hasFrames || skipped < Self.foreignBytesMax else {
            skipped += bytes.count
            return []
        }
        if start > 0 {
            buffer.removeFirst(start)
            start = 0
        }
        buffer.append(contentsOf: bytes)
        // A capture may begin inside a TLS record, but most records begin a TCP segment.
        if !hasFrames, Self.beginsTLSRecord(skipped == 0 ? buffer[...] : bytes) { hasTLSRecord = true }
        self.timeUs = timeUs
        return scan(isEnd: false)
    }

    /// Bytes are missing from here on: what was begun cannot be finished.
    mutating func interrupt(by count: Int) -> [Part] {
        let parts = finish()
        skipped += buffer.count - start + count
        buffer = []
        start = 0
        return parts
    }

    /// No more bytes will come: finds what stands behind a beginning that has no end.
    mutating func finish() -> [Part] { scan(isEnd: true) }

    /// The beginning of a frame that the stream does not finish; nil when there is none.
    var unfinished: [UInt8]? {
        guard buffer.count > start, hasFrames && skipped == 0 || skipped == 0 && start == 0 else { return nil }
        return Array(buffer[start...])
    }

    private mutating func scan(isEnd: Bool) -> [Part] {
        var parts: [Part] = []
        // The first frame without an end since the last whole one. The scan returns there unless a whole frame follows.
        var unfinishedAt: (start: Int, skipped: Int, refusal: String?)?
        while buffer.count - start >= FrameHeader.size {
            switch place() {
            case .frame(let count):
                if skipped > 0 {
                    parts.append(.skipped(skipped))
                    skipped = 0
                }
                hasFrames = true
                unfinishedAt = nil
                parts.append(.frame(Array(buffer[start..<(start + count)]), timeUs: timeUs))
                start += count
            case .nothing: skip()
            case .open:
                guard isEnd else { return parts }
                unfinishedAt = unfinishedAt ?? (start, skipped, refusal)
                skip()
            }
        }
        if let unfinishedAt { (start, skipped, refusal) = unfinishedAt }
        return parts
    }

    /// Whether the bytes begin with a content type, a version and a length of a TLS record (RFC 8446, section 5.1).
    private static func beginsTLSRecord(_ bytes: ArraySlice<UInt8>) -> Bool {
        let header = Array(bytes.prefix(5))
        guard header.count == 5, (20...23).contains(header[0]), header[1] == 3, header[2] <= 3 else { return false }
        return (1...(16_384 + 2_048)).contains(Int(header[3]) << 8 | Int(header[4]))
    }

    private mutating func skip() {
        if !hasFrames, skipped == 0, start == 0 {
            let length = buffer.prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
            let (least, most) = (FrameHeader.size - 4, WireLimits.frameBytesMax - 4)
            refusal =
                (least...most).contains(length)
                ? "what stands behind the length is no header, or the body is over its limit"
                : "the first four say a length of \(length), a frame has \(least) to \(most)"
        }
        start += 1
        skipped += 1
    }

    private func place() -> Place {
        buffer.withUnsafeBytes { all in
            let rest = UnsafeRawBufferPointer(rebasing: all[start...])
            guard let count = inspector.count(rest), (FrameHeader.size...WireLimits.frameBytesMax).contains(count)
            else {
                return .nothing
            }
            // Where a frame is expected, a damaged one is shown; elsewhere its checksum distinguishes it from other bytes.
            let isExpected = skipped == 0
            let isKnown = inspector.canBegin(rest)
            guard rest.count >= count else {
                return isKnown || isExpected && hasFrames && count <= Self.unknownBytesMax ? .open : .nothing
            }
            if isKnown && isExpected || inspector.isWhole(rest, count: count) { return .frame(count) }
            guard isExpected, hasFrames else { return .nothing }
            let next = UnsafeRawBufferPointer(rebasing: rest[count...])
            return next.isEmpty || inspector.canBegin(next) ? .frame(count) : .nothing
        }
    }
}
