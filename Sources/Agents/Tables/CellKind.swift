import CSV

/// What the text of a cell looks like.
enum CellKind {
    case empty
    case number
    /// A date, a time of day, or both.
    case date
    case text

    init(_ text: String) {
        self = text.isEmpty ? .empty : DateText(text) != nil ? .date : Measurement(text) != nil ? .number : .text
    }
}

/// A number with the unit that may follow it in its cell, as in `1,5 kWh`.
struct Measurement {
    let number: NumberText
    var unit = ""

    init?(_ text: String) {
        if let number = NumberText(text) {
            self.number = number
            return
        }
        // An apostrophe is how a spreadsheet marks a number as text.
        let bytes = text.utf8.drop { $0 == UInt8(ascii: "'") }
        guard let lastDigit = bytes.lastIndex(where: { (0x30...0x39).contains($0) }),
            let number = NumberText(String(decoding: bytes[...lastDigit], as: UTF8.self))
        else { return nil }
        let rest = String(decoding: bytes[lastDigit...].dropFirst(), as: UTF8.self).drop(while: \.isWhitespace)
        guard rest.count <= 5, rest.allSatisfy({ $0.isLetter || $0.isCurrencySymbol || "%°³".contains($0) }) else {
            return nil
        }
        (self.number, unit) = (number, String(rest))
    }
}
