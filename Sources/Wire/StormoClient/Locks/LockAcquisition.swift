package import Wire
import WireTransport

/// The result of waiting for a lock.
public enum LockOutcome: Hashable, Sendable {
    /// The caller holds the lock. Its lease began no earlier than `waitedMs` milliseconds after the call did.
    case acquired(HeldLock, waitedMs: UInt64)
    /// The wait ended first. The holder is nil if the lock was just passing to another waiter.
    case held(by: HeldLock?)
}

extension StormoClient {
    /// Acquires a lock, waiting up to `waitMs` milliseconds for it to become free. The waiters of one client are served in order of
    /// arrival; those of different clients, and callers that do not wait, compete.
    ///
    /// While the cluster is unavailable the wait goes on, and the last error is thrown at its end. A cancelled task gets
    /// `CancellationError` and does not hold the lock.
    public func acquire(_ name: String, owner: String, ttlMs: UInt64, waitMs: UInt64) async throws -> LockOutcome {
        try await acquire(name, owner: owner, ttlMs: ttlMs, waitMs: waitMs, request: nil, isResumed: false)
    }

    /// The same for a request that several processes may attempt.
    /// - Parameters:
    ///   - request: the number that all attempts share. Each of them takes over a lock that another has acquired.
    ///   - isResumed: whether an earlier attempt may hold the lock already.
    ///   - sinceMs: when the wait began, in milliseconds since 1970, which orders the waiters. The default is after all others.
    package func acquire(
        _ name: String, owner: String, ttlMs: UInt64, waitMs: UInt64, request: UInt64?, isResumed: Bool,
        sinceMs: UInt64 = .max
    ) async throws -> LockOutcome {
        let acquisition = LockAcquisition(
            client: self, name: name, owner: owner, ttlMs: ttlMs, waitMs: waitMs, request: request)
        return try await acquisition.run(isResumed: isResumed, sinceMs: sinceMs)
    }

    /// The first attempt of a request with a write id: one write within the window, and no wait.
    ///
    /// Throws `refused(.boundPassed)` without a write if the request has to queue, or a retry could not recognise its lease.
    /// - Parameter yieldsToWaiters: whether the request would wait, and so must not overtake this client's waiters.
    package func acquire(
        _ name: String, owner: String, ttlMs: UInt64, request: UInt64, within window: WriteWindow, yieldsToWaiters: Bool
    ) async throws -> LockOutcome {
        guard LockHolder(owner: owner, request: request).text != owner, !yieldsToWaiters || waiters(forLock: name) == 0
        else { throw ClientError.refused(.boundPassed, "the lock was not tried: ask with an Idempotency-Key") }
        var acquisition = LockAcquisition(
            client: self, name: name, owner: owner, ttlMs: ttlMs, waitMs: 0, request: request)
        acquisition.window = window
        return try await acquisition.run(isResumed: false, sinceMs: .max)
    }

    /// Returns when such a first attempt has either acquired the lock, or never will.
    package func settleLock(_ name: String, after window: WriteWindow) async throws(ClientError) {
        try await settle(Self.lockKey(name), after: window)
    }

    /// Releases a lock whose token nobody will use, unless another attempt at the same request has taken it over. A takeover renews
    /// the lease, which changes the key's version. If this fails, the lease ends by itself.
    package func abandon(_ name: String, token: Ballot) async {
        let key = Self.lockKey(name)
        // After a handover the token follows from the cell's base, until a renewal changes that.
        guard let cell = try? await delete(key, if: .version(token)).current,
            HeldLock(VersionedValue(cell))?.token == token,
            cell.base.map({ LockHandover(replacing: $0).token }) == token
        else { return }
        _ = try? await delete(key, if: .version(cell.version))
    }

    /// Releases a lock, by passing it to a waiter of this client if possible.
    func passOrFree(_ key: Key, token: Ballot) async throws(ClientError) -> WriteAnswer {
        switch await lockQueues.offer(key, token: token) {
        case .success(let answer)? where answer.applied:
            return WriteAnswer(applied: true, version: answer.version, expiryMs: nil, current: nil)
        case .failure(let doubt)? where doubt.isOutcomeUnknown:
            // A refusal would not tell whether the handover or an expiry has ended the lease.
            let answer = try? await write(key, .release(token: token), consistency: .serial)
            guard let answer, answer.applied else { throw doubt }
            return answer
        default: return try await write(key, .release(token: token), consistency: .serial)
        }
    }

    /// The number of this client's tasks that wait for a lock.
    package func waiters(forLock name: String) -> Int { lockQueues.count(Self.lockKey(name)) }
}

