import JSON
import WireTransport

/// What a token of `/login` says: a JSON Web Token (RFC 7519) signed with HMAC SHA-256.
struct SessionToken: Sendable, Hashable {
    /// Who it was made out to.
    let name: String
    /// The role they had then.
    let role: String
    /// When it was made, in seconds since 1970.
    let issued: Int64
    /// When it ends, in seconds since 1970.
    let expires: Int64
    /// Makes the text differ from that of another sign-in in the same second. It is not read back.
    var id: String?
    /// The user's ``GatewayUser/sinceMs`` at the sign-in. Gateways before 0.6.0 neither write nor read it.
    var passwordSinceMs: UInt64?
    /// See ``GatewayUser/passwordTag(key:)``.
    var passwordTag: String?

    /// The time within which every gateway learns of a new password, in seconds.
    private static let propagationSeconds: UInt64 = 5
    /// Names this kind of token among others that the same key might sign one day.
    private static let issuer = "stormo"
    /// A token of ours is far shorter; the rest is not worth a signature.
    private static let textBytesMax = 4_096

    /// Whether the session began with the password that was set at `sinceMs`. A new session may also name a later password, which this
    /// gateway has yet to read.
    func isOfPassword(sinceMs: UInt64, nowMs: UInt64) -> Bool {
        guard let passwordSinceMs else { return UInt64(clamping: issued + 1) * 1_000 > sinceMs }
        let isNew = (Int64(nowMs / 1_000) - issued).magnitude <= Self.propagationSeconds
        return passwordSinceMs == sinceMs || (isNew && passwordSinceMs > sinceMs)
    }

    /// The token as text.
    func signed(with key: [UInt8]) -> String {
        var header = JSONWriter()
        header.object {
            $0.member("alg", "HS256")
            $0.member("typ", "JWT")
        }
        var payload = JSONWriter()
        payload.object {
            $0.member("iss", Self.issuer)
            $0.member("sub", name)
            $0.member("role", role)
            $0.member("iat", issued)
            $0.member("exp", expires)
            if let id { $0.member("jti", id) }
            if let passwordSinceMs { $0.member("password_since_ms", passwordSinceMs) }
            if let passwordTag { $0.member("password_tag", passwordTag) }
        }
        let text = Base64URL.encode(header.bytes) + "." + Base64URL.encode(payload.bytes)
        return text + "." + Base64URL.encode(Digests.hmacSHA256(Array(text.utf8), key: key))
    }
}

extension SessionToken {
    /// Whether a text may be a token: what is none can be refused without the key, which only a cluster that answers gives.
    static func hasForm(_ text: String) -> Bool {
        text.utf8.count <= textBytesMax && text.utf8.count { $0 == UInt8(ascii: ".") } == 2
    }

    /// Reads a token that was signed with `key`; nil for any other text. Whether it has expired is left to the caller.
    ///
    /// The header is not looked at: it cannot choose how the token is checked, and with a good signature it is ours.
    init?(_ text: String, signedWith key: [UInt8]) {
        guard Self.hasForm(text) else { return nil }
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard let signature = Base64URL.decode(parts[2]) else { return nil }
        let signed = Array("\(parts[0]).\(parts[1])".utf8)
        guard ConstantTime.areEqual(signature, Digests.hmacSHA256(signed, key: key)),
            let payload = Base64URL.decode(parts[1]).flatMap({ try? JSONValue(parsing: $0) }),
            payload["iss"] == .string(Self.issuer), case .string(let name)? = payload["sub"],
            case .string(let role)? = payload["role"], case .number(let issued)? = payload["iat"],
            case .number(let expires)? = payload["exp"], let issued = Int64(exactly: issued.double.rounded()),
            let expires = Int64(exactly: expires.double.rounded())
        else { return nil }
        self.init(name: name, role: role, issued: issued, expires: expires)
        if case .number(let ms)? = payload["password_since_ms"] { passwordSinceMs = UInt64(ms.text) }
        if case .string(let tag)? = payload["password_tag"] { passwordTag = tag }
    }
}
