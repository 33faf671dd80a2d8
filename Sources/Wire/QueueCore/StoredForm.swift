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

    /// Reads a whole value whose first byte is the version of its form.
    static func read<Value>(
        _ bytes: [UInt8], version: UInt8, of name: String, _ body: (inout ByteReader) throws(WireError) -> Value
    ) throws(WireError) -> Value {
        let result: Result<Value, WireError> = bytes.withUnsafeBytes { bytes in
            do throws(WireError) {
                var reader = ByteReader(bytes)
                let found: UInt8 = try reader.integer("version")
                guard found == version else {
                    throw .invalid(field: "the version of \(name)", found: "\(found)", expected: "\(version)")
                }
                let value = try body(&reader)
                try reader.end(of: name)
                return .success(value)
            } catch { return .failure(error) }
        }
        return try result.get()
    }
}
