import HTTPTypes
import JSON
import Logging
import StormoClient
import Synchronization

/// Signing in and out.
struct SessionRoutes {
    let services: GatewayServices

    var routes: [Route] {
        [
            Route(.post, "/login", .open, .signIn, signIn),
            Route(.post, "/logout", .open, .signOut, signOut),
            Route(.get, "/session", .open, .session, present),
        ]
    }

    private func signIn(_ call: Call) async throws -> Response {
        let body = try call.fields()
        let (name, password) = (body["username"].text, body["password"].text)
        guard try await !services.accounts.isEmpty(isCurrent: true) else {
            throw Problem(
                .unauthorized, "no_users", "Nobody can sign in here",
                "there are no users yet: stormo user add NAME --role admin",
                headers: [.wwwAuthenticate: "Bearer realm=\"stormo\""])
        }
        let now = services.monotonicMs()
        let waitMs = services.signIns.withLock { $0.attempt(name: name, address: call.network, nowMs: now) }
        if let waitMs {
            services.metrics.count(.signInsLimited)
            throw Problem(
                .tooManyRequests, "rate_limited", "Too many attempts to sign in", "wait before the next one",
                retryAfterSeconds: Int((waitMs + 999) / 1_000))
        }
        let user = try await services.accounts.user(name, isCurrent: true)
        guard try await services.passwords.check(user, password: password), let user else {
            services.metrics.count(.signInsFailed)
            let claimed = user?.identity ?? Identity(name: name, role: .open)
            call.record.audit(claimed, HTTPResponse.Status.unauthorized.code, at: call.channel, in: services.audit)
            throw Problem(
                .unauthorized, "wrong_credentials", "Name or password is wrong", "check both",
                headers: [.wwwAuthenticate: "Bearer realm=\"stormo\""])
        }
        services.signIns.withLock { $0.succeeded(name: name, address: call.network) }
        let token = try await services.tokens.issue(to: user, now: services.accounts.now)
        services.metrics.count(.signIns)
        let identity = user.identity
        call.record.audit(identity, HTTPResponse.Status.ok.code, at: call.channel, in: services.audit)
        let lifetime = services.configuration.tokenLifetimeSeconds
        return Response.object(headers: [.setCookie: cookie(token)]) {
            $0.member("token", token)
            $0.member("token_type", "Bearer")
            $0.member("expires_in", lifetime)
            $0.member("role", identity.roleName)
        }
    }

    /// Who makes this call: pages ask it after a reload, since scripts cannot read the cookie.
    private func present(_ call: Call) async throws -> Response {
        var identity: Identity?
        if case .identity(let found) = try await services.authenticator.credential(of: call.head.headers.fields) {
            identity = found
        }
        return Response.object {
            $0.member("username", identity?.name)
            $0.member("role", identity?.roleName)
            if let grants = identity?.grants { $0.strings("grants", grants.texts) }
            if services.configuration.isDemo { $0.member("demo", true) }
        }
    }

    private func signOut(_ call: Call) async throws -> Response {
        let shown = [
            call.header(.authorization).flatMap(Authenticator.bearer),
            call.header(.cookie).flatMap(Authenticator.cookie),
        ]
        for case let text? in shown {
            do { try await services.tokens.end(text, now: services.accounts.now) } catch {
                // The browser forgets the session all the same.
                var problem = Problem(error)
                problem.headers[.setCookie] = cookie(nil)
                throw problem
            }
        }
        return Response(status: .noContent, headers: [.setCookie: cookie(nil)])
    }

    private func cookie(_ token: String?) -> String {
        Authenticator.setCookie(
            token, lifetimeSeconds: services.configuration.tokenLifetimeSeconds,
            isSecure: services.configuration.isReachedByTLS)
    }
}
