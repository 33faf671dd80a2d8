/// The TCP content of a packet, from whatever link it was captured on.
struct TCPSegment {
    /// One end of a connection.
    struct End: Hashable {
        let address: [UInt8]
        let port: UInt16

        /// `host:port`, IPv6 addresses in brackets.
        var text: String {
            if address.count == 4 { return address.map { "\($0)" }.joined(separator: ".") + ":\(port)" }
            let groups = stride(from: 0, to: 16, by: 2).map {
                String(UInt16(address[$0]) << 8 | UInt16(address[$0 + 1]), radix: 16)
            }
            // The longest run of zeros is left out (RFC 5952).
            var best = 0..<0
            var run = 0..<0
            for (index, group) in groups.enumerated() {
                run = group == "0" ? (run.isEmpty ? index..<(index + 1) : run.lowerBound..<(index + 1)) : 0..<0
                if run.count > best.count { best = run }
            }
            guard best.count > 1 else { return "[" + groups.joined(separator: ":") + "]:\(port)" }
            return "[" + groups[..<best.lowerBound].joined(separator: ":") + "::"
                + groups[best.upperBound...].joined(separator: ":") + "]:\(port)"
        }
    }

    let source: End
    let destination: End
    let sequence: UInt32
    let isOpening: Bool
    let isClosing: Bool
    let payload: ArraySlice<UInt8>
    /// Bytes of the payload that the capture has left out.
    let missing: Int

    /// The length of a link type's header; nil for a type that cannot be read.
    static func headerBytes(ofLink link: UInt32) -> Int? {
        switch link {
        case 1: 14
        case 0, 108: 4
        case 113: 16
        case 276: 20
        case 12, 14, 101, 228, 229: 0
        default: nil
        }
    }

    /// Nil for anything but TCP over IP.
    init?(_ packet: CapturedPacket) {
        guard let linkBytes = Self.headerBytes(ofLink: packet.link), packet.bytes.count >= linkBytes else { return nil }
        var bytes = packet.bytes.dropFirst(linkBytes)
        if packet.link == 1 {
            var type = Self.short(packet.bytes, 12)
            // VLAN tags stand between.
            while type == 0x8100 || type == 0x88A8, bytes.count >= 4 {
                type = Self.short(bytes, 2)
                bytes = bytes.dropFirst(4)
            }
            guard type == 0x0800 || type == 0x86DD else { return nil }
        }
        guard let first = bytes.first else { return nil }
        let (addressCount, total): (Int, Int)
        if first >> 4 == 4 {
            let headerCount = Int(first & 15) * 4
            guard bytes.count >= 20, headerCount >= 20, bytes.count >= headerCount, Self.byte(bytes, 9) == 6,
                Self.short(bytes, 6) & 0x1FFF == 0
            else { return nil }
            (addressCount, total) = (4, Int(Self.short(bytes, 2)) - headerCount)
            source = End(address: Self.slice(bytes, 12, 4), port: Self.port(bytes, headerCount))
            destination = End(address: Self.slice(bytes, 16, 4), port: Self.port(bytes, headerCount + 2))
            bytes = bytes.dropFirst(headerCount)
        } else {
            guard first >> 4 == 6, bytes.count >= 40, Self.byte(bytes, 6) == 6 else { return nil }
            (addressCount, total) = (16, Int(Self.short(bytes, 4)))
            source = End(address: Self.slice(bytes, 8, 16), port: Self.port(bytes, 40))
            destination = End(address: Self.slice(bytes, 24, 16), port: Self.port(bytes, 42))
            bytes = bytes.dropFirst(40)
        }
        guard addressCount > 0, bytes.count >= 20 else { return nil }
        sequence = UInt32(Self.short(bytes, 4)) << 16 | UInt32(Self.short(bytes, 6))
        let headerCount = Int(Self.byte(bytes, 12) >> 4) * 4
        let flags = Self.byte(bytes, 13)
        isOpening = flags & 2 != 0
        isClosing = flags & 5 != 0
        guard headerCount >= 20, bytes.count >= headerCount else { return nil }
        // A segment that the network card has put together may be longer than the field holds: it says 0.
        let wanted = total > 0 ? total - headerCount : bytes.count - headerCount
        payload = bytes.dropFirst(headerCount).prefix(max(0, wanted))
        missing = max(0, wanted - payload.count)
    }

    private static func byte(_ bytes: ArraySlice<UInt8>, _ offset: Int) -> UInt8 { bytes[bytes.startIndex + offset] }

    private static func short(_ bytes: ArraySlice<UInt8>, _ offset: Int) -> UInt16 {
        UInt16(byte(bytes, offset)) << 8 | UInt16(byte(bytes, offset + 1))
    }

    private static func port(_ bytes: ArraySlice<UInt8>, _ offset: Int) -> UInt16 {
        bytes.count >= offset + 2 ? short(bytes, offset) : 0
    }

    private static func slice(_ bytes: ArraySlice<UInt8>, _ offset: Int, _ count: Int) -> [UInt8] {
        Array(bytes[(bytes.startIndex + offset)..<(bytes.startIndex + offset + count)])
    }
}
