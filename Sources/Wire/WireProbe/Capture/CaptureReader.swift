import Wire

/// A packet of a capture: the bytes from the link's header on, as far as they were kept.
struct CapturedPacket {
    /// When it was seen, in microseconds since 1970; nil in a Simple Packet Block, which has no time.
    let timeUs: UInt64?
    /// What the first bytes are (LINKTYPE_… of tcpdump.org).
    let link: UInt32
    let bytes: ArraySlice<UInt8>
}

/// Why a file cannot be read as a capture.
package struct CaptureError: Error, Sendable, CustomStringConvertible {
    /// One line: what was found, what was expected.
    package let description: String
}

/// Takes packets out of capture files as they are read: pcap, with times in micro- or nanoseconds, and pcapng.
struct CaptureReader {
    /// The formats; the first bytes of a file say which it is.
    enum Format {
        case pcap(isSwapped: Bool, isNano: Bool)
        case pcapng

        /// Nil when the bytes are none of both.
        init?(_ bytes: [UInt8]) {
            guard bytes.count >= 4 else { return nil }
            switch Array(bytes[..<4]) {
            case [0xD4, 0xC3, 0xB2, 0xA1]: self = .pcap(isSwapped: false, isNano: false)
            case [0xA1, 0xB2, 0xC3, 0xD4]: self = .pcap(isSwapped: true, isNano: false)
            case [0x4D, 0x3C, 0xB2, 0xA1]: self = .pcap(isSwapped: false, isNano: true)
            case [0xA1, 0xB2, 0x3C, 0x4D]: self = .pcap(isSwapped: true, isNano: true)
            case [0x0A, 0x0D, 0x0D, 0x0A]: self = .pcapng
            default: return nil
            }
        }
    }

    /// A network interface on which packets were captured.
    private struct Interface {
        let link: UInt32
        /// The most bytes that were kept of one packet; 0 for no limit.
        var snapLength: UInt32 = 0
        /// pcapng's `if_tsresol`: a tick is 10^-n seconds, or 2^-n when the top bit is set.
        var resolution: UInt8 = 6
        /// pcapng's `if_tsoffset`: seconds to add to every timestamp.
        var offsetSeconds: Int64 = 0

        /// Microseconds since 1970, clamped to what 64 bits hold. The intermediate values need at most 85 bits.
        func timeUs(ticks: UInt64) -> UInt64 {
            let exponent = resolution & 0x7F
            var micros = Int128(ticks) * 1_000_000
            if resolution & 0x80 == 0 {
                for _ in 0..<exponent { micros /= 10 }
            } else {
                micros >>= Int128(exponent)
            }
            return UInt64(clamping: micros + Int128(offsetSeconds) * 1_000_000)
        }
    }

    /// A piece of a capture is at most this long: more is a damaged file.
    private static let blockBytesMax = 32 << 20

    private let format: Format
    private var buffer: [UInt8] = []
    private var start = 0
    private var isBigEndian: Bool
    private var hasHeader = false
    private var interfaces: [Interface] = []

    init(_ format: Format) {
        self.format = format
        isBigEndian = if case .pcap(true, _) = format { true } else { false }
    }

    /// Bytes that are no whole packet yet.
    var leftover: Int { buffer.count - start }

    /// Takes in more of the file.
    mutating func feed(_ bytes: [UInt8]) {
        if start > 0 {
            buffer.removeFirst(start)
            start = 0
        }
        buffer.append(contentsOf: bytes)
    }

    /// The next packet; nil when more of the file is needed. Throws ``CaptureError`` for what is damaged.
    mutating func next() throws(CaptureError) -> CapturedPacket? {
        switch format {
        case .pcap(_, let isNano): try nextOfPcap(isNano: isNano)
        case .pcapng: try nextOfBlocks()
        }
    }

    private func integer(_ offset: Int) -> UInt32 {
        let bytes = buffer[(start + offset)..<(start + offset + 4)]
        let order = isBigEndian ? Array(bytes) : bytes.reversed()
        return order.reduce(0) { $0 << 8 | UInt32($1) }
    }

