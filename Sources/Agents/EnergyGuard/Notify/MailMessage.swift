import EnergyGuardRules
import JSON

/// An e-mail address that is safe in a header and as an argument of `sendmail`.
struct MailAddress: Equatable, Sendable {
    let text: String

    /// Accepts `NAME@DOMAIN` and a local `NAME`. `sendmail` would take other characters for options, files, programs or routes.
    init?(_ text: Substring) {
        func isWord(_ part: Substring, punctuation: String) -> Bool {
            let isPlain: (Character) -> Bool = { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
            return part.first.map(isPlain) == true && part.allSatisfy { isPlain($0) || punctuation.contains($0) }
        }
        let parts = text.split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false)
        guard text.utf8.count <= 254, zip(parts, [".+='-", ".-"]).allSatisfy(isWord) else { return nil }
        self.text = String(text)
    }
}

/// An alert as an e-mail.
struct MailMessage: Equatable, Sendable {
    let recipient: MailAddress
    /// Nil leaves the sender to the mail system, which knows the address that its relay accepts.
    let sender: MailAddress?
    /// The message of RFC 5322, with the local line ends that `sendmail` expects.
    let text: String

    init(_ message: AlertMessage, to recipient: MailAddress, from sender: MailAddress?, nowMs: Int64, zone: CivilZone) {
        self.recipient = recipient
        self.sender = sender
        let headers = [
            sender.map { "From: EnergyGuard <\($0.text)>" },
            "To: \(recipient.text)",
            "Subject: " + EncodedWords.encode(message.title).joined(separator: "\n "),
            "Date: \(LocalTime(ms: nowMs, zone: zone).mailText)",
            // Stops out-of-office replies (RFC 3834).
            "Auto-Submitted: auto-generated",
            "MIME-Version: 1.0",
            "Content-Type: text/plain; charset=UTF-8",
            "Content-Transfer-Encoding: 8bit",
        ]
        text = (headers.compactMap(\.self) + ["", message.title, "", message.body, ""]).joined(separator: "\n")
    }
}

/// Text in headers (RFC 2047).
enum EncodedWords {
    /// These bytes make a word of 64 characters, which fits a line of 76 after `Subject: `.
    private static let wordBytesMax = 39

    /// Returns printable ASCII as it is, and any other text as encoded words, to be joined by white space.
    static func encode(_ text: String) -> [String] {
        if text.utf8.allSatisfy({ (0x20..<0x7F).contains($0) }), !text.contains("=?") { return [text] }
        var words: [[UInt8]] = [[]]
        // A character must not be split between two words.
        for scalar in text.unicodeScalars {
            if words[words.count - 1].count + scalar.utf8.count > wordBytesMax { words.append([]) }
            words[words.count - 1] += scalar.utf8
        }
        return words.map { "=?UTF-8?B?\(Base64.encode($0))?=" }
    }
}
