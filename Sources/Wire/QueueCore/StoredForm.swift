import Wire

extension ByteWriter {
    /// Appends a number in groups of seven bits, lowest first (LEB128).
    mutating func varint(_ value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            integer(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        integer(UInt8(rest))
    }
}

extension ByteReader {
    /// Reads a number of at most 56 bits, so that sums of offsets, counts and times cannot overflow.
    mutating func varint(_ field: StaticString) throws(WireError) -> UInt64 {
        var value: UInt64 = 0
        for group in 0..<8 {
            let byte: UInt8 = try integer(field)
            value |= UInt64(byte & 0x7F) << (7 * group)
            if byte < 0x80 { return value }
        }
        throw .invalid(field: "\(field)", found: "a number of more than 56 bits", expected: "a smaller one")
    }
}
