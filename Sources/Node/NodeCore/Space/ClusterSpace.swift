import Wire

/// Which nodes are short of disk space (docs/internals/storage.md). A coordinator refuses a write that they would
/// refuse, because a write that only a minority has taken has an unknown outcome. A stale report costs only a needless
/// refusal.
struct ClusterSpace {
    fileprivate static let ample = SpaceReport(isReadOnly: false, outcomePercent: 0)
    /// A report is repeated after this time, and lapses after three times as long.
    fileprivate static let repeatMs: UInt64 = 1_000

    /// Has no entry for a node with ample space. This node may be among them.
    fileprivate var reports: [(node: NodeID, report: SpaceReport, atMs: UInt64)] = []
    fileprivate var nextReportMs: UInt64 = 0
    fileprivate var census = SpaceCensus()

    var isAmple: Bool { reports.isEmpty }

    var isIdle: Bool { census.isIdle }

    var tally: SpaceTally { census.tally }

    func report(of node: NodeID) -> SpaceReport { reports.first { $0.node == node }?.report ?? Self.ample }

    mutating func record(_ report: SpaceReport, of node: NodeID, nowMs: UInt64) {
        reports.removeAll { $0.node == node }
        if report != Self.ample { reports.append((node, report, nowMs)) }
    }

    @inline(__always)
    mutating func recordStored(_ key: Key, from old: RegisterState, to new: RegisterState) {
        if key.isSystem { census.record(key, from: old.accepted?.cell, to: new.accepted?.cell) }
    }
}

extension NodeContext {
    /// Counts one page of system keys, and reports a shortage or its end to the peers.
    mutating func tickSpace() {
        countSystemKeys()
        space.census.expireOutcomes(atMs: wallMs)
        let nowMs = nowMs
        if !space.isAmple { space.reports.removeAll { $0.atMs + 3 * ClusterSpace.repeatMs <= nowMs } }
        let own = SpaceReport(
            isReadOnly: store.readOnlyReason != nil, outcomePercent: OutcomeBudget.level(at: outcomePercent))
        guard own != space.report(of: identity.id) || own != ClusterSpace.ample && nowMs >= space.nextReportMs else {
            return
        }
        space.record(own, of: identity.id, nowMs: nowMs)
        space.nextReportMs = nowMs + ClusterSpace.repeatMs
        for node in peers.others {
            if !TransactionMutation.fullDiskUnreported.isOn { send(.spaceReport(own), to: node) }
        }
    }

    /// The replicas of a key that are short of space, if the other connected ones are too few without them.
    func indispensableReplicas(of key: Key, needsAll: Bool = false, where isShort: (SpaceReport) -> Bool) -> [NodeID] {
        guard !space.isAmple else { return [] }
        let set = replicaSet(of: key)
        let others = set.bits { peers.isConnected($0) && !isShort(space.report(of: $0)) }
        return set.isQuorum(others) && !needsAll ? [] : set.nodes.filter { isShort(space.report(of: $0)) }
    }

    var spaceGauges: [NodeStatistics.Item] {
        guard space.census.isComplete else { return [] }
        return [Statistic.outcomeBudgetUsed.item(outcomePercent)]
            + SystemKeys.Account.allCases.map { Statistic.bytes(of: $0).item(space.tally.bytes(of: $0)) }
    }

    private var outcomePercent: Int {
        OutcomeBudget.percentUsed(by: space.tally.outcomeBytes, spareBytes: store.spareBytes)
    }

    private mutating func countSystemKeys() {
        guard limits.transactions.searchesUnasked, ring != nil,
            let query = space.census.nextQuery(in: epoch, nowMs: nowMs),
            isLoaded(.registers(query), orPark: .job(.census))
        else { return }
        var page: RegisterPage?
        do throws(StoreError) { page = try store.registers(query) } catch {
            counters[.storeErrors] += 1
            _ = noticeDamage(error)
        }
        space.census.count(page, nowMs: nowMs)
    }
}
