extension ByteReader {
    /// Reads a whole value whose first byte is the version of its form.
    package static func read<Value>(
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
