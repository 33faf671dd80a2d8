import Wire

/// Limits the outcomes of idempotency keys to half of the disk space that other data leaves. A stored outcome is never dropped early:
/// a request that would add one is refused before it has any effect.
enum OutcomeBudget {
    /// The percentages from which large outcomes are refused, those of users who hold over a quarter of all, and every one.
    fileprivate static let levels: (large: UInt8, heavyUser: UInt8, all: UInt8) = (50, 90, 100)
    fileprivate static let smallBytesMax = 4 << 10
    /// The least budget, so that a disk which other data has filled is not blamed on outcomes.
    private static let bytesMin = 2 << 20

    static func percentUsed(by bytes: Int, spareBytes: Int) -> Int {
        100 * bytes / max(bytesMin, bytes / 2 + max(0, spareBytes) / 2)
    }

    /// Rounds down to a level, so that reports change rarely.
    static func level(at percent: Int) -> UInt8 {
        switch UInt8(clamping: percent) {
        case levels.all...: levels.all
        case levels.heavyUser...: levels.heavyUser
        case levels.large...: levels.large
        default: 0
        }
    }
}

extension NodeContext {
    /// Counts and returns the refusal of a new outcome; nil if the budget has room for it.
    mutating func outcomeRefusal(of key: Key, bytes: Int) -> ErrorMessage? {
        guard !space.isAmple, !TransactionMutation.outcomesUnbudgeted.isOn else { return nil }
        let levels = OutcomeBudget.levels
        let (level, subject) =
            if bytes > OutcomeBudget.smallBytesMax {
                (levels.large, "an outcome of \(bytes) bytes")
            } else if 4 * space.tally.outcomeBytes(ofUserOf: key) > space.tally.outcomeBytes {
                (levels.heavyUser, "another outcome of this user")
            } else {
                (levels.all, "another outcome")
            }
        guard let node = indispensableReplicas(of: key, where: { $0.outcomePercent >= level }).first else { return nil }
        counters[.outcomesRefused] += 1
        return ErrorMessage(
            code: .overloaded,
            detail: "the disk budget for idempotency keys on \(name(of: node)) has no room for \(subject), "
                + "so nothing was done: run 'stormo doctor'")
    }

    /// The same for the outcomes among a transaction's keys.
    mutating func outcomeRefusal(of request: Transact, writing cells: [Key: Cell], among keys: [Key]) -> ErrorMessage? {
        // Deletions and acknowledgements are the way out of a shortage. On full disks `TransactionAllowance` bounds them.
        let isCancellation = request.acks.isEmpty && request.writes.allSatisfy(\.key.isSystem)
        for key in keys where SystemKeys(key) == .outcome {
            if request.storesNoData, isCancellation || readOnlyRefusal(of: key) != nil { continue }
            if let error = outcomeRefusal(of: key, bytes: cells[key]?.contentBytes ?? 0) { return error }
        }
        return nil
    }

    /// A gateway claims an idempotency key before it runs the request. The response that replaces the claim is always stored.
    @inline(__always)
    mutating func claimRefusal(of operation: Operation, writing cell: Cell, over newest: Cell?) -> ErrorMessage? {
        guard !space.isAmple, SystemKeys(operation.key) == .response, operation.versions.isEmpty,
            cell.content != .tombstone, newest.flatMap({ steps.value(of: $0, atMs: operation.stampMs) }) == nil
        else { return nil }
        return outcomeRefusal(of: operation.key, bytes: cell.contentBytes)
    }
}
