/// The words of a header or a label, for comparison with a vocabulary.
package struct Words: Equatable, Sendable {
    /// A list of words, separated by spaces. `verbruik*` matches at the start of a word and `*verbrauch*` anywhere in one, for
    /// languages that inflect and compound. `fed_in` matches two words in a row.
    package struct Vocabulary: Sendable, ExpressibleByStringLiteral {
        fileprivate let patterns: [[UInt8]]

        /// Reads the list.
        package init(stringLiteral list: String) {
            patterns = list.split(whereSeparator: \.isWhitespace).map { entry in
                let body = entry.utf8.filter { $0 != UInt8(ascii: "*") }.map { $0 == UInt8(ascii: "_") ? 0x20 : $0 }
                return (entry.hasPrefix("*") ? [] : [0x20]) + body + (entry.hasSuffix("*") ? [] : [0x20])
            }
        }
    }

    /// The words in the form of ``folded(_:)``.
    package let list: [String]
    /// The words, with a space before and after each.
    private let joined: [UInt8]

    /// Splits at punctuation, between letters and digits, and in camel case. `kWh` and `mA` stay whole.
    package init(_ text: String) {
        var words: [String] = []
        var word: [Character] = []
        func close(keeping kept: Int = 0) {
            if word.count > kept { words.append(Self.folded(String(word.dropLast(kept)))) }
            word = word.suffix(kept)
        }
        for character in text.prefix(300) {
            guard character.isLetter || character.isNumber else {
                close()
                continue
            }
            if let last = word.last {
                if last.isNumber != character.isNumber {
                    close()
                } else if last.isLowercase, character.isUppercase, word.count > 1 {
                    close(keeping: last == "k" && "WV".contains(character) ? 1 : 0)
                }
            }
            word.append(character)
        }
        close()
        list = words
        joined = Array((" " + words.joined(separator: " ") + " ").utf8)
    }

    /// Whether one of the words is in a vocabulary.
    package func has(_ vocabulary: Vocabulary) -> Bool {
        joined.withUnsafeBytes { text in
            vocabulary.patterns.contains { pattern in
                pattern.count <= text.count
                    && (0...text.count - pattern.count).contains { start in
                        text[start] == pattern[0] && text[start..<start + pattern.count].elementsEqual(pattern)
                    }
            }
        }
    }

    /// The text in small letters of ordinary width and without accents.
    package static func folded(_ text: String) -> String {
        let small = text.lowercased()
        guard small.utf8.contains(where: { $0 >= 0x80 }) else { return small }
        return small.map { plainLetters[$0] ?? narrowForms[$0] ?? String($0) }.joined()
    }

    /// East Asian keyboards write ASCII's characters in full width, which Unicode keeps at a fixed distance from them.
    private static let narrowForms: [Character: String] = Dictionary(
        uniqueKeysWithValues: (UInt8(ascii: "!")...UInt8(ascii: "~")).compactMap { byte in
            Unicode.Scalar(UInt32(byte) + 0xFEE0).map { (Character($0), String(Unicode.Scalar(byte))) }
        })

    private static let plainLetters: [Character: String] = Dictionary(
        uniqueKeysWithValues: [
            "a": "àáâãäåąă", "ae": "æ", "c": "çčć", "e": "èéêëěę", "i": "ìíîï", "l": "łľ", "n": "ñń", "o": "òóôõöøő",
            "r": "ř",
            "s": "šś", "t": "țţ", "ss": "ß", "u": "ùúûüů", "y": "ý", "z": "žżź", "2": "²", "3": "³",
        ].flatMap { plain, letters in letters.map { ($0, plain) } })
}
