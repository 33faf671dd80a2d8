import HTTPTypes
import Wire

/// The grants of one token or user, which can do nothing else. Every decision about a grant is made by ``covers(_:_:_:)``.
package struct Grants: Sendable, Hashable {
    /// Each grant once, in the order of its text.
    package let all: [Grant]

    /// The most grants of one account. A request checks each of them.
    package static let countMax = 64

    /// Sorts the grants and drops duplicates, so that equal sets compare equal.
    package init(_ grants: [Grant]) {
        all = Set(grants).sorted { $0.description.utf8.lexicographicallyPrecedes($1.description.utf8) }
    }

    /// The text of each grant.
    package var texts: [String] { all.map(\.description) }

    /// All of them in one line.
    package var summary: String { all.isEmpty ? "none" : texts.joined(separator: " ") }

    var readsEverything: Bool { all.contains(.readEverything) }

    /// Differs between different sets of grants.
    var digest: UInt64 { XXH64.hash(texts.flatMap { Array($0.utf8) + [0] }) }

    /// Whether one grant permits the access to every name of the pattern.
    func covers(_ access: Access, _ kind: ResourceKind, _ names: NamePattern) -> Bool {
        all.contains { $0.applies(to: access, kind) && $0.names.covers(names) }
    }

    /// Whether one grant permits reading this resource. A peek reads a queue's messages.
    package func reads(_ kind: ResourceKind, _ name: String) -> Bool {
        let access = kind.name == ResourceKind.queue.name ? Access.view : .read
        return covers(access, kind, NamePattern(bytes: Array(name.utf8), isPrefix: false))
    }

    /// The readable names that begin with `prefix`, as patterns that do not overlap, in byte order.
    func readable(_ kind: ResourceKind, under prefix: [UInt8]) -> [NamePattern] {
        let wanted = NamePattern(bytes: prefix, isPrefix: true)
        if covers(.read, kind, wanted) { return [wanted] }
        let inside = Set(all.filter { $0.applies(to: .read, kind) && wanted.covers($0.names) }.map(\.names))
        return inside.filter { names in !inside.contains { $0 != names && $0.covers(names) } }
            .sorted { $0.bytes.lexicographicallyPrecedes($1.bytes) }
    }
}

// What handlers ask. An identity without grants passes every check here: its role was checked at admission.
extension Identity {
    /// Whether the client may access this resource. A listing filters by it, before it counts items or makes a cursor.
    package func may(_ access: Access, _ kind: ResourceKind, _ name: String) -> Bool {
        may(access, kind, bytes: name.utf8)
    }

    /// The same for a name that need not be UTF-8, such as a stored key.
    package func may(_ access: Access, _ kind: ResourceKind, bytes: some Collection<UInt8>) -> Bool {
        grants?.covers(access, kind, NamePattern(bytes: Array(bytes), isPrefix: false)) ?? true
    }

    /// Throws 403 unless the client may access this resource.
    package func require(_ access: Access, _ kind: ResourceKind, _ name: String) throws(Problem) {
        guard !may(access, kind, name) else { return }
        throw lacks("\(access.word):\(kind.name):\(name.prefix(128))")
    }

    /// Throws 403 unless the client may access every name that begins with `prefix`.
    package func require(_ access: Access, _ kind: ResourceKind, prefix: String) throws(Problem) {
        guard let grants, !grants.covers(access, kind, NamePattern(bytes: Array(prefix.utf8), isPrefix: true)) else {
            return
        }
        throw lacks("\(access.word):\(kind.name):\(prefix.prefix(128))*")
    }

    /// The names under `prefix` that the client may read, as patterns that do not overlap, in byte order.
    package func readable(_ kind: ResourceKind, under prefix: [UInt8] = []) -> [NamePattern] {
        grants?.readable(kind, under: prefix) ?? [NamePattern(bytes: prefix, isPrefix: true)]
    }

    /// The same for the keys of a scan or a watch. Throws 403 if there are none, which an empty response would hide.
    func readableKeys(under prefix: [UInt8]) throws(Problem) -> [NamePattern] {
        let patterns = readable(.key, under: prefix)
        guard patterns.isEmpty else { return patterns }
        throw lacks("read:key:\(NamePattern(bytes: prefix, isPrefix: true))")
    }

    /// The 403 for a missing grant.
    func lacks(_ grant: String) -> Problem {
        .forbidden("the token of \(name) lacks the grant \(grant), which this request needs")
    }
}

extension Problem {
    /// The client is known, and its role or its grants do not permit the request.
    static func forbidden(_ detail: String) -> Problem {
        Problem(.forbidden, "forbidden", "The token does not permit this call", detail)
    }
}
