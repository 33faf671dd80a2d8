import HTTPTypes
import Wire

/// The parameters of a request's query.
package struct Query: Sendable {
    private let pairs: [(name: String, value: String)]

    /// Reads a query without its question mark.
    package init(_ text: Substring) throws(Problem) {
        var pairs: [(name: String, value: String)] = []
        var rest = text.utf8
        while !rest.isEmpty {
            let part = rest.prefix { $0 != UInt8(ascii: "&") }
            rest = rest[part.endIndex...].dropFirst()
            if part.isEmpty { continue }
            let end = part.firstIndex(of: UInt8(ascii: "=")) ?? part.endIndex
            guard let name = PercentCoding.decoded(Substring(part[..<end]), plusIsSpace: true),
                let value = PercentCoding.decoded(Substring(part[end...].dropFirst()), plusIsSpace: true)
            else {
                throw Problem(
                    .badRequest, "malformed_query", "The query is not well formed",
                    "a % must lead two hexadecimal digits, and the text must be UTF-8")
            }
            pairs.append((name, value))
        }
        self.pairs = pairs
    }

    /// Whether there are no parameters, as in most calls.
    var isEmpty: Bool { pairs.isEmpty }

    /// Whether every parameter has one of these names.
    func hasOnly(_ names: [String]) -> Bool { pairs.allSatisfy { names.contains($0.name) } }

    /// A parameter that is given more than once; nil when there is none.
    var repeated: String? {
        pairs.indices.dropFirst().first { at in pairs[..<at].contains { $0.name == pairs[at].name } }.map {
            pairs[$0].name
        }
    }

    /// The names of all parameters, each once.
    var names: [String] { pairs.map(\.name).reduce(into: []) { if !$0.contains($1) { $0.append($1) } } }

    /// A parameter's text; nil when it is missing.
    package subscript(_ name: String) -> String? { pairs.last { $0.name == name }?.value }

    /// A whole number within a range.
    package func integer(_ name: String, in range: ClosedRange<Int>) throws(Problem) -> Int? {
        guard let text = self[name] else { return nil }
        guard let value = Int(text), range.contains(value) else {
            throw .invalidParameter(
                name,
                "expected a whole number from \(range.lowerBound) to \(range.upperBound), found \"\(text.prefix(64))\"")
        }
        return value
    }

    /// `true` or `false` (or `1` and `0`).
    package func flag(_ name: String) throws(Problem) -> Bool? {
        switch self[name] {
        case nil: nil
        case "true", "1", "": true
        case "false", "0": false
        case let text?: throw .invalidParameter(name, "expected true or false, found \"\(text.prefix(64))\"")
        }
    }

    /// One of the words that a type knows.
    package func word<Word: RawRepresentable & CaseIterable>(_ name: String, _ type: Word.Type) throws(Problem) -> Word?
    where Word.RawValue == String {
        guard let text = self[name] else { return nil }
        guard let word = Word(rawValue: text) else {
            let known = Word.allCases.map(\.rawValue).joined(separator: ", ")
            throw .invalidParameter(name, "expected one of \(known), found \"\(text.prefix(64))\"")
        }
        return word
    }

    /// A moment in RFC 3339 or in seconds since 1970 (fractions too), as milliseconds since 1970.
    package func moment(_ name: String) throws(Problem) -> Int64? {
        guard let text = self[name] else { return nil }
        if let milliseconds = Timestamp.milliseconds(rfc3339: text) { return Int64(clamping: milliseconds) }
        // A plus sign in a query is a space; in a time it can only have been the sign of the offset.
        if let milliseconds = Timestamp.milliseconds(rfc3339: text.replacing(" ", with: "+")) {
            return Int64(clamping: milliseconds)
        }
        let seconds = Double(text)
        if let milliseconds = seconds.flatMap(GivenMoment.milliseconds) { return Int64(milliseconds) }
        throw .invalidParameter(
            name,
            seconds.flatMap(GivenMoment.refusal(of:)) ?? GivenMoment.refusal(of: text)
                ?? "expected \(GivenMoment.expected); found \"\(text.prefix(64))\"")
    }
}
