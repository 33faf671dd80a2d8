import HTTPTypes
import JSON
import StormoClient
import Wire

/// Users and tokens, for administrators.
struct AccountRoutes {
    let services: GatewayServices

    var routes: [Route] {
        [
            Route(.get, "/users", .admin, .listUsers, touches: .closed, listUsers),
            Route(.put, "/users/{name}", .admin, .putUser, touches: .closed, putUser),
            Route(.delete, "/users/{name}", .admin, .deleteUser, touches: .closed, deleteUser),
            Route(.get, "/tokens", .admin, .listTokens, touches: .closed, listTokens),
            Route(.put, "/tokens/{name}", .admin, .putToken, touches: .closed, putToken),
            Route(.post, "/tokens/{name}/rotate", .admin, .rotateToken, touches: .closed, rotate),
            Route(.delete, "/tokens/{name}", .admin, .deleteToken, touches: .closed, deleteToken),
        ]
    }

    private var nowMs: UInt64 { services.client.timeOfDayMs }

    // MARK: Users

    private func listUsers(_ call: Call) async throws -> Response {
        let users = try await Accounts.load(from: services.client).users
        return Response.object {
            $0.member("count", users.count)
            $0.objects("items", users) { $1.members(of: $0) }
        }
    }

    private func putUser(_ call: Call) async throws -> Response {
        let (wanted, password) = (try identity(in: call), try call.fields().given("password")?.text)
        let (condition, body) = (try WriteCondition(call), try call.fields())
        let keepsRights = body.given("role") == nil && body.given("grants") == nil
        var hash: PasswordHash?
        if let password {
            do { hash = try await services.passwords.hash(password, of: wanted.name) } catch let error as AccountError {
                throw Self.problem(error, of: "user")
            }
        }
        let outcome = try await change("user") {
            accounts throws(AccountError) -> Result<(GatewayUser, Bool), Problem> in
            let present = accounts.user(wanted.name)
            guard condition.holds(for: present?.version) else {
                return .failure(.preconditionFailed(version: present?.version))
            }
            guard let rights = keepsRights ? present?.identity : wanted else {
                return .failure(.invalidBody([FieldError(field: "role", detail: "a new user needs a role or grants")]))
            }
            guard let password = hash ?? present?.password else { throw .weakPassword("a new user needs one") }
            let user = GatewayUser(
                name: wanted.name, role: rights.role, grants: rights.grants, password: password,
                sinceMs: hash == nil ? present?.sinceMs ?? 0 : present?.nextSinceMs(nowMs: nowMs) ?? nowMs)
            try accounts.put(user)
            return .success((user, present == nil))
        }
        let (user, isNew) = try outcome.get()
        return Response.object(status: isNew ? .created : .ok) { $0.members(of: user) }
    }

    private func deleteUser(_ call: Call) async throws -> Response {
        try await change("user") { accounts throws(AccountError) in try accounts.remove(call.parameter("name")) }
        return Response(status: .noContent)
    }

    // MARK: Tokens

    private func listTokens(_ call: Call) async throws -> Response {
        let tokens = try await Accounts.load(from: services.client).tokens
        let uses = try await TokenUses(from: services.client)
        return Response.object {
            $0.member("count", tokens.count)
            $0.objects("items", tokens) { $1.members(of: $0, uses: uses, nowMs: nowMs) }
        }
    }

    private func putToken(_ call: Call) async throws -> Response {
        let (wanted, body) = (try identity(in: call), try call.fields())
        let lifetimeMs = body.given("lifetime_sec")?.durationMs
        let key = body.given("sqs")?.flag == true ? AccessKey.random() : nil
        let condition = try WriteCondition(call)
        let outcome = try await change("token") {
            accounts throws(AccountError) -> Result<(String?, Accounts.Token?), Problem> in
            let version = accounts.tokens.first { $0.name == wanted.name }?.version
            guard condition.holds(for: version) else { return .failure(.preconditionFailed(version: version)) }
            var text: String?
            if lifetimeMs == nil, key == nil, version != nil {
                try accounts.setRights(ofToken: wanted)
            } else {
                text = try accounts.addToken(
                    wanted.name, role: wanted.role, grants: wanted.grants, nowMs: nowMs, lifetimeMs: lifetimeMs,
                    accessKey: key)
            }
            return .success((text, accounts.tokens.first { $0.name == wanted.name }))
        }
        let (text, token) = try outcome.get()
        return Response.object(status: text == nil ? .ok : .created) {
            if let token { $0.members(of: token, text: text, nowMs: nowMs) }
        }
    }

