import DequeModule
import Wire

/// This node's slots, and the requests that wait for one.
struct SlotPool {
    /// A slot that was free at this version. If it has changed since, the commit is refused.
    struct Slot {
        let number: UInt8
        let key: Key
        /// Nil if it was never written.
        var version: Ballot?
    }

    /// The last one is used first, so that light load touches few registers.
    private var free: [Slot] = []
    /// Slots that must be read before they are used.
    private var unknown: Deque<(number: UInt8, dueMs: UInt64)>
    private var readsInFlight = 0
    private var waiting: Deque<UInt64> = []
    /// Set while the last read of a slot has failed.
    private(set) var failure: ErrorMessage?

    init(count: Int) { unknown = Deque((0..<count).map { (number: UInt8($0), dueMs: UInt64(0)) }) }

    var hasWaiting: Bool { !waiting.isEmpty }

    /// Slots that no attempt or plan of this run uses.
    var unusedCount: Int { free.count + unknown.count + readsInFlight }

    mutating func enqueue(_ request: UInt64) { waiting.append(request) }

    mutating func withdraw(_ request: UInt64) {
        if let index = waiting.firstIndex(of: request) { waiting.remove(at: index) }
    }

    /// Gives the first waiter a slot and an attempt's id, which is later than any that the slot has. Without a free slot it reads
    /// as many unknown ones as are needed.
    mutating func grant(_ context: inout NodeContext) -> (request: UInt64, slot: Slot, attempt: Ballot)? {
        guard hasWaiting else { return nil }
        // A commit that reaches too few replicas would have an unknown outcome.
        while let slot = free.last, context.hasLostQuorum(of: slot.key) {
            putBackUnknown(free.removeLast().number)
        }
        guard free.isEmpty else { return context.freshBallot().map { (waiting.removeFirst(), free.removeLast(), $0) } }
        while readsInFlight < waiting.count, let (number, dueMs) = unknown.first, dueMs <= context.nowMs {
            unknown.removeFirst()
            readsInFlight += 1
            let key = TransactionSlot.key(of: context.identity.id, number)
            context.start(.read(.quorum), key: key, for: .transaction(.ownSlot(number)))
        }
        return nil
    }

    mutating func finishRead(of number: UInt8, _ result: OperationResult, _ context: NodeContext) {
        readsInFlight -= 1
        failure = result.error.map { ErrorMessage(code: .noQuorum, detail: $0.detail) }
        guard case .read(let accepted) = result, let slot = try? TransactionSlot(accepted?.cell),
            slot.plan == nil || TransactionMutation.slotReusedWhileCommitted.isOn
        else { return putBackUnknown(number, dueMs: context.nowMs + context.limits.transactions.overdueMs / 4) }
        putBack(
            Slot(
                number: number, key: TransactionSlot.key(of: context.identity.id, number),
                version: accepted?.cell.version))
    }

    mutating func putBack(_ slot: Slot) { free.append(slot) }

    mutating func putBackUnknown(_ number: UInt8, dueMs: UInt64 = 0) { unknown.append((number, dueMs)) }
}
