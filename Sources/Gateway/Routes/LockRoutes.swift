import HTTPTypes
import JSON
import StormoClient
import Wire

/// Locks of the table *Keys*: leases with fencing tokens.
struct LockRoutes {
    let services: GatewayServices

    /// How long a lock is held when the request does not say, in ms.
    private static let ttlMsDefault: UInt64 = 30_000
    /// A lock's key is a key, with a prefix.
    static let nameBytesMax = WireLimits.keyBytesMax - StormoClient.lockKey("").bytes.count

    var routes: [Route] {
        [
            Route(.post, "/lock/acquire", .operator, Operation.acquireLock.quick, acquire),
            Route(.post, "/lock/renew", .operator, Operation.renewLock.quick, renew),
            Route(.post, "/lock/release", .operator, Operation.releaseLock.quick, release),
        ]
    }

    private func acquire(_ call: Call) async throws -> Response {
        var fields = try FieldReader(call)
        let name = fields.text("name", bytesMax: Self.nameBytesMax)
        let owner = fields.text("owner", bytesMax: WireLimits.nameBytesMax)
        let ttlMs = Self.timeToLive(&fields)
        try fields.check()
        guard let name, let owner, let ttlMs else { preconditionFailure("fields without errors are all there") }
        let holder = LockHolder(owner: owner, request: call.idempotencyNumber)
        let answer = try await services.client.acquire(name, owner: holder.text, ttlMs: ttlMs)
        guard answer.applied, let token = answer.version else {
            let current = VersionedValue(answer.current)
            let lease = current.flatMap { try? Lease($0.value) }
            // The first attempt of this very request has taken it, and could not say so.
            if let lease, holder.text != owner, lease.owner == holder.text {
                return Self.ok(lease.token, expiryMs: current?.expiryMs)
            }
            throw Self.held(answer, "lock_held", "the lock \(name) is held")
        }
        return Self.ok(token, expiryMs: answer.expiryMs)
    }

    private func renew(_ call: Call) async throws -> Response {
        var fields = try FieldReader(call)
        let name = fields.text("name", bytesMax: Self.nameBytesMax)
        let text = fields.text("token")
        let ttlMs = Self.timeToLive(&fields)
        try fields.check()
        guard let name, let text, let ttlMs else { preconditionFailure("fields without errors are all there") }
        let token = try Self.token(text)
        let answer = try await services.client.renew(name, token: token, ttlMs: ttlMs)
        guard answer.applied else { throw Self.lost(answer, name) }
        return Self.ok(token, expiryMs: answer.expiryMs)
    }

    private func release(_ call: Call) async throws -> Response {
        var fields = try FieldReader(call)
        let name = fields.text("name", bytesMax: Self.nameBytesMax)
        let text = fields.text("token")
        try fields.check()
        guard let name, let text else { preconditionFailure("fields without errors are all there") }
        let token = try Self.token(text)
        let answer = try await services.client.release(name, token: token)
        guard answer.applied else { throw Self.lost(answer, name) }
        return Self.ok(token, expiryMs: nil)
    }

    /// How long the lock is to be held, in ms.
    private static func timeToLive(_ fields: inout FieldReader) -> UInt64? {
        guard let name = fields.timeToLiveName else { return ttlMsDefault }
        return fields.seconds(name, msRange: WireLimits.leaseMsRange)
    }

    /// A token; text that is none never held a lock.
    private static func token(_ text: String) throws(Problem) -> Ballot {
        guard let token = Ballot(text) else {
            throw .invalidBody([FieldError(field: "token", detail: "expected the token of /lock/acquire")])
        }
        return token
    }

    private static func ok(_ token: Ballot, expiryMs: UInt64?) -> Response {
        Response.object {
            $0.member("ok", true)
            $0.member("token", token.description)
            if let expiry = expiryMs { $0.member("expires_at", Timestamp.rfc3339(milliseconds: expiry)) }
        }
    }

    private static func lost(_ answer: WriteAnswer, _ name: String) -> Problem {
        held(answer, "lock_lost", "the lock \(name) is no longer held under this token")
    }

    /// 409 with who holds the lock, when anybody does.
    private static func held(_ answer: WriteAnswer, _ code: String, _ detail: String) -> Problem {
        let current = VersionedValue(answer.current)
        let lease = current.flatMap { try? Lease($0.value) }
        var problem = Problem.conflict(code, detail)
        problem.members = { writer in
            writer.member("ok", false)
            writer.member("owner", lease.map { LockHolder($0.owner).owner })
            writer.member("expires_at", current?.expiryMs.map { Timestamp.rfc3339(milliseconds: $0) })
        }
        return problem
    }
}
