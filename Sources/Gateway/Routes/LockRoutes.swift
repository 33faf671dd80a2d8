import HTTPTypes
import JSON
import StormoClient
import Wire
import WireTransport

/// Locks: leases with fencing tokens. The token releases a lock, so only the request that acquires it is told the token.
struct LockRoutes {
    private let services: GatewayServices
    private let terms: LeaseTerms

    /// The longest wait of one request, in ms. Proxies commonly end a request that is silent for longer.
    static let waitMsMax = 60_000

    init(services: GatewayServices) { (self.services, terms) = (services, LeaseTerms(client: services.client)) }

    var routes: [Route] {
        let (named, changed) = (Resources.query(.read, .lock, "name"), Resources.body(.write, .lock, "name"))
        return [
            Route(.post, "/lock/acquire", .operator, Operation.acquireLock.quick, touches: changed, acquire),
            Route(.post, "/lock/renew", .operator, Operation.renewLock.quick, touches: changed, renew),
            Route(.post, "/lock/release", .operator, Operation.releaseLock.quick, touches: changed, release),
            Route(.get, "/lock", .client, Operation.readLock.quick, touches: named, read),
            Route(.get, "/lock/watch", .client, .watchLock, touches: named, watch),
        ]
    }

    private var client: StormoClient { services.client }

    // MARK: Holding

    private func acquire(_ call: Call) async throws -> Response {
        let body = try call.fields()
        let (name, owner) = (try Self.name(body), body["owner"].text)
        let (ttlMs, waitMs) = (Self.leaseMs(body) ?? LeaseTerms.defaultMs, body.given("wait_ms")?.whole ?? 0)
        if services.audit != nil, name == AuditTrail.lock {
            throw Problem.forbidden("\(name) is the lock under which gateways write the audit topic")
        }
        let sinceMs = body.given("place").map { UInt64($0.whole) } ?? client.timeOfDayMs
        let request = LockRequest(
            context: services.context, call: call, lock: name, owner: owner, ttlMs: ttlMs, waitMs: UInt64(waitMs),
            sinceMs: sinceMs)
        let acquire: @Sendable () async throws -> LockOutcome = {
            try await WritePath(services).perform(request, for: call)
        }
        let wait = LongWait()
        func release(_ outcome: LockOutcome) async {
            if case .acquired(let lock, _) = outcome { await client.abandon(name, token: lock.token) }
        }
        let outcome: LockOutcome
        do {
            outcome =
                waitMs > 0
                ? try await wait.run(for: call, in: services.context, acquire, release: release) : try await acquire()
        } catch is CancellationError { throw wait.hasClientLeft ? Self.abandoned(name) : Problem(.closed) }
        switch outcome {
        case .held(let holder):
            var held = Self.conflict("lock_held", "the lock \(name) is held", holder, place: waitMs > 0 ? sinceMs : nil)
            // The acquisition would have taken over a lease of an earlier attempt.
            held.statedReach = .request
            throw held
        case .acquired(let lock, let waitedMs):
            // The packages make sole attempts, and state the length in every renewal.
            let mayDefer = call.isSoleAttempt && !services.context.isDraining
            if !(mayDefer && terms.recordLater(ttlMs, of: name, token: lock.token)) {
                // The client holds the lock even if this fails, and the response to a renewal states the length that it got.
                try? await terms.record(ttlMs, of: name, token: lock.token, replacing: nil)
            }
            guard !wait.hasClientLeft else {
                await release(outcome)
                throw Self.abandoned(name)
            }
            return Self.granted(lock.token, expiryMs: lock.expiryMs, ttlMs: ttlMs, waitedMs: waitedMs)
        }
    }

