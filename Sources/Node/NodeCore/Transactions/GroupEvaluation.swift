import Wire

/// The responses and the joint effects of a group. Each member is evaluated on the cells that the members before it have left.
struct GroupEvaluation {
    /// One for each member. All of them hold only if the effects commit.
    private(set) var responses: [Message] = []
    /// The last cell of each key that changes.
    private(set) var cells: [Key: Cell] = [:]
    /// At most one for each partition.
    private(set) var batches: [VotePlan.Batch] = []

    /// Throws only for a shared group, whose members then run alone.
    init(_ group: TransactionGroup, found: [Key: FoundCell], attempt: Ballot, outcomeTtlMs: UInt64)
        throws(TransactionError)
    {
        guard group.isShared else {
            cells = evaluate(group.first, on: found, attempt: attempt, outcomeTtlMs: outcomeTtlMs)
            return
        }
        var present = found
        for (index, member) in group.members.enumerated() {
            if member.hasLeftGroup, !TransactionMutation.refusedMemberCommits.isOn {
                responses.append(.error(ErrorMessage(code: .contended, detail: "the request has passed its deadline")))
                continue
            }
            for key in member.turnKeys {
                present[key]?.ballot = try found[key]?.version(beforeLast: group.members.count - 1 - index) ?? .zero
            }
            let changed = evaluate(member, on: present, attempt: attempt, outcomeTtlMs: outcomeTtlMs)
            for key in member.turnKeys {
                guard var cell = changed[key] else { continue }
                // Only the last cell is stored, so no replica ever has an earlier member's version.
                cell.base = found[key]?.cell.version
                cells[key] = cell
                guard !TransactionMutation.memberMissesEarlierWrites.isOn else { continue }
                present[key]?.cell = cell
                present[key]?.endMs = cell.expiryMs
            }
        }
        let parts = exchange(&batches, with: [])
        for partition in group.partitions { try join(parts.filter { $0.partition == partition }) }
    }

    var hasEffects: Bool { !cells.isEmpty || !batches.isEmpty }

    /// Appends a member's response and batches, and returns its cells.
    private mutating func evaluate(
        _ member: TransactionRequest, on present: [Key: FoundCell], attempt: Ballot, outcomeTtlMs: UInt64
    ) -> [Key: Cell] {
        if let idempotency = member.body.idempotency, let stored = present[idempotency.key]?.value,
            !TransactionMutation.memberIgnoresOutcome.isOn
        {
            responses.append(StoredOutcome.replay(stored, digest: idempotency.digest))
            return [:]
        }
        do throws(TransactionError) {
            let evaluation = try TransactionEvaluation(
                member.body, found: present, attempt: attempt, outcomeTtlMs: outcomeTtlMs
            )
            responses.append(.transacted(evaluation.response))
            batches += evaluation.batches
            return evaluation.cells
        } catch {
            responses.append(.error(error.message))
            return [:]
        }
    }

    /// Appends one batch with the records of a partition's parts, which all have the attempt's tag.
    private mutating func join(_ parts: [VotePlan.Batch]) throws(TransactionError) {
        guard parts.count > 1, let first = parts.first else {
            batches += parts
            return
        }
        do throws(WireError) {
            var records: [Record] = []
            for part in parts { records += try part.batch.records() }
            if TransactionMutation.groupReordersRecords.isOn { records.reverse() }
            let batch = try RecordBatch(records: records).renumbered(producerID: 0, sequence: first.batch.sequence)
            batches.append(VotePlan.Batch(partition: first.partition, batch: batch))
        } catch { throw TransactionError(.transactionTooLarge, "the records do not fit one batch: \(error)") }
    }
}

extension FoundCell {
    /// The version for the member that has `count` members after it. Versions rise from member to member, and lie between the stored
    /// version and the attempt's id, where no other write can take effect.
    ///
    /// A ballot counts as one number of 128 bits here. Node ids are odd, so an odd distance yields no node's ballot.
    fileprivate func version(beforeLast count: Int) throws(TransactionError) -> Ballot {
        guard count > 0, !TransactionMutation.membersShareVersion.isOn else { return ballot }
        let (node, borrows) = ballot.node.rawValue.subtractingReportingOverflow(UInt64(count) << 8 - 1)
        let version = Ballot(time: HybridTime(ballot.time.rawValue - (borrows ? 1 : 0)), node: NodeID(node))
        guard version > cell.version else { throw TransactionError(.contended, "a key has no room for more versions") }
        return version
    }
}
