import HTTPTypes
import StormoClient

/// Who makes a request, and whether that client still may after a wait.
extension Pipeline {
    /// The caller as far as it is known without asking the cluster; nil otherwise.
    func knownCaller(_ headers: RequestHeaders, of route: Route) -> Caller? {
        guard route.role != .open else { return Caller(credential: .none, isTrusted: false) }
        guard let credential = headers.shown.flatMap(authenticator.knownCredential) else { return nil }
        let isTrusted = isTrusted(credential, headers) ?? authenticator.accounts.isKnownEmpty
        return isTrusted.map { Caller(credential: credential, isTrusted: $0) }
    }

    /// The caller of a route that needs a role, asking the cluster where necessary.
    func caller(_ headers: RequestHeaders, _ ticket: StreamTicket.Presented?) async throws -> Caller {
        let credential =
            if let ticket { try await authenticator.credential(of: ticket) } else {
                try await authenticator.credential(of: headers.fields)
            }
        if let isTrusted = isTrusted(credential, headers) {
            return Caller(credential: credential, isTrusted: isTrusted)
        }
        return Caller(credential: credential, isTrusted: try await authenticator.accounts.isEmpty())
    }

    /// Whether a client needs no token; nil if that holds only while the cluster has no users.
    func isTrusted(_ credential: Credential, _ headers: RequestHeaders) -> Bool? {
        guard isOpen, credential == .none, headers.isLocal else { return false }
        if configuration.trustsHost { return true }
        guard headers.isOfOwnUser else { return false }
        return configuration.trustsOwnUser ? true : nil
    }

    /// The identity under which a caller may use a route. Throws 401, 403, or 503 if its account may have been revoked elsewhere.
    /// With `isDeferrable`, the handler deals with that last case; see ``Call/mayBeRevoked``.
    func identity(of caller: Caller, _ headers: RequestHeaders, for route: Route, isDeferrable: Bool = false)
        throws(Problem) -> Identity
    {
        do throws(Problem) {
            let identity = try caller.identity(for: route)
            if let known = caller.known, authenticator.mayBeRevoked(known), !route.showsClusterState, !isDeferrable {
                throw Problem(AccountDirectory.outdated)
            }
            return identity
        } catch {
            guard caller.credential == .none, isOpen, !configuration.trustsHost, !headers.isOfOwnUser else {
                throw error
            }
            var problem = error
            let file = configuration.tokenPath.map { "; an administrator's token is in \($0)" } ?? ""
            problem.detail += ". Only the system user who runs this gateway can do without one\(file)"
            throw problem
        }
    }

    /// Whether the client of a call to an open route could also `GET` another path. False while that is unknown.
    func mayGet(_ path: Substring, beside call: Call) async -> Bool {
        guard let (route, _) = try? route(.get, path), let caller = try? await caller(call.head.headers, nil),
            let identity = try? identity(of: caller, call.head.headers, for: route)
        else { return false }
        guard let grants = identity.grants else { return true }
        let asked = Call(
            head: call.head, parameters: [], query: call.query, identity: identity, record: call.record,
            channel: call.channel)
        return (try? (route.resources ?? .closed).authorizeHead(of: asked, grants)) != nil
    }

    /// Makes a stream end when its client loses the rights with which it began. Every stream checks before it sends; that of a client
    /// with grants also checks while it is silent.
    func authorizing(
        _ stream: @escaping Response.Stream, _ headers: RequestHeaders, _ ticket: StreamTicket.Presented?,
        for route: Route, client: String?, grants: Grants?
    ) -> Response.Stream {
        let secrets = [headers.fields[.authorization], headers.fields[.cookie], ticket?.text]
        let key = StreamAccesses.Key(
            route: route.path, client: client, grants: grants, isTrusted: isTrusted(.none, headers), secrets: secrets)
        return { [self] plain in
            var writer = plain
            writer.access = accesses.add(plain.channel, for: key) { [self] in
                try await authorizeAgain(headers, ticket, for: route, grants: grants)
            }
            defer { accesses.remove(plain.channel, for: key) }
            // A stream whose account cannot be checked ends in good order, as in any other outage.
            do { try await stream(writer) } catch let problem as Problem where problem.status == .serviceUnavailable {}
        }
    }

    /// Throws if the token was revoked or has expired, its user was removed or has lost the role, or the grants are no longer `grants`.
    func authorizeAgain(
        _ headers: RequestHeaders, _ ticket: StreamTicket.Presented?, for route: Route, grants: Grants?
    ) async throws(Problem) {
        guard let caller = try? await caller(headers, ticket) else { return }
        let identity = try identity(of: caller, headers, for: route)
        guard identity.grants == grants else { throw .forbidden("the grants of \(identity.name) have changed") }
    }
}