    private func renew(_ call: Call) async throws -> Response {
        let body = try call.fields()
        let (name, token) = (try Self.name(body), Self.token(body))
        let term = try await terms.term(of: name, token: token)
        let ttlMs = Self.leaseMs(body) ?? term?.ttlMs ?? LeaseTerms.defaultMs
        let answer = try await client.renew(name, token: token, ttlMs: ttlMs)
        guard answer.applied else { throw Self.lost(answer, name) }
        do { try await terms.record(ttlMs, of: name, token: token, replacing: term) } catch {
            throw Problem(.outcomeUnknown("the lock was renewed, but its lease's length may not be stored: \(error)"))
        }
        return Self.granted(token, expiryMs: answer.expiryMs, ttlMs: ttlMs)
    }

    private func release(_ call: Call) async throws -> Response {
        let body = try call.fields()
        let (name, token) = (try Self.name(body), Self.token(body))
        let answer = try await client.release(name, token: token)
        terms.forget(name, token: token)
        guard answer.applied else { throw Self.lost(answer, name) }
        return Self.granted(token)
    }

    /// Throws 403 for the lock of a ``PartitionQuota``.
    private static func name(_ body: BodyValue) throws(Problem) -> String {
        let name = body["name"].text
        guard name.utf8.starts(with: PartitionQuota.lockPrefix.utf8) else { return name }
        throw .forbidden("\(name) is the lock under which gateways count an account's partitions")
    }

    /// The length of the lease in ms; nil if the request gives none.
    private static func leaseMs(_ body: BodyValue) -> UInt64? {
        (body.given("ttl") ?? body.given("ttl_sec"))?.durationMs
    }

    private static func token(_ body: BodyValue) -> Ballot {
        guard let token = Ballot(body["token"].text) else { preconditionFailure("the schema accepts only tokens") }
        return token
    }

    private static func granted(
        _ token: Ballot, expiryMs: UInt64? = nil, ttlMs: UInt64? = nil, waitedMs: UInt64? = nil
    ) -> Response {
        Response.object {
            $0.member("ok", true)
            $0.member("token", token.description)
            if let expiryMs { $0.member("expires_at", Timestamp.rfc3339(milliseconds: expiryMs)) }
            if let ttlMs { $0.member("ttl_sec", Double(ttlMs) / 1_000) }
            if let waitedMs { $0.member("waited_ms", waitedMs) }
        }
    }

    private static func lost(_ answer: WriteAnswer, _ name: String) -> Problem {
        conflict(
            "lock_lost", "the lock \(name) is no longer held under this token",
            HeldLock(VersionedValue(answer.current)))
    }

    /// Only a client that has closed its sending side and still reads sees this.
    private static func abandoned(_ name: String) -> Problem {
        var problem = conflict(
            "lock_held", "the wait for the lock \(name) ended because the client closed the connection", nil)
        // A retry goes on waiting.
        problem.statedReach = .moment
        return problem
    }

    private static func conflict(_ code: String, _ detail: String, _ holder: HeldLock?, place: UInt64? = nil) -> Problem
    {
        var problem = Problem.conflict(code, detail)
        problem.members = { writer in
            writer.member("ok", false)
            write(holder, to: &writer)
            if let place { writer.member("place", place) }
        }
        return problem
    }

    private static func write(_ holder: HeldLock?, to writer: inout JSONWriter) {
        writer.member("owner", holder?.owner)
        writer.member("expires_at", holder?.expiryMs.map { Timestamp.rfc3339(milliseconds: $0) })
    }

    // MARK: Observing

    private static func name(in query: Query) throws(Problem) -> String {
        guard let name = query["name"], (1...StormoClient.lockNameBytesMax).contains(name.utf8.count) else {
            throw .invalidParameter("name", "expected a lock's name of 1 to \(StormoClient.lockNameBytesMax) bytes")
        }
        return name
    }

    private func read(_ call: Call) async throws -> Response {
        let name = try Self.name(in: call.query)
        let holder = try await client.holder(ofLock: name)
        return Response.object {
            $0.member("name", name)
            $0.member("held", holder != nil)
            Self.write(holder, to: &$0)
        }
    }

    private func watch(_ call: Call) async throws -> Response {
        try await LockStream(context: services.context, name: Self.name(in: call.query)).response(to: call)
    }
}
