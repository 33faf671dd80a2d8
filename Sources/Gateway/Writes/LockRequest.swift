import Claims
import StormoClient
import Wire

/// A request for a lock. The lease names the request, so a later attempt takes over the lease of an earlier one.
struct LockRequest: RetriableWrite {
    let context: GatewayContext
    let call: Call
    let lock: String
    let owner: String
    let ttlMs: UInt64
    let waitMs: UInt64
    /// The request's place among the waiters, as a time of day.
    let sinceMs: UInt64

    var needsNamedID: Bool { true }

    func perform(number: UInt64?) async throws -> LockOutcome { try await acquire(as: number, isResumed: false) }

    func resume(_ resumption: Resumption, number: UInt64?) async throws -> LockOutcome {
        try await acquire(as: number, isResumed: true)
    }

    func performFirst(_ id: WriteID, name: UInt64) async throws -> LockOutcome {
        try await context.client.acquire(
            lock, owner: owner, ttlMs: ttlMs, request: name, within: id.window, yieldsToWaiters: waitMs > 0)
    }

    func retry(_ id: WriteID, name: UInt64, _ resumption: Resumption?) async throws -> LockOutcome {
        try await context.client.settleLock(lock, after: id.window)
        return try await acquire(as: name, isResumed: true)
    }

    private func acquire(as request: UInt64?, isResumed: Bool) async throws -> LockOutcome {
        let visit = waitMs > 0 ? context.attendance.begin(call, at: [.lock(lock)], as: owner) : nil
        defer { visit?.end() }
        return try await context.client.acquire(
            lock, owner: owner, ttlMs: ttlMs, waitMs: waitMs, request: request, isResumed: isResumed, sinceMs: sinceMs)
    }
}
