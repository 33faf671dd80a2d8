import QueueCore
import Wire

/// One transaction that deletes or advances due timers and publishes their records. Of two nodes that move a timer, one fails its check.
struct TimerMove {
    /// Half of a plan is left for its own overhead.
    private static let bytesMax = WireLimits.valueBytesMax / 2

    private var checks: [Transact.Check] = []
    private var writes: [Transact.Write] = []
    private var records: [UInt32: [Record]] = [:]
    private var bytes = 0
    /// What a commit adds to the node's counters.
    private(set) var counts = CounterTable<TimerCounter>()

    /// Packs timers into as few transactions as the limits allow. In each, the records without a key share one partition.
    static func moves(of timers: [DueTimer], to topic: TopicRegister, _ context: inout NodeContext) throws(WireError)
        -> [TimerMove]
    {
        var moves: [TimerMove] = []
        let (spread, nowMs) = (context.random.next() >> 1, context.timeOfDayMs)
        // A transaction fails with any of its partitions, so during an outage each partition gets its own.
        let isSplit = context.mayBePartlyDown
        let groups = Dictionary(grouping: timers) { isSplit ? $0.partition(in: topic.configuration) : nil }
        for (_, group) in groups.sorted(by: { $0.key ?? .max < $1.key ?? .max }) {
            moves.append(TimerMove())
            for timer in group {
                while true {
                    let last = moves.count - 1
                    if try moves[last].add(timer, topic.configuration, spread: spread + UInt64(last), nowMs) { break }
                    moves.append(TimerMove())
                }
            }
        }
        return moves
    }

    func request(to topic: TopicID) throws(WireError) -> Transact {
        let batches = try records.sorted { $0.key < $1.key }.map { entry throws(WireError) in
            Transact.Batch(
                partition: PartitionID(topic: topic, index: entry.key), batch: try RecordBatch(records: entry.value))
        }
        return Transact(checks: TimerMutation.moveUnchecked.isOn ? [] : checks, writes: writes, batches: batches)
    }

    /// The checks of the records that were current while their pointers named others. Such a version can never fire.
    func replaced(given failures: [Transacted.Failure]) -> [Transact.Check] {
        let failed = failures.map { Int($0.index) }
        return failed.filter { checks[$0].kind == .bytes && !failed.contains($0 - 1) }.map { checks[$0 - 1] }
    }

    /// Returns false if the timer does not fit. The first one always does.
    private mutating func add(_ timer: DueTimer, _ topic: TopicConfiguration, spread: UInt64, _ nowMs: UInt64)
        throws(WireError) -> Bool
    {
        func route(_ record: Record, to partition: UInt32?) -> UInt32 {
            record.partition(named: partition, in: topic) ?? UInt32(spread % UInt64(max(1, topic.partitions)))
        }
        let check = Transact.Check(key: timer.key, kind: .version, version: timer.version)
        switch timer.content {
        case .schedule(var schedule):
            let (fired, hasSkipped) = schedule.fire(atMs: nowMs)
            checks.append(check)
            writes.append(.init(key: timer.key, kind: .put, value: try schedule.encoded()))
            for record in fired { records[route(record, to: nil), default: []].append(record) }
            counts[.scheduleRecordsAppended] += UInt64(fired.count)
            counts[.scheduleSkips] += hasSkipped ? 1 : 0
        case .record(let id, let dueMs, let waiting):
            bytes += waiting.record.encodedCount
            let isFull =
                bytes > Self.bytesMax || writes.count + 2 > WireLimits.transactionKeysMax
                || records.count == WireLimits.transactionPartitionsMax
            guard writes.isEmpty || !isFull else { return false }
            checks.append(check)
            writes.append(.init(key: timer.key, kind: .delete))
            if waiting.hasPointer, !TimerMutation.moveIgnoresPointer.isOn {
                // A replaced record and its successor may both be due.
                let deletion = Transact.Write(key: id.pointer, kind: .delete)
                checks.append(.init(key: deletion.key, kind: .bytes, value: TimerID.pointerValue(dueMs: dueMs)))
                if !writes.contains(where: { $0.key == deletion.key }) { writes.append(deletion) }
            }
            if TimerMutation.retentionCountsDelay.isOn, waiting.record.timestampMs + topic.retentionMs < nowMs { break }
            records[route(waiting.record, to: waiting.partition), default: []].append(waiting.record)
            counts[.delayedRecordsAppended] += 1
        }
        return true
    }
}

extension DueTimer {
    /// Nil for a schedule, and for a record that may go to any partition.
    fileprivate func partition(in topic: TopicConfiguration) -> UInt32? {
        guard case .record(_, _, let waiting) = content else { return nil }
        return waiting.record.partition(named: waiting.partition, in: topic)
    }
}

extension Record {
    fileprivate func partition(named: UInt32?, in topic: TopicConfiguration) -> UInt32? {
        (named.map { UInt64($0) } ?? key.map { XXH64.hash($0) }).map { UInt32($0 % UInt64(max(1, topic.partitions))) }
    }
}
