import HTTPTypes
import StormoClient
import WireTransport

/// Finds out from a request's headers who makes it.
struct Authenticator: Sendable {
    /// The name of the cookie that browsers get.
    static let cookieName = "stormo_session"

    let adminToken: String?
    let accounts: AccountDirectory
    let tokens: TokenService

    /// What the request shows: a bearer token first, else the cookie. A cookie that is not good counts as none, since a
    /// browser sends it without being asked.
    func credential(of headers: HTTPFields) async throws -> Credential {
        if let header = headers.value(of: .authorization) {
            guard let token = Self.bearer(header) else { return .invalid }
            if isAdminToken(token) { return .identity(Self.admin) }
            return try await identity(of: token).map(Credential.identity) ?? .invalid
        }
        guard let cookies = headers.value(of: .cookie), let token = Self.cookie(in: cookies) else { return .none }
        return try await identity(of: token).map(Credential.identity) ?? .none
    }

    /// Whether ``credential(of:)`` goes by the session cookie.
    static func usesCookie(_ headers: HTTPFields) -> Bool {
        headers.value(of: .authorization) == nil && headers.value(of: .cookie).flatMap(cookie) != nil
    }

    /// What headers show, as far as that stays the same for as long as the gateway runs.
    enum Shown: Sendable {
        case nothing
        /// Something else than a bearer token.
        case unreadable
        case adminToken
        /// A token of a program, which may be revoked.
        case token(String)
    }

    /// What a request shows; nil when the cluster has to be asked about it.
    func shown(in headers: HTTPFields) -> Shown? {
        guard let header = headers.value(of: .authorization) else {
            return headers.value(of: .cookie) == nil ? .nothing : nil
        }
        guard let token = Self.bearer(header) else { return .unreadable }
        if isAdminToken(token) { return .adminToken }
        return Accounts.isToken(token) ? .token(token) : nil
    }

    /// What that is worth now; nil when the cluster has to be asked.
    func knownCredential(showing shown: Shown) -> Credential? {
        switch shown {
        case .nothing: .some(.none)
        case .unreadable: .invalid
        case .adminToken: .identity(Self.admin)
        case .token(let token): accounts.knownCredential(ofToken: token)
        }
    }

    static let admin = Identity(name: "admin-token", role: .admin)

    /// Whether the identity is that of a stored account which this gateway cannot check at present.
    func mayBeRevoked(_ identity: Identity) -> Bool {
        accounts.isOutdated && identity != Self.admin && !accounts.isConfigured(identity.name)
    }

    private func isAdminToken(_ token: String) -> Bool { adminToken.map { ConstantTime.areEqual(token, $0) } ?? false }

    /// Who a token of ours was made out to, with the role that this name has now.
    private func identity(of token: String) async throws -> Identity? {
        if Accounts.isToken(token) { return try await accounts.identity(ofToken: token) }
        guard let session = try await tokens.session(in: token, now: accounts.now),
            let user = try await accounts.user(session.name),
            session.isOfPassword(sinceMs: user.sinceMs, nowMs: accounts.nowMs())
        else { return nil }
        if let tag = session.passwordTag {
            guard try await tokens.signingKeys().contains(where: { user.passwordTag(key: $0) == tag }) else {
                return nil
            }
        }
        return user.identity
    }

    /// The token of an `Authorization` header; nil for another scheme.
    static func bearer(_ header: String) -> String? {
        let scheme = "bearer "
        guard header.utf8.count > scheme.utf8.count,
            zip(header.utf8, scheme.utf8).allSatisfy({ $0 == $1 || $0 | 0x20 == $1 })
        else { return nil }
        return header.dropFirst(scheme.utf8.count).trimmingSpaces
    }

    /// The session's token in a `Cookie` header.
    static func cookie(in header: String) -> String? {
        for part in header.split(separator: ";") {
            let halves = part.split(separator: "=", maxSplits: 1)
            if halves.count == 2, halves[0].trimmingSpaces == cookieName { return halves[1].trimmingSpaces }
        }
        return nil
    }

    /// The `Set-Cookie` header for a token; nil ends the session.
    static func setCookie(_ token: String?, lifetimeSeconds: Int, isSecure: Bool) -> String {
        "\(cookieName)=\(token ?? ""); Path=/; Max-Age=\(token == nil ? 0 : lifetimeSeconds); HttpOnly; SameSite=Strict"
            + (isSecure ? "; Secure" : "")
    }
}
