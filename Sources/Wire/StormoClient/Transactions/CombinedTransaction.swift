import Wire

/// Independent transactions as one request, so that they share one turn on their queue's partition.
///
/// No member writes a key that another uses, so committing all at once equals committing them in order. Only a commit is shared: a
/// member learns of a refusal from a request of its own.
struct CombinedTransaction {
    /// What becomes of one member.
    enum Fate: Equatable {
        case ended(Result<Transacted, ClientError>)
        /// Nothing was done. A member that may be the cause is sent alone.
        case again(alone: Bool)
    }

    /// Bytes of values and records. The rest of a plan's limit is left for the queue's state and the outcomes.
    private static let bytesMax = WireLimits.valueBytesMax / 4

    private var members: [Transact] = []
    private var used: Set<Key> = []
    private var written: Set<Key> = []
    private var partitions: Set<PartitionID> = []
    private var totals = (checks: 0, records: 0, acks: 0, bytes: 0)

    /// Adds a member, or returns false if it conflicts with the others or exceeds a limit. The first one always fits.
    mutating func add(_ request: Transact) -> Bool {
        let writes = request.writes.map(\.key) + [request.idempotency?.key].compactMap(\.self)
        guard used.isDisjoint(with: writes), !request.checks.contains(where: { written.contains($0.key) }) else {
            return false
        }
        let newKeys = Set(writes + request.checks.map(\.key) + request.acks.map(\.key)).filter { !used.contains($0) }
        let targets = partitions.union(request.batches.map(\.partition))
        var sums = totals
        sums.checks += request.checks.count
        sums.acks += request.acks.count
        for check in request.checks { sums.bytes += check.value.count }
        for write in request.writes { sums.bytes += write.value.count }
        for entry in request.batches {
            sums.records += Int(entry.batch.count)
            sums.bytes += Int(entry.batch.rawCount)
        }
        if let first = members.first {
            guard first.reads.isEmpty, request.reads.isEmpty, sums.bytes <= Self.bytesMax,
                max(used.count + newKeys.count, sums.checks) <= WireLimits.transactionKeysMax,
                max(sums.records, sums.acks) <= WireLimits.transactionRecordsMax,
                targets.count <= WireLimits.transactionPartitionsMax
            else { return false }
        }
        members.append(request)
        used.formUnion(newKeys)
        written.formUnion(writes)
        (partitions, totals) = (targets, sums)
        return true
    }

    /// The entries of all members in order, with one batch for each partition.
    func request() throws(ClientError) -> Transact {
        if members.count == 1 { return members[0] }
        var whole = Transact()
        var batches = TransactionBatches()
        do throws(WireError) {
            for member in members {
                let first = UInt16(whole.writes.count)
                for entry in member.batches {
                    for (index, record) in try entry.batch.records().enumerated() {
                        let write = entry.versions.first { $0.record == index }.map { first + $0.write }
                        batches.add(record, to: entry.partition, versionOfWrite: write)
                    }
                }
                if let key = member.idempotency {
                    whole.parts.append(
                        .init(idempotency: key, firstWrite: first, writeCount: UInt16(member.writes.count)))
                }
                whole.checks += member.checks
                whole.writes += member.writes
                whole.acks += member.acks
            }
            whole.batches = try batches.packed()
        } catch { throw .refused(.invalid, "\(error)") }
        return whole
    }

    /// The fate of each member, given the response to ``request()``.
    func fates(after response: Result<Transacted, ClientError>) -> [Fate] {
        if members.count == 1 { return [.ended(response)] }
        switch response {
        case .failure(let error):
            return members.map { _ in error.isOutcomeUnknown ? .ended(response) : .again(alone: true) }
        case .success(let whole):
            var start = EntryCounts()
            return members.map { member in
                let end = EntryCounts(
                    checks: start.checks + member.checks.count, writes: start.writes + member.writes.count,
                    acks: start.acks + member.acks.count)
                defer { start = end }
                guard whole.failures.isEmpty else {
                    return .again(alone: whole.failures.contains { end.includes($0) && !start.includes($0) })
                }
                let writes = Array(whole.writes.prefix(end.writes).dropFirst(start.writes))
                return .ended(
                    .success(Transacted(writes: writes, isPending: whole.isPending && !member.batches.isEmpty)))
            }
        }
    }
}

/// The lengths of the lists whose entries can fail.
struct EntryCounts {
    var checks = 0
    var writes = 0
    var acks = 0

    func includes(_ failure: Transacted.Failure) -> Bool {
        switch failure.reason {
        case .comparisonFailed, .lockLost: failure.index < checks
        case .notAnInteger, .overflow, .belowMinimum: failure.index < writes
        case .staleReceipt: failure.index < acks
        }
    }
}
