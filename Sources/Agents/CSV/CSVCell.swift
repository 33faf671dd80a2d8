/// Users' text in the cells of exported files, where a spreadsheet must not run it as a formula.
package enum CSVCell {
    /// Quotes the text, and prefixes an apostrophe if it begins like a formula.
    package static func escaped(_ text: String) -> String {
        var cell = beginsLikeFormula(text) ? "\"'" : "\""
        // By scalars, because a quote that carries a combining mark is another character.
        for scalar in text.unicodeScalars { cell += scalar == "\"" ? "\"\"" : String(scalar) }
        return cell + "\""
    }

    /// Removes the apostrophe of ``escaped(_:)`` from a field that has been read.
    package static func unescaped(_ field: String) -> String {
        field.unicodeScalars.first == "'" && beginsLikeFormula(field) ? String(field.unicodeScalars.dropFirst()) : field
    }

    /// Apostrophes are skipped, so that a text which begins with one keeps it on the way back.
    private static func beginsLikeFormula(_ text: String) -> Bool {
        let first = text.unicodeScalars.first { !$0.properties.isWhitespace && $0 != "'" }
        return first.map("=+-@".unicodeScalars.contains) == true
    }
}
