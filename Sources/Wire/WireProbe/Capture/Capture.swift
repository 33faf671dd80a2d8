import Wire

/// A frame of a capture.
package struct CapturedFrame: Sendable {
    /// When its last byte was seen, in microseconds since 1970; nil when the capture has no times.
    package let timeUs: UInt64?
    /// Who has sent it, `host:port`; empty when that is not known.
    package let source: String
    /// To whom.
    package let destination: String
    /// The bytes, cut short when the capture ends within it.
    package let bytes: [UInt8]
}

/// Takes frames out of what was captured: a file of tcpdump or Wireshark, bytes as they are, or their hexadecimal digits. It is
/// fed piece by piece, so that a file may be of any size.
package struct Capture {
    /// What a capture gives.
    package enum Part: Sendable {
        case frame(CapturedFrame)
        /// Something that people should know: bytes that were not captured, another protocol.
        case note(String)
        /// Bytes that belong to no frame, where there should be only frames.
        case damage(String)
    }

    private struct Direction: Hashable {
        let source: TCPSegment.End
        let destination: TCPSegment.End
    }

    private struct Stream {
        var bytes = ByteStream()
        var scanner = FrameScanner()
    }

    private enum Form {
        case unknown([UInt8])
        case packets(CaptureReader)
        case bytes(FrameScanner)
        case digits(FrameScanner, HexDigits)
    }

    private var form = Form.unknown([])
    private var streams: [Direction: Stream] = [:]
    private var order: [Direction] = []
    private var packets = 0
    /// Packets of each link type that cannot be read.
    private var skippedByLink: [UInt32: Int] = [:]
    /// Whether any packet had no time. Streams carry 0 for it.
    private var hasUntimedPackets = false
    /// Whether an earlier connection with the ports of a later one had frames.
    private var hadFrames = false
    /// Packets that were not captured whole, and how much of the longest of them.
    private var cut = (packets: 0, bytes: 0)

    /// A capture of which nothing was read yet.
    package init() {}

    /// Takes more bytes in. Throws ``CaptureError`` for a damaged file; what came before stands.
    package mutating func feed(_ bytes: [UInt8]) throws(CaptureError) -> [Part] {
        switch form {
        case .unknown(let before):
            let all = before + bytes
            guard all.count >= 4 else {
                form = .unknown(all)
                return []
            }
            if let format = CaptureReader.Format(all) {
                form = .packets(CaptureReader(format))
            } else if all[0] == 0x1F, all[1] == 0x8B {
                throw CaptureError(
                    description: "this is compressed by gzip: gunzip -c FILE | stormo wire decode -")
            } else if HexDigits.isText(all.prefix(4_096)) {
                form = .digits(FrameScanner(), HexDigits())
            } else {
                form = .bytes(FrameScanner())
            }
            return try feed(all)
        case .packets(var reader):
            reader.feed(bytes)
            var parts: [Part] = []
            defer { form = .packets(reader) }
            while let packet = try reader.next() {
                guard TCPSegment.headerBytes(ofLink: packet.link) != nil else {
                    skippedByLink[packet.link, default: 0] += 1
                    continue
                }
                packets += 1
                parts += take(packet)
            }
            return parts
        case .bytes(var scanner):
            let parts = scanner.add(bytes[...], timeUs: 0).map { Self.part($0, nil) }
            form = .bytes(scanner)
            return parts
        case .digits(var scanner, var digits):
            let parts = scanner.add(try digits.add(bytes)[...], timeUs: 0).map { Self.part($0, nil) }
            form = .digits(scanner, digits)
            return parts
        }
    }

    /// The end: what was begun and not finished, and what is to be said of the whole.
    package mutating func finish() -> [Part] {
        switch form {
        case .unknown(let bytes):
            guard !bytes.isEmpty else { return [.note("the input is empty")] }
            // Two digits or three are no more than a byte.
            var digits = HexDigits()
            guard HexDigits.isText(bytes[...]), let found = try? digits.add(bytes) else { return Self.rest(bytes) }
            form = .digits(FrameScanner(), digits)
            return (found.isEmpty ? [] : Self.rest(found)) + finish()
        case .packets(let reader):
            var parts = order.flatMap { end(of: $0) }
            if reader.leftover > 0 {
                parts.append(.note("the capture ends within a packet: \(reader.leftover) bytes are left"))
            }
            if cut.packets > 0 {
                parts.append(
                    .note(
                        "\(cut.packets) packets were cut to \(cut.bytes) bytes when they were captured, and frames are missing for "
                            + "it: capture whole packets (tcpdump -s 0)"))
            }
            return parts + notesOnLinks + notesOnOtherTraffic
        case .bytes(var scanner): return Self.end(&scanner)
        case .digits(var scanner, let digits):
            return Self.end(&scanner)
                + (digits.isHalf ? [.damage("a hexadecimal digit is left over at the end")] : [])
        }
    }

    private static let tlsAdvice =
        "encrypted with TLS and cannot be decoded: a node records its frames in the clear with "
        + "'stormo wire tap NODE --write FILE'"

    private var notesOnLinks: [Part] {
        skippedByLink.sorted { $0.key < $1.key }.map { link, count in
            .note(
                "\(count) \(count == 1 ? "packet" : "packets") of link type \(link) cannot be read: expected Ethernet, loopback, "
                    + "Linux cooked capture or raw IP, as 'tcpdump -i any' writes")
        }
    }

    /// Explains the TCP streams in which no frame was found.
    private var notesOnOtherTraffic: [Part] {
        guard packets > 0 else { return skippedByLink.isEmpty ? [.note("the capture has no packets")] : [] }
        let scanners = streams.values.map(\.scanner)
        let encrypted = scanners.count(where: \.isEncrypted)
        guard encrypted > 0 || hadFrames || scanners.contains(where: \.hasFrames) else {
            return [.note("none of the \(packets) packets has Stormo's protocol: was the right port captured?")]
        }
        var notes: [Part] = []
        if encrypted > 0 {
            notes.append(.note("\(encrypted) TCP \(encrypted == 1 ? "stream is" : "streams are") \(Self.tlsAdvice)"))
        }
        let foreign = scanners.count { !$0.hasFrames && !$0.isEncrypted && $0.leftover > 0 }
        if foreign > 0, cut.packets == 0 {
            notes.append(.note("\(foreign) other TCP streams are not Stormo's protocol"))
        }
        return notes
    }

    private mutating func end(of direction: Direction) -> [Part] {
        guard let waiting = streams[direction]?.bytes.finish() else { return [] }
        var parts = waiting.flatMap { take($0, direction) }
        parts += (streams[direction]?.scanner.finish() ?? []).flatMap { shown($0, direction) }
        if let scanner = streams[direction]?.scanner, scanner.hasFrames, let bytes = scanner.unfinished {
            let (source, destination) = (direction.source.text, direction.destination.text)
            parts.append(.frame(CapturedFrame(timeUs: nil, source: source, destination: destination, bytes: bytes)))
        }
        return parts
    }

    private static func end(_ scanner: inout FrameScanner) -> [Part] {
        let parts = scanner.finish().map { part($0, nil) }
        if scanner.isEncrypted { return [.note("these bytes are \(tlsAdvice)")] }
        if let bytes = scanner.unfinished { return parts + rest(bytes) }
        guard scanner.leftover > 0 else { return parts }
        let reason = scanner.hasFrames ? nil : scanner.refusal
        let what = "\(scanner.leftover) bytes \(scanner.hasFrames ? "at the end " : "")are no frame"
        return parts + [.damage(what + (reason.map { ": \($0)" } ?? ""))]
    }

    private static func rest(_ bytes: [UInt8]) -> [Part] {
        [.frame(CapturedFrame(timeUs: nil, source: "", destination: "", bytes: bytes))]
    }

    private static func part(_ part: FrameScanner.Part, _ direction: Direction?) -> Part {
        switch part {
        case .frame(let bytes, let timeUs):
            return .frame(
                CapturedFrame(
                    timeUs: direction == nil ? nil : timeUs, source: direction?.source.text ?? "",
                    destination: direction?.destination.text ?? "", bytes: bytes))
        case .skipped(let count):
            guard let direction else { return .damage("\(count) bytes are skipped: no frame stands there") }
            return .note(
                "\(count) bytes from \(direction.source.text) to \(direction.destination.text) are skipped: a part of them was not "
                    + "captured")
        }
    }

    private mutating func take(_ packet: CapturedPacket) -> [Part] {
        guard let segment = TCPSegment(packet) else { return [] }
        if segment.missing > 0 { cut = (cut.packets + 1, max(cut.bytes, packet.bytes.count)) }
        let direction = Direction(source: segment.source, destination: segment.destination)
        if streams[direction] == nil { order.append(direction) }
        var parts: [Part] = []
        // An opened connection is a new one, though its ports were used before.
        if segment.isOpening {
            parts = end(of: direction)
            hadFrames = hadFrames || streams[direction]?.scanner.hasFrames == true
            streams[direction] = Stream()
        }
        if packet.timeUs == nil { hasUntimedPackets = true }
        let pieces = streams[direction, default: Stream()].bytes.add(segment, timeUs: packet.timeUs ?? 0)
        return parts + pieces.flatMap { take($0, direction) }
    }

    private mutating func take(_ piece: ByteStream.Part, _ direction: Direction) -> [Part] {
        let found: [FrameScanner.Part]?
        switch piece {
        case .bytes(let bytes, let timeUs): found = streams[direction]?.scanner.add(bytes, timeUs: timeUs)
        case .gap(let count): found = streams[direction]?.scanner.interrupt(by: count)
        }
        return (found ?? []).flatMap { shown($0, direction) }
    }

    /// One note at the end says of all cut packets what one for each would say.
    private func shown(_ part: FrameScanner.Part, _ direction: Direction) -> [Part] {
        if case .skipped = part, cut.packets > 0 { return [] }
        if case .frame(let bytes, 0) = part, hasUntimedPackets {
            let (source, destination) = (direction.source.text, direction.destination.text)
            return [.frame(CapturedFrame(timeUs: nil, source: source, destination: destination, bytes: bytes))]
        }
        return [Self.part(part, direction)]
    }
}
