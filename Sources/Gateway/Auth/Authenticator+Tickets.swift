import HTTPTypes
import WireTransport

extension Authenticator {
    /// Returns a ticket in the name of the request's client. It expires no later than the client's session or token.
    func issueTicket(
        for target: StreamTicket.Target, to call: Call, lifetimeMs: UInt64
    ) async throws -> (text: String, expiresMs: UInt64) {
        let (kind, endMs) = try await issuer(of: call)
        let ticket = StreamTicket(
            kind: kind, name: call.identity.name, expiresMs: min(endMs ?? .max, accounts.nowMs() + lifetimeMs))
        guard let account = try await account(of: ticket) else { throw Problem.forbidden("\(ticket.name) was removed") }
        let key = try await tokens.signingKeys()[0]
        return (ticket.text(for: target, generation: account.generation, key: key), ticket.expiresMs)
    }

    /// The present identity of the account that a ticket was issued to.
    func credential(of presented: StreamTicket.Presented) async throws -> Credential {
        guard let ticket = StreamTicket(unverified: presented.text), accounts.nowMs() < ticket.expiresMs,
            let account = try await account(of: ticket)
        else { return .invalidTicket }
        let isSigned = try await tokens.signingKeys().contains { key in
            let expected = ticket.text(for: presented.target, generation: account.generation, key: key)
            return ConstantTime.areEqual(presented.text, expected)
        }
        return isSigned ? account.credential : .invalidTicket
    }

    private func issuer(of call: Call) async throws -> (StreamTicket.AccountKind, endMs: UInt64?) {
        let headers = call.head.headers.fields
        // The body may have arrived long after admission, and the name may belong to a new account by now.
        guard try await credential(of: headers) == .identity(call.identity),
            let text = headers[.authorization].flatMap(Self.bearer) ?? headers[.cookie].flatMap(Self.cookie)
        else { return (.anonymous, nil) }
        if case .adminToken? = shown(in: headers) { return (.adminToken, nil) }
        if Accounts.isToken(text) {
            let known = try await accounts.all().accounts
            guard let match = known.match(token: text, nowMs: accounts.nowMs()) else { return (.anonymous, nil) }
            let token = known.tokens[match.index]
            return (.token, match.previous.map { token.previous[$0].untilMs } ?? token.expiresMs)
        }
        let session = try await tokens.session(in: text, now: accounts.now)
        return (.user, UInt64(clamping: session?.expires ?? 0) * 1_000)
    }

    private func account(of ticket: StreamTicket) async throws -> (credential: Credential, generation: String)? {
        switch ticket.kind {
        case .anonymous: (Credential.none, "")
        case .adminToken: adminToken.map { (.identity(Self.admin), $0) }
        case .token: try await accounts.token(named: ticket.name).map { (.identity($0.identity), "\($0.createdMs)") }
        case .user: try await accounts.user(ticket.name).map { (.identity($0.identity), "\($0.sinceMs)") }
        }
    }
}
