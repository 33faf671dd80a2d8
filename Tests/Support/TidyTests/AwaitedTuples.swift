extension TidyRules {
    private struct Bracket {
        let isTuple: Bool
        let isBlock: Bool
        var hasComma = false
    }

    /// Words after which a parenthesis opens a value of its own, and no arguments.
    private static let wordsBeforeValues: Set<String> = [
        "return", "in", "else", "case", "await", "try", "throw", "where", "switch", "if", "guard", "while",
    ]

    /// Tuples with an awaited call behind their first element, such as `(index, try await f())`. Optimised, Swift 6.3
    /// loses the elements before the call when a task returns such a tuple: `LostElementTests` shows it.
    static func awaitedTuples(_ file: SourceTree.File) -> [Finding] {
        guard file.code.contains(where: { $0.contains("await") }) else { return [] }
        var findings: [Finding] = []
        var open: [Bracket] = []
        // Whether the last token ends a value or a name, so that `(` after it begins arguments.
        var isAfterValue = false
        for (index, line) in file.code.enumerated() {
            for token in tokens(line) {
                switch token {
                case "(", "[", "{":
                    open.append(Bracket(isTuple: token == "(" && !isAfterValue, isBlock: token == "{"))
                case ")", "]", "}": _ = open.popLast()
                case ",": if !open.isEmpty { open[open.count - 1].hasComma = true }
                case "await":
                    guard open.reversed().prefix(while: { !$0.isBlock }).contains(where: { $0.isTuple && $0.hasComma })
                    else { break }
                    findings.append(
                        "\(file.path):\(index + 1): await the call first, then make the tuple of its result: "
                            + "the optimiser loses the elements before the call")
                default: break
                }
                let isWord = token.utf8.first.map(isWordByte) ?? false
                isAfterValue = isWord ? !wordsBeforeValues.contains(token) : ")]}>?!\"`".contains(token)
            }
        }
        return findings
    }

    /// A line's words, and all else byte by byte without spaces.
    static func tokens(_ line: String) -> [String] {
        var tokens: [String] = []
        var word: [UInt8] = []
        for byte in line.utf8 {
            if isWordByte(byte) {
                word.append(byte)
                continue
            }
            if !word.isEmpty { tokens.append(String(decoding: word, as: UTF8.self)) }
            word.removeAll(keepingCapacity: true)
            if byte != UInt8(ascii: " ") { tokens.append(String(UnicodeScalar(byte))) }
        }
        if !word.isEmpty { tokens.append(String(decoding: word, as: UTF8.self)) }
        return tokens
    }

    private static func isWordByte(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "_"), 0x80...:
            true
        default: false
        }
    }
}
