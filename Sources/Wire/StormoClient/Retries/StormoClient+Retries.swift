import NIOCore
import Synchronization
package import Wire
import WireTransport

/// Writes that another process can retry although their first attempt stores nothing but its data
/// (docs/internals/clients.md).
extension StormoClient {
    /// A time after the versions of all writes that this client has seen.
    package var hybridTime: HybridTime { router.engine.clock.now() }

    /// The same, or nil while the client has never known a ring, and so has only its host's clock.
    package var timeForWriteIDs: HybridTime? { router.engine.contact.hasMetRing ? hybridTime : nil }

    /// Finds out what became of a plain overwrite that was confined to `window`, and makes it if it is missing.
    /// - Parameter begunBy: a time of the cluster at which the first attempt had been requested.
    package func retry(
        _ change: RegisterChange, of key: Key, after window: WriteWindow, begunBy: HybridTime
    ) async throws(ClientError) -> WriteAnswer {
        let engine = router.engine
        let message = Message.writeRequest(WriteRequest(key: key, consistency: .quorum, change: change))
        try RequestCheck.check(message)
        let driftMaxMs = nodeTiming.clockDriftMaxMs
        guard
            let write = LostWrite(
                message, sentAt: window.start, begunBy: begunBy, driftMaxMs: driftMaxMs, scale: engine.clock.expiryScale
            )
        else {
            throw .refused(.invalid, "a write with a condition cannot be retried by its write id")
        }
        let forgottenMs = try await forgottenMs(ofWritesSince: window.start, of: key)
        try await waitUntilSettled(window)
        let permit = WritePermit.current
        return try await withCheckedContinuation {
            (next: CheckedContinuation<Result<WriteAnswer, ClientError>, Never>) in
            engine.eventLoop.execute {
                LostWriteSearch.settle(write, message, forgottenMs: forgottenMs, permit: permit, engine) {
                    next.resume(returning: $0)
                }
            }
        }.get()
    }

    /// The millisecond of the cluster's time from which nodes may have collected a tombstone that followed a write.
    package func forgottenMs(ofWritesSince time: HybridTime, of key: Key) async throws(ClientError) -> UInt64 {
        let nowMs = SystemClock.monotonicMs
        var grace = router.grace.withLock { $0 }
        if grace.map({ nowMs > $0.askedMs + ClientLimits.graceAgeMsMax }) ?? true {
            // A tombstone goes only when it is old enough for every replica, so the word of one suffices.
            guard case .stats(let statistics) = try await router.send(.statsRequest, to: .key(key), safety: .repeatable)
            else { throw Router.unexpectedAnswer }
            grace = (statistics[.graceMs] ?? 0, nowMs)
            router.grace.withLock { [grace] in $0 = grace }
        }
        let graceMs = grace?.ms ?? 0
        return time.milliseconds + graceMs - min(graceMs, nodeTiming.clockDriftMaxMs)
    }

    /// Finds out what became of the named writes of a call whose first attempt was confined to `window`. No other attempt may be under way.
    package func verdict(onWritesNamed name: UInt64, of key: Key, after window: WriteWindow) async throws(ClientError)
        -> LostChange.Verdict
    {
        let forgottenMs = try await forgottenMs(ofWritesSince: window.start, of: key)
        let cell = try await settle(key, after: window)
        return LostChange(named: NamedWrite.name(ofCall: name, for: key), of: key, within: window).verdict(
            cell, mayBeForgotten: router.nowMs >= forgottenMs)
    }

    /// Waits out a window and commits the key's state, so that no bounded write of the window can take effect later.
    @discardableResult
    func settle(_ key: Key, after window: WriteWindow) async throws(ClientError) -> Cell? {
        try await waitUntilSettled(window)
        let read = Message.readRequest(ReadRequest(key: key, consistency: .serial))
        guard
            case .readAnswer(let answer) = try await router.engine.send(
                read, to: .key(key), safety: .repeatable, isBounded: true)
        else { throw Router.unexpectedAnswer }
        return answer.cell
    }

    /// Waits until a serial read settles every bounded write of the window.
    package func waitUntilSettled(_ window: WriteWindow) async throws(ClientError) {
        guard await waitUntil(after: window.settledMs, waitMsMax: 2 * WriteWindow.lengthMs) else {
            throw .outcomeUnknown("the time of the write id is ahead of the cluster's")
        }
    }

    /// The first attempt at ``touch(_:ttlMs:)``. After a conflict it changes nothing, and throws `refused(.boundPassed)`.
    package func touch(_ key: Key, ttlMs: UInt64?, within window: WriteWindow) async throws(ClientError)
        -> VersionedValue?
    {
        guard let stored = try await get(key) else { return nil }
        let change = RegisterChange.put(value: stored.value, ttlMs: ttlMs, condition: .version(stored.version))
        let request = Message.writeRequest(WriteRequest(key: key, consistency: .serial, change: change))
        guard
            case .writeAnswer(let answer) = try await router.engine.send(
                request, to: .key(key), safety: .once, within: window)
        else { throw Router.unexpectedAnswer }
        guard answer.applied else {
            throw .refused(.boundPassed, "\(key) has changed: send it with an Idempotency-Key")
        }
        guard let version = answer.version else { throw .outcomeUnknown("\(key) was touched, and then written again") }
        return VersionedValue(value: stored.value, version: version, expiryMs: answer.expiryMs)
    }

    /// Whether a value was written with this time to live, as far as the clocks can tell.
    package func hasLifetime(_ stored: VersionedValue, ofMs ttlMs: UInt64?) -> Bool {
        (router.engine.clock.expiryScale ?? ExpiryScale()).isLifetime(
            ttlMs, of: stored.version, endingAtMs: stored.expiryMs, driftMaxMs: nodeTiming.clockDriftMaxMs)
    }

    /// Waits until this client's stamps are later than a millisecond. Returns false if that would take longer than `waitMsMax`.
    package func waitUntil(after ms: UInt64, waitMsMax: UInt64) async -> Bool {
        while case let nowMs = router.nowMs, nowMs <= ms {
            guard ms - nowMs <= waitMsMax else { return false }
            do { try await Task.sleep(for: .milliseconds(ms + 1 - nowMs)) } catch { return false }
        }
        return true
    }

    /// The first attempt at a publish. No other request may have its producer id, and the records must fit into one batch.
    package func publish(
        _ topic: String, _ records: [Record], producerID: UInt64, within window: WriteWindow
    ) async -> PublishOutcome {
        await router.publisher.publishOnce(topic, records, producerID: producerID, within: window)
    }

    /// Repeats a `publishOnce` that began at `firstSentMs` of the cluster's time, however many producers have published since.
    package func publishAgain(_ topic: String, _ records: [Record], producerID: UInt64, firstSentMs: UInt64) async
        -> PublishOutcome
    {
        await router.publisher.publishOnce(topic, records, producerID: producerID, firstSentMs: firstSentMs)
    }

    /// Finds the records of such an attempt in the topic, and appends the missing ones. See ``LostPublish`` for `rank`.
    package func retryPublish(
        _ topic: String, _ records: [Record], producerID: UInt64, rank: Int?, after window: WriteWindow
    ) async throws(ClientError) -> PublishOutcome {
        guard let info = try await router.topicDirectory.askedNow(topic), !info.partitions.isEmpty else {
            throw .refused(.unknownTopic, "topic '\(topic)' does not exist")
        }
        let publish = LostPublish(records, producerID: producerID, rank: rank, partitions: info.partitions.count)
        var retry = PublishRetry(publish, to: info, after: window, router: router)
        return await retry.run()
    }
}