/// One call's wait for a lock.
private struct LockAcquisition: Sendable {
    /// Pauses between reads of a held lock, in ms. The reads notice a short holding sooner than a new watch does, and replace a watch
    /// that the node refuses.
    private static let readPauseMs: ClosedRange<UInt64> = 4...2_000
    /// The same while this client holds the lock. Its release needs no read, unless it goes through another client.
    private static let handoverReadPauseMs: ClosedRange<UInt64> = 16...2_000
    /// How long a lock is held before its waiter opens a watch, in ms. A node keeps a limited number of watches, each for a minute.
    private static let watchDelayMs: UInt64 = 100
    /// Behind a holder that takes longer than this, in ms, one more write before the handover hardly counts.
    private static let turnMsMax: UInt64 = 1_500
    /// Waits are cut to this, in ms (a century), so that adding them to a clock cannot overflow.
    private static let waitMsMax: UInt64 = 36_500 * 86_400_000

    private let client: StormoClient
    private let name: String
    private let holder: LockHolder
    private let ttlMs: UInt64
    private let waitMs: UInt64
    /// Whether other processes may acquire the lock under the same holder text.
    private let isShared: Bool
    private let startMs = SystemClock.monotonicMs
    /// Confines the write of a first attempt with a write id.
    var window: WriteWindow?

    init(client: StormoClient, name: String, owner: String, ttlMs: UInt64, waitMs: UInt64, request: UInt64?) {
        self.client = client
        self.name = name
        self.ttlMs = ttlMs
        self.waitMs = min(waitMs, Self.waitMsMax)
        isShared = request != nil
        // A waiter retries after a lost response, so it must be able to recognize its own lease.
        holder = LockHolder(owner: owner, request: request ?? (waitMs > 0 ? .random(in: 1 ... .max) : nil))
    }

    private var key: Key { StormoClient.lockKey(name) }
    private var elapsedMs: UInt64 { SystemClock.monotonicMs - startMs }
    private var remainingMs: UInt64 { waitMs - min(waitMs, elapsedMs) }

    func run(isResumed: Bool, sinceMs: UInt64) async throws -> LockOutcome {
        guard waitMs > 0 else {
            let outcome = try await attempt()
            if case .held = outcome { try Task.checkCancellation() }
            return outcome
        }
        // The queue may be waiting for the very lease that the earlier attempt acquired.
        if isResumed, let outcome = try await takeOver(client.get(key)) { return outcome }
        let place = client.lockQueues.join(key, sinceMs: sinceMs)
        defer { client.lockQueues.leave(place) }
        return try await attemptUntilDeadline(from: place)
    }

    private func attemptUntilDeadline(from place: LockQueues.Place) async throws -> LockOutcome {
        var backoff = Backoff(pauseMs: ClientLimits.roundPauseMs)
        // Set while an attempt with a lost response may have acquired the lock.
        var doubt: ClientError?
        var hasWaited = false
        repeat {
            // A waiter that may hold the lock already must find out, even if an older one has returned to the queue.
            if doubt == nil, try await !waitForTurn(of: place) {
                return .held(by: try await client.holder(ofLock: name))
            }
            // A refused attempt would cost a write, and delay the handover.
            if doubt == nil, !exchange(&hasWaited, with: true),
                client.lockQueues.withTurn(at: key, { $0.isHeld }) == true
            {
                await waitUntilFree(at: place, readPauseMs: Self.handoverReadPauseMs)
                continue
            }
            do throws(ClientError) {
                let outcome = try await attemptInTurn()
                doubt = nil
                if case .acquired = outcome { return outcome }
                if remainingMs > 0 { await waitUntilFree(at: place, readPauseMs: Self.readPauseMs) }
                if remainingMs == 0, !Task.isCancelled { return await lastOutcome(after: outcome) }
            } catch {
                if error.isOutcomeUnknown { doubt = error }
                guard mayRetry(after: error), remainingMs > 0 else { throw doubt ?? error }
                try? await Task.sleep(for: .milliseconds(min(remainingMs, backoff.nextMs())))
            }
        } while !Task.isCancelled
        // A shared lease may be the work of another attempt, whose client relies on it.
        if let doubt, isShared { throw doubt }
        if doubt != nil, let token = ownToken(in: try? await client.get(key, consistency: .serial)) {
            _ = try? await client.release(name, token: token)
        }
        throw CancellationError()
    }

    private func mayRetry(after error: ClientError) -> Bool {
        switch error {
        case .noQuorum, .unreachable, .overloaded: true
        case .outcomeUnknown: holder.text != holder.owner
        case .refused, .closed: false
        }
    }

    /// The holder may have changed since the last attempt.
    private func lastOutcome(after outcome: LockOutcome) async -> LockOutcome {
        (try? await client.holder(ofLock: name)).map { .held(by: $0) } ?? outcome
    }

    /// Takes the lock from its holder if that offers it. Otherwise this client's turn is over, and others get their chance first.
    private func attemptInTurn() async throws(ClientError) -> LockOutcome {
        // A renewal at the next waiter's turn would delay its handover, and a long queue could then stay long for that reason.
        client.lockQueues.permitOfSecond(at: key)?.renew(ifEndingBefore: client.router.nowMs + Self.turnMsMax)
        if let offer = client.lockQueues.takeOffer(of: key) { return try await attempt(offer) }
        if let pauseMs = client.lockQueues.withTurn(at: key, { $0.end() }), pauseMs > 0 {
            try? await Task.sleep(for: .milliseconds(min(pauseMs, remainingMs)))
        }
        return try await attempt()
    }

