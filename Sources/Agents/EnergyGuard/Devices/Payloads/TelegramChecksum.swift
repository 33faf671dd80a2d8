/// Verifies DSMR telegrams, whole or line by line.
struct TelegramChecksum: Sendable {
    static let problem = "the telegram's checksum is wrong: check the cable of the P1 port"

    /// The lines of the telegram that is being read.
    private var telegram: String?
    /// A recording that was filtered or anonymised has no valid checksum at all, and is not verified.
    private var hasSeenValid = false

    /// Adds a line of a recording. Returns false if it ends a damaged telegram.
    mutating func add(line bytes: [UInt8]) -> Bool {
        guard telegram != nil || bytes.first == UInt8(ascii: "/") else { return true }
        let line = String(decoding: bytes.filter { $0 != 0x0D && $0 != 0x0A }, as: UTF8.self)
        switch line.first {
        case nil: break
        case "/": telegram = line + "\n\n"
        case "!":
            guard Self.isValid((telegram.take() ?? "") + line) else { return !hasSeenValid }
            hasSeenValid = true
        default:
            telegram?.append(line + "\n")
            if telegram?.utf8.count ?? 0 > MeterMessage.payloadBytesMax { telegram = nil }
        }
        return true
    }

    /// From DSMR 4 on, a telegram ends with the CRC-16/ARC of everything from `/` to `!`. Its lines end with CR LF, which a relay may
    /// have changed. An older telegram has no checksum.
    static func isValid(_ text: String) -> Bool {
        guard let start = text.firstIndex(of: "/"), let end = text.lastIndex(of: "!"), start < end,
            case let digits = text[end...].dropFirst().prefix(4).prefix(while: { !$0.isWhitespace }), !digits.isEmpty
        else { return true }
        let lines = text[start...end].split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        return [String(text[start...end]), lines.joined(separator: "\r\n")].contains { telegram in
            var crc: UInt16 = 0
            for byte in telegram.utf8 {
                crc ^= UInt16(byte)
                for _ in 0..<8 { crc = crc & 1 == 0 ? crc >> 1 : crc >> 1 ^ 0xA001 }
            }
            return crc == UInt16(digits, radix: 16)
        }
    }
}
