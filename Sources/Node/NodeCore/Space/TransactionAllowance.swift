import Wire

/// Lets a replica with a full disk take part in transactions that only delete or acknowledge, and finish committed ones.
///
/// It does so only if the key has no quorum without it. A single full node would otherwise spend its reserve on ordinary traffic.
struct TransactionAllowance {
    private let growthBytesMax: Int
    private var growthBytes = 0

    init(growthBytesMax: Int) { self.growthBytesMax = growthBytesMax }

    /// Counts a change against the allowance. Returns false, and counts nothing, if the allowance does not cover it.
    mutating func spend(on key: Key, from old: RegisterState, to new: RegisterState, _ context: NodeContext) -> Bool {
        let (family, isHeld) = (SystemKeys(key), old.accepted?.cell.intent != nil)
        guard family?.onFullDisk == .forTransactions || isHeld || new.accepted == nil, context.store.acceptsDeletions,
            context.readOnlyRefusal(of: key) != nil
        else { return false }
        var growth = (new.accepted?.cell.contentBytes ?? 0) - (old.accepted?.cell.contentBytes ?? 0)
        if old.accepted == nil { growth += SpaceTally.rowBytes + key.bytes.count }
        guard growth <= 0 || growthBytes + growth <= growthBytesMax else { return false }
        growthBytes = max(0, growthBytes + growth)
        return true
    }

    /// The same for a vote, whose cells will grow by so many bytes.
    mutating func spend(_ growth: Int, on plan: VotePlan, _ context: NodeContext) -> Bool {
        guard plan.storesNoData, context.store.acceptsDeletions, growth <= 0 || growthBytes + growth <= growthBytesMax,
            plan.keys.contains(where: { context.readOnlyRefusal(of: $0.key) != nil })
        else { return false }
        growthBytes = max(0, growthBytes + growth)
        return true
    }

    static func growth(of key: Key, from old: RegisterState, to cell: Cell) -> Int {
        cell.contentBytes - (old.accepted?.cell.contentBytes ?? -(SpaceTally.rowBytes + key.bytes.count))
    }

    /// Restores the whole allowance, once the disk has room.
    mutating func reset() { growthBytes = 0 }
}

extension Transact {
    /// Whether it may run on full disks. A stored outcome would keep the values of its reads.
    var storesNoData: Bool {
        batches.isEmpty && writes.allSatisfy { $0.kind == .delete } && (reads.isEmpty || idempotency == nil)
            && !TransactionMutation.fullDiskRefusesCancellations.isOn
    }
}
