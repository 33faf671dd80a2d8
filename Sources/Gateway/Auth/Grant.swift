import Wire

/// Permission to use the resources of one kind that have a name, or a name with a prefix: `VERB:KIND:NAME[*]`.
/// Names are compared byte by byte, as the cluster compares them.
package struct Grant: Sendable, Hashable, CustomStringConvertible {
    /// The first word of a grant.
    enum Verb: String, Sendable, CaseIterable {
        case read, write, publish, view, manage

        /// The kinds that it applies to; nil for all.
        var kinds: [String]? {
            switch self {
            case .read, .write: nil
            case .publish: [ResourceKind.topic.name]
            case .view, .manage: [ResourceKind.topic.name, ResourceKind.queue.name]
            }
        }
    }

    let verb: Verb
    /// Nil for every kind.
    let kind: String?
    let names: NamePattern

    /// `read:*:*`, which also opens the views of the whole cluster.
    package static let readEverything = Grant(verb: .read, kind: nil, names: .init(bytes: [], isPrefix: true))

    package var description: String { "\(verb.rawValue):\(kind ?? "*"):\(names)" }

    func applies(to access: Access, _ kind: ResourceKind) -> Bool {
        permits(access) && (self.kind ?? kind.name) == kind.name
    }

    private func permits(_ access: Access) -> Bool {
        switch verb {
        case .read: access == .view || access == .read || access == .consume && kind != nil
        case .write: access != .manage || kind == ResourceKind.queue.name
        case .publish: access == .publish
        case .view: access == .view
        case .manage: access == .view || access == .manage
        }
    }
}

extension Grant {
    /// Parses a grant of any kind, including kinds of applications that this program does not have.
    init(_ text: String) throws(GrantError) {
        let parts = text.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3 else {
            throw GrantError(text, "expected VERB:KIND:NAME, as in write:key:billing/*")
        }
        let (word, kind) = (String(decoding: parts[0], as: UTF8.self), String(decoding: parts[1], as: UTF8.self))
        guard let verb = Verb(rawValue: word) else {
            throw GrantError(text, "it must begin with one of \(Verb.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        if let kinds = verb.kinds, !kinds.contains(kind) {
            throw GrantError(text, "the kind after \(word) must be \(kinds.joined(separator: " or "))")
        }
        if kind == "*" {
            guard text == Self.readEverything.description else {
                throw GrantError(text, "the only grant for every kind is \(Self.readEverything)")
            }
            self = .readEverything
            return
        }
        let star = UInt8(ascii: "*")
        let isPrefix = parts[2].last == star
        let name = Array(parts[2].dropLast(isPrefix ? 1 : 0))
        guard isPrefix || !name.isEmpty else { throw GrantError(text, "the name is missing; * stands for every name") }
        guard !name.contains(star) else { throw GrantError(text, "* is allowed only at the end of the name") }
        guard name.count <= WireLimits.keyBytesMax else {
            throw GrantError(text, "the name has \(name.count) bytes, expected at most \(WireLimits.keyBytesMax)")
        }
        self.init(verb: verb, kind: kind, names: .init(bytes: name, isPrefix: isPrefix))
    }

    /// Parses a grant that an administrator typed: its kind must be one of `kinds`, and its name possible for that kind.
    package init(_ text: String, kinds: [ResourceKind]) throws(GrantError) {
        let words = text.split { $0 == "," || $0 == ";" || $0.isWhitespace }
        let starts = Verb.allCases.map { "\($0.rawValue):" }
        guard !words.dropFirst().contains(where: { starts.contains(where: $0.hasPrefix) }) else {
            throw GrantError(text, "it looks like several grants; give each one separately")
        }
        guard text.last?.isWhitespace != true else { throw GrantError(text, "it ends with white space") }
        try self.init(text)
        guard let name = kind else { return }
        guard let kind = kinds.first(where: { $0.name == name }) else {
            throw GrantError(text, "the kind must be one of \(kinds.map(\.name).joined(separator: ", "))")
        }
        guard !names.bytes.isEmpty else { return }
        guard kind.allowsPrefixes || !names.isPrefix else {
            throw GrantError(text, "a \(name) cannot be granted by prefix: name one, or all with *")
        }
        guard kind.isName(String(decoding: names.bytes, as: UTF8.self)) else {
            throw GrantError(text, "the name is not valid: expected \(kind.expected)")
        }
    }
}

/// One name, or all names that begin with a prefix.
package struct NamePattern: Sendable, Hashable, CustomStringConvertible {
    package let bytes: [UInt8]
    /// Whether longer names that begin with `bytes` match too.
    package let isPrefix: Bool

    package var description: String { String(decoding: bytes, as: UTF8.self) + (isPrefix ? "*" : "") }

    func matches(_ name: some Collection<UInt8>) -> Bool {
        isPrefix ? name.starts(with: bytes) : name.elementsEqual(bytes)
    }

    /// Whether it matches every name that `other` matches.
    func covers(_ other: NamePattern) -> Bool { matches(other.bytes) && (isPrefix || !other.isPrefix) }

    /// The longest prefix of all names that the patterns match.
    static func commonPrefix(of patterns: [NamePattern]) -> [UInt8] {
        patterns.reduce(patterns.first?.bytes ?? []) { common, pattern in
            zip(common, pattern.bytes).prefix { $0 == $1 }.map(\.0)
        }
    }
}

/// A text is not a grant.
package struct GrantError: Error, Sendable, Hashable, CustomStringConvertible {
    package let description: String

    init(_ text: String, _ reason: String) { description = "'\(text.prefix(100))' is not a grant: \(reason)" }
}
