/// The alphabets of SQS.
enum SQSText {
    /// Whether XML 1.0 can carry a text, which SQS demands in both protocols.
    static func isCarried(_ text: String) -> Bool {
        var text = text
        // U+FFFE and U+FFFF begin with the byte 0xEF.
        return text.withUTF8 { $0.allSatisfy { $0 >= 0x20 && $0 != 0xEF } } || text.unicodeScalars.allSatisfy(isCarried)
    }

    static func isCarried(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0x09, 0x0A, 0x0D, 0x20...0xFFFD, 0x10000...: true
        default: false
        }
    }

    /// Nil unless the bytes are a text that SQS can carry.
    static func text(_ bytes: [UInt8]) -> String? {
        String(validating: bytes, as: UTF8.self).flatMap { isCarried($0) ? $0 : nil }
    }

    /// Whether a text has only letters, digits, hyphens and underscores, and at least one.
    static func isWord(_ text: Substring) -> Bool {
        !text.isEmpty
            && text.utf8.allSatisfy {
                switch $0 {
                case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, UInt8(ascii: "-"), UInt8(ascii: "_"): true
                default: false
                }
            }
    }

    /// The same with the letters of all scripts.
    static func isInternationalWord(_ text: Substring) -> Bool {
        isWord(text)
            || !text.isEmpty
                && text.unicodeScalars.allSatisfy { $0.properties.isAlphabetic || isWord(Substring(String($0))) }
    }

    /// The part after the last slash or colon, which is all that counts of a queue's URL or ARN.
    static func lastSegment(of address: String) -> String {
        let bytes = address.utf8.dropLast(address.utf8.last == UInt8(ascii: "/") ? 1 : 0)
        let separator = bytes.lastIndex { $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: ":") }
        return String(Substring(bytes[(separator.map(bytes.index(after:)) ?? bytes.startIndex)...]))
    }
}
