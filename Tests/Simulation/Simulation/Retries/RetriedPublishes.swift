import Wire

/// Requests of equal or different records that are retried whole and record by record, all at once. Each record must get one offset of its own.
final class RetriedPublishes {
    private unowned let run: RetryRun
    private let partition: PartitionID
    /// Every record that was published, with the offsets that its retries reported.
    private var calls: [(record: Record, offsets: Set<Offset>)] = []
    private var primary = 0

    init(run: RetryRun, partition: PartitionID) { (self.run, self.partition) = (run, partition) }

    func failures(given log: [Record]) -> [Failure] {
        let offsets = calls.flatMap { $0.offsets.sorted() }.map(Int.init)
        guard calls.allSatisfy({ $0.offsets.count == 1 }), offsets.sorted() == Array(log.indices) else {
            return [Failure(check: "once", detail: "\(calls.count) records got \(offsets) in a log of \(log.count)")]
        }
        return zip(calls, offsets).filter { log[$1].key != $0.record.key || log[$1].value != $0.record.value }.map {
            Failure(check: "places", detail: "offset \($1) holds another record than \($0.record)")
        }
    }

    func publish() {
        let (first, producerID) = (calls.count, UInt64(calls.count + 1))
        let step = run.pick(0...1)
        let records = (0...run.pick(0...3)).map { index in
            Record(key: run.pick(0...2) == 0 ? [1] : nil, value: Array("\(first).\(index * step)".utf8), timestampMs: 1)
        }
        calls += records.map { ($0, []) }
        guard let batch = try? RecordBatch(records: records, producerID: producerID) else { return }
        run.loseFirstAttempt(
            .produce(Produce(partition: partition, batch: batch)), within: run.newWindow(), to: [primary])
        var retries = [(LostPublish(records, producerID: producerID, rank: nil, partitions: 1), first)]
        for (index, record) in records.enumerated() {
            let rank = records[..<index].count { $0.key == record.key }
            retries.append((LostPublish([record], producerID: producerID, rank: rank, partitions: 1), first + index))
        }
        for (publish, call) in retries { run.after(ms: run.pick(0...200)) { [self] in retry(publish, from: call) } }
    }

    private func retry(_ publish: LostPublish, from call: Int) {
        let node = primary
        run.send(.fetch(Fetch(partition: partition, offset: 0, bytesMax: 1 << 20, waitMs: 0)), to: node) { [self] in
            var publish = publish
            if case .fetched(let log)? = $0 {
                for batch in log.batches { try? publish.locateRecords(in: batch, of: 0) }
                for (_, batch) in (try? publish.missingBatches()) ?? [] {
                    run.send(.produce(Produce(partition: partition, batch: batch)), to: node) { _ in }
                }
            } else {
                primary = run.anyNode()
            }
            for case (let index, let place?) in publish.places.enumerated() {
                calls[call + index].offsets.insert(place.offset)
            }
            if !publish.isComplete { run.after(ms: 100) { [self, publish] in retry(publish, from: call) } }
        }
    }
}
