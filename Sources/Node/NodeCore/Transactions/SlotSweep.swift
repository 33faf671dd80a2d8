import Wire

/// Finds the plans whose coordinator has not finished them, so that their records appear although no client touches their keys.
///
/// The replica reports each slot that it stores. The store itself is searched once, for the plans of an earlier run.
struct SlotSweep {
    private struct Plan {
        let attempt: Ballot
        let sinceMs: UInt64
        var dueMs: UInt64
        var wasTried = false

        /// The slot's first living replica does not wait for a dead coordinator.
        func isDue(in slot: Key, _ context: NodeContext) -> Bool {
            dueMs <= context.nowMs
                || !wasTried && context.isDead(attempt.node)
                    && context.replicaSet(of: slot).nodes.first(where: context.peers.isAvailable) == context.identity.id
        }
    }

    private var plans: [Key: Plan] = [:]
    private var recovering: Set<Key> = []
    /// The search goes on after this key; nil once it has ended.
    private var searchedTo: [UInt8]?
    private var nextMs: UInt64 = 0

    init(limits: CoreLimits.Transactions) { searchedTo = limits.searchesUnasked ? [] : nil }

    var isIdle: Bool { plans.isEmpty && searchedTo == nil }

    /// Records the attempt whose plan a slot has; nil for a free slot.
    mutating func record(_ slot: Key, plannedBy attempt: Ballot?, _ context: NodeContext) {
        guard plans[slot]?.attempt != attempt else { return }
        // The replicas of a slot take turns, so that they do not collide on its keys.
        let overdueMs = context.limits.transactions.overdueMs
        plans[slot] = attempt.map { attempt in
            let turn = UInt64(context.replicaSet(of: slot).nodes.firstIndex(of: context.identity.id) ?? 0)
            return Plan(
                attempt: attempt, sinceMs: context.nowMs, dueMs: context.nowMs + overdueMs + turn * overdueMs / 5)
        }
    }

    /// Reads the overdue slots serially, which also settles a plan that only a minority has.
    mutating func tick(_ context: inout NodeContext) {
        guard !isIdle, context.nowMs >= nextMs, context.ring != nil, !TransactionMutation.noSweep.isOn else { return }
        let (limits, nowMs) = (context.limits.transactions, context.nowMs)
        nextMs = nowMs + limits.overdueMs / 10
        search(&context)
        let due = plans.filter { $0.value.isDue(in: $0.key, context) && !recovering.contains($0.key) }
            .sorted { ($0.value.dueMs, $0.key) < ($1.value.dueMs, $1.key) }
        for (slot, _) in due.prefix(limits.recoveriesMax - recovering.count) {
            recovering.insert(slot)
            plans[slot]?.wasTried = true
            context.start(.read(.serial), key: slot, for: .transaction(.overdueSlot(slot)))
        }
    }

    /// A plan is forgotten when the own copy of its slot changes, or when that copy is no longer a replica's.
    mutating func endRecovery(of slot: Key, _ context: NodeContext) {
        recovering.remove(slot)
        plans[slot]?.dueMs = context.nowMs + context.limits.transactions.overdueMs / 4
        if !context.replicaSet(of: slot).nodes.contains(context.identity.id) { plans[slot] = nil }
    }

    mutating func search(_ context: inout NodeContext) {
        while let after = searchedTo {
            let query = RegisterQuery(
                .keys(prefix: TransactionSlot.keyPrefix, after: after, isDescending: false),
                limit: WireLimits.scanItemsMax, bytesMax: context.limits.memory.pageBytes)
            guard context.isLoaded(.registers(query), orPark: .job(.slotSearch)) else { return }
            do throws(StoreError) {
                let page = try context.store.registers(query)
                for item in page.items { context.reportStored(item.key, item.state) }
                searchedTo = page.hasMore ? page.items.last?.key.bytes : nil
            } catch {
                context.counters[.storeErrors] += 1
                _ = context.noticeDamage(error)
                return
            }
        }
    }

    func gauges(_ context: NodeContext) -> [NodeStatistics.Item] {
        let ages = plans.values.map { context.nowMs - $0.sinceMs }.filter {
            $0 >= context.limits.transactions.overdueMs
        }
        return [
            Statistic.transactionsOverdue.item(ages.count),
            Statistic.transactionOverdueMs.item(ages.max() ?? 0),
        ]
    }
}
