import NodeCore
import Wire

/// With every disk full, new keys are refused, locks work, and expired values and old tombstones go by themselves. The check has
/// keys of its own and draws no dice.
extension Simulator {
    private static let expiring = Key("full/expiring")
    /// One replica keeps an expired value of this key, which the others have overwritten.
    private static let overwritten = Key("full/overwritten")
    private static let lock = Key.system("lock/full")

    func workOnFullDisks() {
        guard DiskPlan(seed: scenario.seed).endsFull, scenario.workload == .registers, let ring = currentRing else {
            return
        }
        setFull([])
        for key in [Self.expiring, Self.overwritten] {
            write(key, .put(value: [1], ttlMs: 1_000, condition: .none), .all)
        }
        let replicas = ring.replicas(of: Self.overwritten.token).map(\.index)
        if replicas.count >= 3 { setFull([replicas[0]]) }
        write(Self.overwritten, .put(value: [2], ttlMs: nil, condition: .none), at: replicas[replicas.count - 1])
        setFull(Array(cluster.virtualNodes.indices))
        note("all disks are full again")

        let put = WriteRequest(
            key: Key("full/new"), consistency: .quorum, change: .put(value: [3], ttlMs: nil, condition: .none))
        if case .writeAnswer? = ask(0, .writeRequest(put)) { fail("full disks", "a new key is accepted") }
        if let token = write(Self.lock, .acquire(owner: "checker", ttlMs: 60_000), .serial)?.version {
            write(Self.lock, .renew(token: token, ttlMs: 60_000), .serial)
            write(Self.lock, .release(token: token), .serial)
        }
        expectOfAllStores("an expired value is not freed") {
            $0.registers[Self.expiring]?.accepted?.cell.content ?? .tombstone == .tombstone
        }
        cluster.run(forMs: 2 * scenario.limits.repair.sweepPauseMs)
        if cluster.stores.contains(where: { $0.registers[Self.overwritten]?.accepted?.cell.content == .tombstone }) {
            fail("full disks", "a live value was freed")
        }
        guard scenario.hasShortGrace else { return }
        expectOfAllStores("an old tombstone is not collected") { $0.registers[Self.expiring] == nil }
    }

    private func setFull(_ full: [Int]) {
        for (index, virtual) in cluster.virtualNodes.enumerated() {
            virtual.store.readOnlyReason = full.contains(index) ? "the disk is full" : nil
            virtual.store.hasReserve = true
        }
    }

    /// Repeats a write until it is answered without an error.
    @discardableResult
    private func write(_ key: Key, _ change: RegisterChange, _ consistency: Consistency = .quorum, at node: Int = 0)
        -> WriteAnswer?
    {
        let deadlineMs = cluster.nowMs + patienceMs
        while failures.isEmpty {
            let answer = ask(node, .writeRequest(WriteRequest(key: key, consistency: consistency, change: change)))
            if case .writeAnswer(let written)? = answer { return written }
            if cluster.nowMs >= deadlineMs { fail("full disks", "a write of \(key) is refused for \(patienceMs) ms") }
            cluster.run(forMs: 50)
        }
        return nil
    }

    private func expectOfAllStores(_ problem: String, _ holds: (MemoryStore) -> Bool) {
        let withinMs = patienceMs + 4 * scenario.limits.repair.fullDiskRepairPauseMs
        guard failures.isEmpty, !cluster.run(forMs: withinMs, until: { cluster.stores.allSatisfy(holds) }) else {
            return
        }
        fail("full disks", "\(problem) within \(withinMs) ms")
    }
}
