/// A floor of the list.
package struct ListedFloor: Equatable, Sendable {
    /// Floors that one call may ask for by number: they fit a request line of 2 KiB.
    package static let namedMax = 200

    /// Its number.
    package var piano: Int
    /// Its name, and whether it is hidden.
    package var document: FloorDocument

    /// Whether a text is its number, or part of its name whatever the case and the accents.
    package func isCalled(_ text: String) -> Bool {
        let number = text.lowercased().hasPrefix("floor ") ? text.dropFirst("floor ".count) : text[...]
        return Int(number) == piano || document.name.map(Self.folded)?.contains(Self.folded(text)) == true
    }

    private static func folded(_ text: String) -> String {
        String(text.lowercased().map { $0.isASCII ? $0 : baseLetters[$0] ?? $0 })
    }

    /// Latin letters with one combining mark. Characters are equal by canonical equivalence, so precomposed ones are found, too.
    private static let baseLetters: [Character: Character] = {
        let marks = (UInt32(0x300)...0x328).compactMap(Unicode.Scalar.init)
        let pairs = "abcdefghijklmnopqrstuvwxyz".flatMap { letter in marks.map { (Character("\(letter)\($0)"), letter) }
        }
        return Dictionary(pairs) { first, _ in first }
    }()
}
