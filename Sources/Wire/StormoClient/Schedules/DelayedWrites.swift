import QueueCore
import Wire

/// The delayed records of a transaction as writes of keys. One put for each record comes first, so that a stored outcome has their times
/// in the same places whatever a retry has read.
struct DelayedWrites {
    /// How much later a record may be due, in milliseconds, so that its key has a majority.
    private static let postponementMsMax: UInt64 = 64

    private let entries: [(publish: Transaction.Publish, due: DueTime)]
    private let nonce: UInt64
    private let trace: TraceContext?

    /// Retries with one idempotency key generate the same ids.
    init(of transaction: Transaction, idempotency: Transact.Idempotency?) {
        entries = transaction.records.compactMap { publish in publish.due.map { (publish, $0) } }
        trace = entries.isEmpty ? nil : Tracing.current
        nonce = entries.isEmpty ? 0 : idempotency?.key.token ?? .random(in: 0 ... .max)
    }

    var isEmpty: Bool { entries.isEmpty }

    /// The keys whose values `writes` needs.
    var pointers: [Key] { entries.compactMap { $0.publish.timerID?.pointer } }

    /// The registers of the records' topics. No primary sees these records, so none would report that a cached topic is gone.
    var topicKeys: [Key] { Set(entries.map(\.publish.topic)).map { .system("topic/\($0)") } }

    /// `nowMs` is the cluster's time. A date that has come waits for the present of dated timers. The time is part of a record's
    /// key, so the first millisecond is taken whose key is not lost.
    func writes(nowMs: UInt64, leads: LeadHistory, pointers: [Key: [UInt8]], isLost: ((Key) -> Bool)?) throws(WireError)
        -> [Transact.Write]
    {
        var (puts, others) = ([Transact.Write](), [Transact.Write]())
        for (index, (publish, due)) in entries.enumerated() {
            let fromMs = due.basis == .delay ? nowMs : nowMs.less(leads.settledLeadMs(atMs: nowMs))
            let wantedMs = fromMs + due.delayMs(from: fromMs)
            let dueMs =
                isLost.flatMap { isLost in
                    (wantedMs...wantedMs + Self.postponementMsMax).first {
                        !isLost(self.id(at: index, dueMs: $0).key(dueMs: $0))
                    }
                } ?? wantedMs
            let id = id(at: index, dueMs: dueMs)
            let waiting = WaitingRecord(
                publish.record.traced(trace), partition: publish.partition, hasPointer: publish.id != nil,
                basis: due.basis)
            puts.append(.init(key: id.key(dueMs: dueMs), kind: .put, value: try waiting.encoded()))
            guard waiting.hasPointer else { continue }
            others += id.repointing(to: dueMs, from: try pointers[id.pointer].map(id.key(pointedTo:)))
        }
        return puts + others
    }

    /// Takes the results of `writes`.
    func scheduled(_ results: ArraySlice<Transacted.Write>, leadMs: Int64) -> [ScheduledRecord] {
        zip(entries.indices, results.compactMap(\.number)).map { index, dueMs in
            ScheduledRecord(
                id: id(at: index, dueMs: dueMs).text,
                dueMs: dueMs.less(entries[index].due.basis == .delay ? leadMs : 0),
                record: entries[index].publish.record)
        }
    }

    private func id(at index: Int, dueMs: UInt64) -> TimerID {
        let publish = entries[index].publish
        return publish.timerID ?? TimerID(topic: publish.topic, dueMs: dueMs, nonce: nonce &+ UInt64(index))
    }
}

extension DueTime {
    fileprivate var basis: WaitingRecord.Basis {
        if case .after = self { .delay } else { .date }
    }
}

extension Transaction.Publish {
    var timerID: TimerID? { id.map { TimerID(topic: topic, $0) } }

    /// The keys that it may write: its own, its pointer, and that of the record which it replaces.
    var timerKeyCount: Int { due == nil ? 0 : id == nil ? 1 : 3 }
}