    private func rotate(_ call: Call) async throws -> Response {
        let overlapMs = try call.fields().given("overlap_sec")?.durationMs ?? Accounts.overlapMsDefault
        let (text, token) = try await change("token") { accounts throws(AccountError) in
            try accounts.rotateToken(call.parameter("name"), overlapMs: overlapMs, nowMs: nowMs)
        }
        return Response.object { $0.members(of: token, text: text, nowMs: nowMs) }
    }

    private func deleteToken(_ call: Call) async throws -> Response {
        try await change("token") { accounts throws(AccountError) in try accounts.removeToken(call.parameter("name")) }
        return Response(status: .noContent)
    }

    // MARK: Both

    /// The account that a request describes. Its grants may name the kinds of this gateway's applications.
    private func identity(in call: Call) throws(Problem) -> Identity {
        let body = try call.fields()
        var kinds = ResourceKind.builtIn
        for kind in services.extensions.flatMap(\.routes).compactMap({ $0.resources?.subject?.kind }) {
            if !kinds.contains(where: { $0.name == kind.name }) { kinds.append(kind) }
        }
        var (grants, errors) = ([Grant](), [FieldError]())
        for (index, text) in (body.given("grants")?.elements ?? []).enumerated() {
            do { grants.append(try Grant(text.text, kinds: kinds)) } catch {
                errors.append(FieldError(field: "grants[\(index)]", detail: error.description))
            }
        }
        guard errors.isEmpty else { throw .invalidBody(errors) }
        let role = body.given("role").flatMap { AccessRole(name: $0.text) }
        return Identity(name: call.parameter("name"), role: role ?? .open, grants: role == nil ? Grants(grants) : nil)
    }

    /// Changes the accounts, unless that would remove their last administrator.
    private func change<Value>(
        _ noun: String, _ change: (inout Accounts) throws(AccountError) -> Value
    ) async throws -> Value {
        do {
            return try await Accounts.changeWithCopies(in: services.client) { accounts throws(AccountError) in
                let hadOne = accounts.hasAdministrator(nowMs: nowMs)
                let value = try change(&accounts)
                guard !hadOne || accounts.hasAdministrator(nowMs: nowMs) else { throw .lastAdministrator }
                return value
            }
        } catch let error as AccountError { throw Self.problem(error, of: noun) }
    }

    private static func problem(_ error: AccountError, of noun: String) -> Problem {
        switch error {
        case .unknown(let name, _): .notFound(noun, "there is no \(noun) '\(name.prefix(64))'")
        case .nameTaken(let name):
            .conflict("\(noun)_exists", "'\(name)' exists, and lifetime_sec and sqs are only for a new token")
        case .badName: .invalidParameter("name", error.description)
        case .weakPassword: .invalidBody([FieldError(field: "password", detail: error.description)])
        case .tooManyGrants, .hasRole, .lacksGrant:
            .invalidBody([FieldError(field: "grants", detail: error.description)])
        case .tooMany, .tooManyOverlaps, .tooLarge: .conflict("accounts_full", error.description)
        case .lastAdministrator: .conflict("last_administrator", error.description)
        case .unreadable: Problem(ClientError.refused(.wrongVersion, error.description))
        }
    }
}

extension JSONWriter {
    private mutating func members(of identity: Identity) {
        member("name", identity.name)
        member("role", identity.roleName)
        if let grants = identity.grants { strings("grants", grants.texts) }
    }

    fileprivate mutating func members(of user: GatewayUser) {
        members(of: user.identity)
        member("version", user.version)
        member("password_since", Timestamp.rfc3339(milliseconds: user.sinceMs))
    }

    /// Writes the secrets only together with a new `text`.
    fileprivate mutating func members(
        of token: Accounts.Token, text: String? = nil, uses: TokenUses? = nil, nowMs: UInt64
    ) {
        members(of: token.identity)
        member("version", token.version)
        member("created", Timestamp.rfc3339(milliseconds: token.createdMs))
        member("expires", token.expiresMs.map { Timestamp.rfc3339(milliseconds: $0) })
        var times = [("last_used", uses?.lastMs(of: token))]
        let previous = token.overlaps(nowMs: nowMs)
        if let untilMs = previous.map(\.untilMs).max() {
            times += [("previous_until", untilMs), ("previous_last_used", uses?.lastMs(of: previous))]
        }
        for case (let name, let ms?) in times { member(name, Timestamp.rfc3339(milliseconds: ms)) }
        if let text {
            member("token", text)
            members(of: token.accessKey)
        } else if let key = token.accessKey {
            member("access_key_id", key.id)
        }
    }
}
