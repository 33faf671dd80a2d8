import QueueCore
import Wire

/// The response and the effects of a request, as a function of the cells that an attempt found.
struct TransactionEvaluation {
    private(set) var response = Transacted()
    /// The next cell of each key that changes.
    private(set) var cells: [Key: Cell] = [:]
    private(set) var batches: [VotePlan.Batch] = []

    private let found: [Key: FoundCell]
    private let attempt: Ballot

    init(_ request: Transact, found: [Key: FoundCell], attempt: Ballot, outcomeTtlMs: UInt64)
        throws(TransactionError)
    {
        self.found = found
        self.attempt = attempt
        response.reads = request.reads.map {
            Transacted.Read(cell: self[$0].value == nil ? nil : self[$0].cell.visible)
        }
        for (index, check) in request.checks.enumerated() where !self[check.key].passes(check) {
            refuse(check.kind == .lock ? .lockLost : .comparisonFailed, at: index)
        }
        for (index, write) in request.writes.enumerated() { plan(write, at: index) }
        try plan(request.acks)
        if response.failures.isEmpty {
            for entry in request.batches { try plan(entry) }
            for part in request.parts { try plan(part, ttlMs: outcomeTtlMs) }
        } else {
            (cells, response.writes) = ([:], [])
            if TransactionMutation.refusalNotStored.isOn { return }
        }
        guard let idempotency = request.idempotency else { return }
        let outcome = StoredOutcome(digest: idempotency.digest, response: response)
        plan(idempotency.key, .value(outcome.encoded), expiryMs: self[idempotency.key].stampMs + outcomeTtlMs)
    }

    private subscript(key: Key) -> FoundCell { found[key] ?? FoundCell() }

    private mutating func refuse(_ reason: Transacted.Reason, at index: Int) {
        response.failures.append(Transacted.Failure(reason: reason, index: UInt16(index)))
    }

    /// The attempt's id is above every earlier version and below every overwrite that may follow. Even a blind write has a base,
    /// because `Resolution` assumes that a cell without one has read nothing.
    @discardableResult
    private mutating func plan(_ key: Key, _ content: Cell.Content, expiryMs: UInt64?) -> Ballot {
        let held = self[key]
        cells[key] = Cell(version: held.ballot, base: held.cell.version, content: content, expiryMs: expiryMs)
        return held.ballot
    }

    private mutating func plan(_ write: Transact.Write, at index: Int) {
        let held = self[write.key]
        var (content, expiryMs) = (Cell.Content.value(write.value), write.ttlMs.map { held.stampMs + $0 })
        var number: UInt64?
        switch write.kind {
        // A retry computes another time from its delay, and learns the first one from the stored outcome.
        case .put: if write.key.isSystem { number = TimerKey.dueMs(of: write.key) }
        case .replace: if held.value != nil { expiryMs = held.endMs }
        case .delete: (content, expiryMs) = (.tombstone, nil)
        case .increment:
            guard let start = held.value.map(Int64.init(counter:)) ?? 0 else { return refuse(.notAnInteger, at: index) }
            let (sum, isOverflow) = start.addingReportingOverflow(Int64(bitPattern: write.amount))
            guard !isOverflow else { return refuse(.overflow, at: index) }
            guard sum >= write.minimum.map(Int64.init(bitPattern:)) ?? .min else {
                return refuse(.belowMinimum, at: index)
            }
            (content, number) = (.value(Array(String(sum).utf8)), UInt64(bitPattern: sum))
            if held.value != nil { expiryMs = held.endMs }
        }
        let version = plan(write.key, content, expiryMs: expiryMs)
        response.writes.append(Transacted.Write(version: version, expiryMs: expiryMs, number: number))
    }

    /// Stores what a part's own request would have stored, so that its retry needs to know nothing of the other parts.
    private mutating func plan(_ part: Transact.Part, ttlMs: UInt64) throws(TransactionError) {
        let key = part.idempotency.key
        let writes = Array(response.writes.dropFirst(Int(part.firstWrite)).prefix(Int(part.writeCount)))
        guard let held = found[key], key.bytes.starts(with: Transact.outcomePrefix), writes.count == part.writeCount
        else {
            throw TransactionError(.invalid, "a part names a key or a write that its transaction lacks")
        }
        guard held.value == nil, cells[key] == nil else {
            throw TransactionError(.idempotencyKeyReused, "a part has an outcome already")
        }
        let outcome = StoredOutcome(digest: part.idempotency.digest, response: Transacted(writes: writes))
        plan(key, .value(outcome.encoded), expiryMs: held.stampMs + ttlMs)
    }

    private mutating func plan(_ acks: [Transact.Ack]) throws(TransactionError) {
        var states: [Key: QueueState] = [:]
        for (index, ack) in acks.enumerated() {
            if states[ack.key] == nil, let bytes = self[ack.key].value {
                do throws(WireError) { states[ack.key] = try QueueState(bytes) } catch {
                    throw TransactionError(.internalError, "the queue of acks[\(index)] cannot be read: \(error)")
                }
            }
            // Unlike an ordinary ack, this one must fail for a settled message: another worker's effects have happened.
            if let token = states[ack.key]?.tokenToAcknowledge(ack.offset) {
                if token != ack.token, !TransactionMutation.ackIgnoresToken.isOn { refuse(.staleReceipt, at: index) }
                states[ack.key]?.acknowledge(ack.offset)
            } else if !TransactionMutation.ackAcceptsSettled.isOn {
                refuse(.staleReceipt, at: index)
            }
        }
        for ack in acks {
            if let state = states.removeValue(forKey: ack.key) { plan(ack.key, .value(state.encoded), expiryMs: nil) }
        }
    }

    private mutating func plan(_ entry: Transact.Batch) throws(TransactionError) {
        var batch = entry.batch
        do throws(WireError) {
            if !entry.versions.isEmpty {
                var records = try batch.records()
                for header in entry.versions {
                    let version = Array(response.writes[Int(header.write)].version.description.utf8)
                    records[Int(header.record)].headers.removeAll { $0.name == "version" }
                    records[Int(header.record)].headers.append(Record.Header(name: "version", value: version))
                }
                batch = try RecordBatch(records: records)
            }
        } catch { throw TransactionError(.transactionTooLarge, "a record has no room for its version: \(error)") }
        // The tag is never 0, which the batches of producers without numbers have.
        let tag = XXH64.hash(Array(attempt.description.utf8)) >> 1 | 1
        batches.append(
            VotePlan.Batch(partition: entry.partition, batch: batch.renumbered(producerID: 0, sequence: tag)))
    }
}
