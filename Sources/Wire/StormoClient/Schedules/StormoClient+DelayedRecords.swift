import NIOCore
import QueueCore
import Wire

extension StormoClient {
    /// Stores records that the nodes append to an existing topic at their times, each exactly once.
    ///
    /// - Throws: `outcomeUnknown` if some of them are stored, or may be. After any other error none is.
    @discardableResult
    public func publish(_ topic: String, delayed records: [DelayedRecord]) async throws(ClientError)
        -> [ScheduledRecord]
    {
        let outcome = await publishEach(topic, delayed: records)
        if let error = outcome.error { throw error }
        return outcome.stored
    }

    /// The same, but reports how far it came.
    ///
    /// - Parameter idempotencyKey: up to 240 bytes. For 24 hours, the same call with the same key stores only the missing records.
    public func publishEach(_ topic: String, delayed records: [DelayedRecord], idempotencyKey: String? = nil) async
        -> DelayedOutcome
    {
        var outcome = DelayedOutcome()
        let key = idempotencyKey ?? Self.randomIdempotencyKey()
        do throws(ClientError) {
            for (index, part) in try transactions(storing: records, in: topic).enumerated() {
                do throws(TransactionError) {
                    outcome.stored += try await transact(
                        part, idempotencyKey: "\(key)/\(index)", scope: "#delayed", storesRefusal: false
                    )
                    .scheduled
                } catch {
                    if case .unknownTopic = error { throw .refused(.unknownTopic, "topic '\(topic)' does not exist") }
                    if error.clientError.isOutcomeUnknown { outcome.unknownCount = part.records.count }
                    throw error.clientError
                }
            }
        } catch { outcome.failure = error }
        return outcome
    }

    /// A page of a topic's waiting records in order of time, also after the topic was deleted. Pass `resumeAfter` as the next `after`; only
    /// the last page lacks it.
    public func scheduledRecords(_ topic: String, after: [UInt8] = [], limit: Int = 100) async throws(ClientError)
        -> (records: [ScheduledRecord], resumeAfter: [UInt8]?)
    {
        let lane = TimerKey.lane(ofTopic: try Self.checked(name: topic, of: "topic"))
        let start = after.isEmpty ? Array(Hex.fixed(await earliestTimerMs()).utf8) : after
        let page = try await scan(
            prefix: lane, after: Array((lane + start).prefix(WireLimits.keyBytesMax)), limit: limit)
        var found: [(scheduled: ScheduledRecord, pointer: Key?, keyMs: UInt64)] = []
        let (leadMs, steps) = (leads.leadMs, timeSteps)
        for item in page.items {
            guard case .record(_, let keyMs, let id)? = TimerKey(item.key) else { continue }
            let waiting = try Self.coding { () throws(WireError) in try WaitingRecord(item.cell.value(atMs: 0) ?? []) }
            let pointer = waiting.hasPointer ? TimerID(topic: topic, id).pointer : nil
            let dueMs =
                waiting.isDelay(underLeadMs: leadMs)
                ? steps.endMs(of: keyMs, setAtMs: item.cell.version.time.milliseconds).less(leadMs) : keyMs
            found.append((ScheduledRecord(id: id, dueMs: dueMs, record: waiting.record), pointer, keyMs))
        }
        let pointers = try await values(ofSystemKeys: found.compactMap(\.pointer))
        let current = found.filter { _, pointer, keyMs in
            pointer.map { pointers[$0] == TimerID.pointerValue(dueMs: keyMs) } ?? true
        }
        return (current.map(\.scheduled), page.resumeAfter.map { Array($0.dropFirst(lane.count)) })
    }

    /// Cancels a waiting record. True means that it is never appended; false that no record with this id waits.
    @discardableResult
    public func cancelScheduled(_ topic: String, id: String) async throws(ClientError) -> Bool {
        try await cancelScheduled(topic, id: id, storesOutcome: true)
    }

    /// Cancels a record without storing an outcome, so it takes no disk space, but may return false after a lost response. It retries
    /// for half a minute, because a full disk pauses deletions until it has flushed the previous ones.
    package func dropScheduled(_ topic: String, id: String) async throws(ClientError) -> Bool {
        var pause = RetryPause(deadline: .now() + .seconds(30))
        while true {
            do throws(ClientError) { return try await cancelScheduled(topic, id: id, storesOutcome: false) } catch {
                switch error {
                case .outcomeUnknown, .noQuorum, .unreachable, .overloaded, .refused(.readOnly, _),
                    .refused(.contended, _), .refused(.overloaded, _):
                    try await pause.wait(orThrow: error)
                default: throw error
                }
            }
        }
    }

