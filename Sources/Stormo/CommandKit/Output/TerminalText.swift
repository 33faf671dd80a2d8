/// Makes text safe to show on a terminal, so that a key, a value or a name cannot move the cursor, set the window title or
/// reorder a line.
///
/// `Console` and `LiveLine` apply it to everything that they write to a terminal. Pipes and files receive the original bytes.
package enum TerminalText {
    /// Escapes control characters other than line feed and tab, bidirectional controls, and bytes that are not UTF-8.
    ///
    /// Characters that JSON allows inside a string (DEL, C1 and bidirectional controls) become `\uXXXX`, so a JSON
    /// document stays valid and keeps its meaning. The others become `\r` or `\x1B`.
    static func escaped(_ bytes: [UInt8]) -> [UInt8] {
        if bytes.allSatisfy({ (0x20..<0x7F).contains($0) || $0 == 0x0A || $0 == 0x09 }) { return bytes }
        let text = PrintedBytes.text(bytes) { scalar in
            switch scalar.value {
            case 0x09, 0x0A: nil
            case ..<0x20: PrintedBytes.escaped(scalar.utf8)
            case _ where PrintedBytes.isControl(scalar) || scalar.properties.isBidiControl: jsonEscape(scalar)
            default: nil
            }
        }
        return Array(text.utf8)
    }

    /// Escapes line feeds and tabs as well, for a user's text that is placed inside a line.
    package static func line(_ text: String) -> String {
        String(decoding: escaped(Array(PrintedBytes.line(Array(text.utf8)).utf8)), as: UTF8.self)
    }

    /// Every control character is in the Basic Multilingual Plane, so four digits suffice.
    private static func jsonEscape(_ scalar: Unicode.Scalar) -> String {
        let digits = String(scalar.value, radix: 16, uppercase: true)
        return "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
    }
}
