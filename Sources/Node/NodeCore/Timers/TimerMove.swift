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

    /// Packs timers into as few transactions as the limits allow. The records without a key share one partition in each, which
    /// `spread` selects by the transaction's number.
    static func moves(
        of timers: [DueTimer], to topic: TopicConfiguration, nowMs: UInt64, spread: (Int) -> UInt64
    ) throws(WireError) -> [TimerMove] {
        var moves = [TimerMove()]
        for timer in timers {
            while true {
                let last = moves.count - 1
                if try moves[last].add(timer, topic, spread: spread(last), nowMs) { break }
                moves.append(TimerMove())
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
        let partition = timer.partition(in: topic, spread: spread)
        let check = Transact.Check(key: timer.key, kind: .version, version: timer.version)
        switch timer.content {
        case .schedule(var schedule):
            let (fired, hasSkipped) = schedule.fire(atMs: nowMs)
            checks.append(check)
            writes.append(.init(key: timer.key, kind: .put, value: try schedule.encoded()))
            for record in fired { records[partition, default: []].append(record) }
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
            records[partition, default: []].append(waiting.record)
            counts[.delayedRecordsAppended] += 1
        }
        return true
    }
}

extension DueTimer {
    /// The partition of its records. `spread` selects it if they have no key and name none.
    func partition(in topic: TopicConfiguration, spread: UInt64) -> UInt32 {
        let (named, key): (UInt32?, [UInt8]?) =
            switch content {
            case .record(_, _, let waiting): (waiting.partition, waiting.record.key)
            case .schedule(let schedule): (nil, schedule.record.key)
            }
        let number = named.map { UInt64($0) } ?? key.map { XXH64.hash($0) } ?? spread
        return UInt32(number % UInt64(max(1, topic.partitions)))
    }
}
