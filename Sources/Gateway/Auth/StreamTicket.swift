import Wire
import WireTransport

/// Permission to open one stream in the name of an account, for clients that cannot send a header.
///
/// A ticket holds no rights: the gateway looks the account up at every use. Its text is `KIND.NAME.EXPIRY.SIGNATURE`.
struct StreamTicket: Sendable {
    enum AccountKind: String, Sendable {
        case adminToken = "a"
        case token = "t"
        case user = "u"
        /// The issuing request needed no token, so the ticket works only where none is needed.
        case anonymous = "n"
    }

    /// The path and the parameters that select a stream. Their order and escapes do not count, nor does the position to resume at.
    struct Target: Sendable {
        fileprivate let parts: [String]

        init(path: Substring, query: Query) {
            let names = query.names.filter { $0 != StreamTicket.parameter && $0 != "last_event_id" }
            parts = [String(path)] + names.sorted().flatMap { [$0, query[$0] ?? ""] }
        }
    }

    /// An unverified ticket and the stream that its request asks for.
    struct Presented: Sendable {
        let text: String
        let target: Target

        /// Names the ticket in errors and logs without revealing it.
        var label: String { "ticket \(Hex.fixed(XXH64.hash(Array(text.utf8))))" }

        /// Nil if the query is malformed or has no ticket.
        init?(path: Substring, query: Substring) {
            guard let query = try? Query(query), let text = query[StreamTicket.parameter] else { return nil }
            self.text = text
            target = Target(path: path, query: query)
        }
    }

    static let parameter = "ticket"

    let kind: AccountKind
    let name: String
    /// In milliseconds since 1970.
    let expiresMs: UInt64

    /// - Parameter generation: differs once the account's secret has been replaced. It is signed but not shown.
    func text(for target: Target, generation: String, key: [UInt8]) -> String {
        let claims = "\(kind.rawValue).\(Base64URL.encode(Array(name.utf8))).\(expiresMs)"
        // The lengths keep the parts apart. The same key signs sessions, whose signed text has one dot where this has two.
        let signed = ([claims, generation] + target.parts).flatMap { Array("\($0.utf8.count):\($0)".utf8) }
        return "\(claims).\(Base64URL.encode(Digests.hmacSHA256(signed, key: key)))"
    }
}

extension StreamTicket {
    /// Reads the claims without checking the signature.
    init?(unverified text: String) {
        let parts = text.split(separator: ".", maxSplits: 3)
        guard parts.count == 4, let kind = AccountKind(rawValue: String(parts[0])),
            let name = Base64URL.decode(parts[1]), let expiresMs = UInt64(parts[2])
        else { return nil }
        self.init(kind: kind, name: String(decoding: name, as: UTF8.self), expiresMs: expiresMs)
    }
}
