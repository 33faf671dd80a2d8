import QueueCore
package import Wire

/// A delayed record that a named put stores in place of a transaction. Its key follows from the write id, so a retry finds it.
package struct NamedDelay: Sendable {
    /// The record is due this long after the id's time and its delay, in ms. An older id is declined, or the record could fire early.
    package static let idAgeMsMax: UInt64 = 64

    private let topic: String
    private let delayed: DelayedRecord
    private let name: UInt64
    private let window: WriteWindow
    /// By the cluster's time.
    private let dueMs: UInt64

    /// Nil for a record with a date or an id of its own.
    package init?(_ delayed: DelayedRecord, in topic: String, named name: UInt64, within window: WriteWindow) {
        guard case .after(let delayMs) = delayed.due, delayed.id == nil else { return nil }
        (self.topic, self.delayed, self.name, self.window) = (topic, delayed, name, window)
        dueMs = window.start.milliseconds + Self.idAgeMsMax + delayMs
    }

    private var id: TimerID { TimerID(topic: topic, dueMs: dueMs, nonce: name) }

    private func scheduled(by client: StormoClient) -> ScheduledRecord {
        ScheduledRecord(id: id.text, dueMs: dueMs.less(client.leads.leadMs), record: delayed.record)
    }

    /// The first attempt. Throws `refused(.boundPassed)` without a write if a transaction has to take over, or to name the fault.
    package func store(by client: StormoClient) async throws(ClientError) -> ScheduledRecord {
        let declined = ClientError.refused(.boundPassed, "the record was not stored: send it with an Idempotency-Key")
        try Publisher.check(delayed.record)
        guard client.clusterTimeMs <= window.start.milliseconds + Self.idAgeMsMax,
            delayed.fault(nowMs: client.timeOfDayMs) == nil,
            // No primary sees the record, so none would report that a cached topic is gone.
            try await client.get(SystemKeys.topic.key(topic)) != nil
        else { throw declined }
        let waiting = WaitingRecord(delayed.record.traced(Tracing.current), hasPointer: false, basis: .delay)
        let value = try StormoClient.coding { () throws(WireError) in try waiting.encoded() }
        let answer = try await NamedWrites(by: client, named: name, within: window)
            .compareAndSet(id.key(dueMs: dueMs), value, if: .absent, ttlMs: nil)
        guard answer.applied else { throw .refused(.idempotencyKeyReused, "a record with this write id waits already") }
        return scheduled(by: client)
    }

    /// Finds the first attempt's record, waiting or fired. A missing one is stored by a transaction, with a new time.
    package func retry(by client: StormoClient) async throws(ClientError) -> ScheduledRecord {
        switch try await client.verdict(onWritesNamed: name, of: id.key(dueMs: dueMs), after: window) {
        case .done: return scheduled(by: client)
        case .unknown: throw .outcomeUnknown("the first attempt's record may have been stored, and has left no trace")
        case .missing:
            let outcome = await client.publishEach(topic, delayed: [delayed], idempotencyKey: Hex.fixed(name))
            if let error = outcome.error { throw error }
            return outcome.stored[0]
        }
    }
}