    private func write(_ offer: LockQueues.Offer?) async throws(ClientError) -> WriteAnswer {
        if let window {
            return try await withUnsafeContinuation { next in
                client.write(
                    key, .acquire(owner: holder.text, ttlMs: ttlMs), consistency: .serial, trace: Tracing.current,
                    within: window
                ) { next.resume(returning: $0) }
            }.get()
        }
        guard let offer else { return try await client.acquire(name, owner: holder.text, ttlMs: ttlMs) }
        do throws(ClientError) {
            // Nodes see only a put, and would not check the limits of a lease.
            let acquisition = RegisterChange.acquire(owner: holder.text, ttlMs: ttlMs)
            try RequestCheck.check(.writeRequest(WriteRequest(key: key, consistency: .serial, change: acquisition)))
            let answer = try await client.write(
                key, offer.handover.change(to: holder.text, ttlMs: ttlMs), consistency: .serial)
            offer.releaser.resume(returning: .success(answer))
            return answer
        } catch {
            offer.releaser.resume(returning: .failure(error))
            throw error
        }
    }

    private func attempt(_ offer: LockQueues.Offer? = nil) async throws(ClientError) -> LockOutcome {
        let waitedMs = elapsedMs
        let answer = try await write(offer)
        guard answer.applied, let version = answer.version else {
            let current = VersionedValue(answer.current)
            return try await takeOver(current) ?? .held(by: HeldLock(current))
        }
        let token = offer?.handover.token ?? version
        guard !Task.isCancelled else {
            await client.abandon(name, token: token)
            return .held(by: nil)
        }
        client.lockQueues.withTurn(at: key) {
            $0.acquire(
                token: token, version: version, isHandover: offer != nil, writeMs: elapsedMs - waitedMs,
                nowMs: SystemClock.monotonicMs)
        }
        return .acquired(HeldLock(owner: holder.owner, token: token, expiryMs: answer.expiryMs), waitedMs: waitedMs)
    }

    /// Renews a lease that an earlier attempt acquired; nil if the lock is not held under one.
    private func takeOver(_ current: VersionedValue?) async throws(ClientError) -> LockOutcome? {
        guard let token = ownToken(in: current) else { return nil }
        let waitedMs = elapsedMs
        let answer: WriteAnswer
        do { answer = try await client.renew(name, token: token, ttlMs: ttlMs) } catch {
            throw .outcomeUnknown("an earlier attempt acquired the lock \(name), which could not be renewed: \(error)")
        }
        guard answer.applied else { return .held(by: HeldLock(VersionedValue(answer.current))) }
        return .acquired(HeldLock(owner: holder.owner, token: token, expiryMs: answer.expiryMs), waitedMs: waitedMs)
    }

    private func ownToken(in stored: VersionedValue?) -> Ballot? {
        guard holder.text != holder.owner, let lease = stored.flatMap({ try? Lease($0.value) }),
            lease.owner == holder.text
        else { return nil }
        return lease.token
    }

    // MARK: Waiting

    /// Returns false if the deadline comes first.
    private func waitForTurn(of place: LockQueues.Place) async throws -> Bool {
        let queues = client.lockQueues
        while !queues.isFirst(place), remainingMs > 0, !Task.isCancelled {
            await waitForAny([{ await queues.waitForTurn(of: place) }])
        }
        try Task.checkCancellation()
        return queues.isFirst(place)
    }

    /// Returns when an attempt is worthwhile, at the deadline, or when the task is cancelled.
    private func waitUntilFree(at place: LockQueues.Place, readPauseMs: ClosedRange<UInt64>) async {
        await waitForAny([
            { await client.lockQueues.waitForOffer(to: place) }, { await readUntilFree(pauseMs: readPauseMs) },
            { await watchUntilFree() },
        ])
    }

    private func readUntilFree(pauseMs: ClosedRange<UInt64>) async {
        var backoff = Backoff(pauseMs: pauseMs)
        while (try? await Task.sleep(for: .milliseconds(backoff.nextMs()))) != nil {
            guard let stored = try? await client.get(key), ownToken(in: stored) == nil else { return }
        }
    }

    private func watchUntilFree() async {
        guard (try? await Task.sleep(for: .milliseconds(Self.watchDelayMs))) != nil else { return }
        _ = try? await client.watchLock(name).contains { $0 == nil }
    }

    /// Returns when one of `waits` does, or at the deadline.
    private func waitForAny(_ waits: [@Sendable () async -> Void]) async {
        await withTaskGroup(of: Void.self) { group in
            for wait in waits { group.addTask { await wait() } }
            // One more millisecond, because the clock of `remainingMs` rounds down.
            group.addTask { try? await Task.sleep(for: .milliseconds(remainingMs + 1)) }
            await group.next()
            group.cancelAll()
        }
    }
}
