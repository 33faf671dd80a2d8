/// The meaning that an operator gives to a property of a file, written as `NAME=MEANING`.
package struct PropertyMapping: Sendable {
    let name: String
    /// A name that the reader knows; nil drops the property.
    let meaning: String?

    /// Returns nil for a meaning that the reader does not know.
    package init?(_ text: String) {
        guard let sign = text.lastIndex(of: "="), sign != text.startIndex else { return nil }
        let word = String(text[sign...].dropFirst())
        guard word == "ignore" || FeatureProperties.isKnown(word) else { return nil }
        name = String(text[..<sign])
        meaning = word == "ignore" ? nil : word
    }

    func matches(_ entry: FeatureProperties.Entry) -> Bool { entry.key.lowercased() == name.lowercased() }
}