    private mutating func nextOfPcap(isNano: Bool) throws(CaptureError) -> CapturedPacket? {
        if !hasHeader {
            guard leftover >= 24 else { return nil }
            // The upper bits say whether packets end with a checksum.
            interfaces = [Interface(link: integer(20) & 0x0FFF_FFFF)]
            start += 24
            hasHeader = true
        }
        guard leftover >= 16 else { return nil }
        let count = Int(integer(8))
        guard count <= Self.blockBytesMax else {
            throw CaptureError(description: "the capture is damaged: a packet of \(count) bytes")
        }
        guard leftover >= 16 + count else { return nil }
        let fraction = UInt64(integer(4))
        let timeUs = UInt64(integer(0)) * 1_000_000 + (isNano ? fraction / 1_000 : fraction)
        defer { start += 16 + count }
        return CapturedPacket(
            timeUs: timeUs, link: interfaces[0].link, bytes: buffer[(start + 16)..<(start + 16 + count)])
    }

    private mutating func nextOfBlocks() throws(CaptureError) -> CapturedPacket? {
        while leftover >= 12 {
            let type = integer(0)
            // A section says in which order its bytes stand.
            if type == 0x0A0D_0D0A {
                isBigEndian = buffer[start + 8] == 0x1A
                interfaces = []
            }
            let count = Int(integer(4))
            guard count >= 12, count % 4 == 0, count <= Self.blockBytesMax else {
                throw CaptureError(description: "the capture is damaged: a block of \(count) bytes")
            }
            guard leftover >= count else { return nil }
            defer { start += count }
            switch type {
            case 1 where count >= 20: addInterface(count)
            case 3 where count >= 16: return try simplePacket(count)
            case 6 where count >= 32:
                let number = Int(integer(8))
                let kept = Int(integer(20))
                guard interfaces.indices.contains(number), kept <= count - 32 else {
                    throw CaptureError(
                        description: "the capture is damaged: a packet of interface \(number), which is unknown")
                }
                let ticks = UInt64(integer(12)) << 32 | UInt64(integer(16))
                let timeUs = interfaces[number].timeUs(ticks: ticks)
                return CapturedPacket(
                    timeUs: timeUs, link: interfaces[number].link, bytes: buffer[(start + 28)..<(start + 28 + kept)])
            default: break
            }
        }
        return nil
    }

    /// Reads a Simple Packet Block. It belongs to the first interface, whose snap length tells its data from its padding.
    private func simplePacket(_ count: Int) throws(CaptureError) -> CapturedPacket {
        guard let interface = interfaces.first else {
            throw CaptureError(description: "the capture is damaged: a packet precedes the first interface")
        }
        let limit = interface.snapLength == 0 ? UInt32.max : interface.snapLength
        let kept = min(Int(min(integer(8), limit)), count - 16)
        return CapturedPacket(timeUs: nil, link: interface.link, bytes: buffer[(start + 12)..<(start + 12 + kept)])
    }

    private mutating func addInterface(_ count: Int) {
        var interface = Interface(link: isBigEndian ? integer(8) >> 16 : integer(8) & 0xFFFF, snapLength: integer(12))
        // Options: a number and a length of 16 bits each, then the value, padded to 32 bits.
        var offset = 16
        while offset + 4 <= count - 4 {
            let word = integer(offset)
            let (option, length) =
                isBigEndian ? (word >> 16, Int(word & 0xFFFF)) : (word & 0xFFFF, Int(word >> 16))
            guard option != 0, offset + 4 + length <= count - 4 else { break }
            if option == 9, length == 1 { interface.resolution = buffer[start + offset + 4] }
            if option == 14, length == 8 {
                let (first, second) = (UInt64(integer(offset + 4)), UInt64(integer(offset + 8)))
                interface.offsetSeconds = Int64(bitPattern: isBigEndian ? first << 32 | second : second << 32 | first)
            }
            offset += 4 + (length + 3) / 4 * 4
        }
        interfaces.append(interface)
    }
}
