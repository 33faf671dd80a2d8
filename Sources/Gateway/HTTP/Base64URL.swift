import FoundationEssentials

/// Base 64 with the alphabet for addresses and file names, without padding (RFC 4648, section 5).
enum Base64URL {
    /// The text of bytes.
    static func encode(_ bytes: [UInt8]) -> String {
        Data(bytes).base64EncodedString(options: [.base64URLAlphabet, .omitPaddingCharacter])
    }

    /// The bytes of a text; nil when it is none.
    static func decode(_ text: some StringProtocol) -> [UInt8]? {
        guard text.utf8.allSatisfy(isInAlphabet), text.utf8.count % 4 != 1 else { return nil }
        return Data(unpaddedBase64: String(text).replacing("-", with: "+").replacing("_", with: "/")).map(Array.init)
    }

    private static func isInAlphabet(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, UInt8(ascii: "-"), UInt8(ascii: "_"): true
        default: false
        }
    }
}

extension Data {
    /// Foundation has no option to decode without padding.
    init?(unpaddedBase64 text: some StringProtocol) {
        self.init(base64Encoded: String(text) + String(repeating: "=", count: (4 - text.utf8.count % 4) % 4))
    }
}
