import Wire

/// The ids and sequence numbers of messages.
enum MessageNumbers {
    /// A UUID that depends only on the three numbers.
    static func id(_ first: UInt64, _ second: UInt64, _ third: UInt64) -> String {
        var uuid = withUnsafeBytes(of: (first.littleEndian, second.littleEndian, third.littleEndian)) {
            (XXH64.hash($0, seed: 1).littleEndian, XXH64.hash($0, seed: 2).littleEndian)
        }
        return withUnsafeMutableBytes(of: &uuid) { bytes in
            // Version and variant (RFC 9562).
            (bytes[6], bytes[8]) = (bytes[6] & 0x0F | 0x40, bytes[8] & 0x3F | 0x80)
            return SQSDigest.hex(UnsafeRawBufferPointer(bytes), hyphens: 0b101_0101_0000)
        }
    }

    /// Grows within a group, because each send writes the group's key. A version's node is left out, so that the number fits 128 bits.
    static func sequenceNumber(_ version: Ballot, place: UInt8) -> String {
        String(UInt128(version.time.rawValue) * 16 + UInt128(place))
    }
}
