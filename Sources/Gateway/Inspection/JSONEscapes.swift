import Glibc

/// Decodes JSON's escapes in any bytes. Unlike the parser it accepts fragments, and leaves an invalid escape as it is.
enum JSONEscapes {
    private static let backslash = UInt8(ascii: "\\")
    private static let simple = Dictionary(uniqueKeysWithValues: zip("\"\\/bfnrt".utf8, "\"\\/\u{8}\u{C}\n\r\t".utf8))
    /// The length of `\u0000`.
    private static let unitBytes = 6

    /// Returns nil if there is no backslash.
    static func decoded(_ bytes: [UInt8]) -> [UInt8]? {
        guard memchr(bytes, Int32(backslash), bytes.count) != nil else { return nil }
        var result: [UInt8] = []
        result.reserveCapacity(bytes.count)
        var rest = bytes[...]
        while let start = rest.firstIndex(of: backslash) {
            result += rest[..<start]
            rest = rest[start...]
            if let scalar = leadingScalar(of: rest) {
                result += String(scalar).utf8
                rest = rest.dropFirst(unitBytes * scalar.utf16.count)
            } else if let letter = rest.dropFirst().first, let byte = simple[letter] {
                result.append(byte)
                rest = rest.dropFirst(2)
            } else {
                result.append(backslash)
                rest = rest.dropFirst()
            }
        }
        result += rest
        return result
    }

    private static func leadingScalar(of bytes: ArraySlice<UInt8>) -> Unicode.Scalar? {
        guard let first = leadingUnit(of: bytes) else { return nil }
        guard UTF16.isLeadSurrogate(first), let second = leadingUnit(of: bytes.dropFirst(unitBytes)),
            UTF16.isTrailSurrogate(second)
        else { return Unicode.Scalar(first) }
        return String(decoding: [first, second], as: UTF16.self).unicodeScalars.first
    }

    private static func leadingUnit(of bytes: ArraySlice<UInt8>) -> UInt16? {
        guard bytes.count >= unitBytes, bytes.starts(with: "\\u".utf8) else { return nil }
        return UInt16(String(decoding: bytes.prefix(unitBytes).dropFirst(2), as: UTF8.self), radix: 16)
    }
}