    private func cancelScheduled(_ topic: String, id: String, storesOutcome: Bool) async throws(ClientError) -> Bool {
        if let fault = DelayedRecord.fault(ofID: id) { throw .refused(.invalid, fault) }
        let id = TimerID(topic: try Self.checked(name: topic, of: "topic"), id)
        return try await changeTimers(storesOutcome: storesOutcome) { () async throws(ClientError) in
            // A generated id can gain a pointer but never lose it, so this order of reads misses no record.
            for case let key? in [id.generatedKey, id.pointer] {
                guard let found = try await get(key),
                    key == id.pointer || (try? WaitingRecord(found.value))?.hasPointer != true
                else { continue }
                return try Self.coding { () throws(WireError) in
                    try id.cancellation(found: key, value: found.value, version: found.version)
                }
            }
            return nil
        }
    }

    /// The topics that have waiting records, deleted ones included, each with its first time.
    package func topicsWithScheduledRecords() async throws(ClientError) -> [(topic: String, dueMs: UInt64)] {
        var found: [(topic: String, dueMs: UInt64)] = []
        var after: [UInt8]? = []
        while let from = after {
            let page = try await scan(prefix: TimerKey.recordPrefix, after: from, limit: 1, keysOnly: true)
            after = page.resumeAfter
            guard let key = page.items.first?.key, case .record(let topic, let dueMs, _)? = TimerKey(key) else {
                continue
            }
            found.append((topic, dueMs))
            after = TimerKey.lane(of: key) + [.max]
        }
        return found
    }

    // MARK: Parts

    /// Commits the transaction that `plan` makes of its reads, and plans again while a check fails. False if there was nothing to do.
    func changeTimers(storesOutcome: Bool = true, _ plan: () async throws(ClientError) -> Transact?)
        async throws(ClientError) -> Bool
    {
        for _ in 0..<16 {
            guard var request = try await plan() else { return false }
            let key = Key(Transact.outcomePrefix + "/\(Self.randomIdempotencyKey())".utf8)
            if storesOutcome { request.idempotency = .init(key: key, digest: 0) }
            if try await send(request, inTurnOf: nil).failures.isEmpty { return true }
        }
        throw .refused(.contended, "other clients keep changing the same record or schedule")
    }

    func values(ofSystemKeys keys: [Key]) async throws(ClientError) -> [Key: [UInt8]] {
        let values = try await pipelined(keys, inFlightMax: WireLimits.transactionKeysMax) { key throws(ClientError) in
            try await self.get(key)?.value
        }
        return Dictionary(zip(keys, values)) { $1 }.compactMapValues(\.self)
    }

    static func coding<Value>(_ body: () throws(WireError) -> Value) throws(ClientError) -> Value {
        do { return try body() } catch { throw .refused(.internalError, "\(error)") }
    }

    static func checked(name: String, of kind: String) throws(ClientError) -> String {
        if TopicInfo.isName(name) { return name }
        throw .refused(
            .invalid,
            "a \(kind)'s name is 1 to \(WireLimits.nameBytesMax) letters, digits, '_', '-' or '.' (not dots alone)")
    }

    /// No record waits for an earlier time, so a listing can skip a day of tombstones. Every quorum must include a node that has reported.
    private func earliestTimerMs() async -> UInt64 {
        let reports = await fromNodes { client, node throws(ClientError) in try await client.statistics(of: node) }
        guard let ring = cluster?.ring else { return 0 }
        let positions = ring.allMembers.compactMap { reports[$0.id]?[.timerPositionMs] }
        return (ring.allMembers.count - positions.count) * 2 < ring.replicas(of: 0).count ? positions.min() ?? 0 : 0
    }

    /// Validates all records before any is stored.
    private func transactions(storing records: [DelayedRecord], in topic: String) throws(ClientError) -> [Transaction] {
        var parts: [Transaction] = []
        var (bytes, ids) = (0, Set<[UInt8]>())
        let nowMs = timeOfDayMs
        for delayed in records {
            if let fault = delayed.fault(nowMs: nowMs) { throw .refused(.invalid, fault.detail) }
            if let id = delayed.id, !ids.insert(Array(id.utf8)).inserted {
                throw .refused(.invalid, "two records have the id '\(id)'")
            }
            try Publisher.check(delayed.record)
            let publish = Transaction.Publish(topic, delayed.record, due: delayed.due, id: delayed.id)
            bytes += delayed.record.encodedCount
            if parts.last?.records.count ?? .max >= ScheduleLimits.recordsPerTransaction
                || bytes > WireLimits.valueBytesMax / 2
            {
                parts.append(Transaction())
                bytes = delayed.record.encodedCount
            }
            parts[parts.count - 1].records.append(publish)
        }
        return parts
    }
}
