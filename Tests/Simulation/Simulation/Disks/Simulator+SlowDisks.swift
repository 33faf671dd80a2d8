import NodeCore
import Wire

/// One disk hangs, and the cluster serves without it. Then all disks are slow, and no node withdraws.
extension Simulator {
    private static let probeKey = Key("slow-disks")

    func serveBesideSlowDisks() {
        guard scenario.hasSlowDisksAtEnd, let ring = currentRing, ring.replicas >= 3 else { return }
        let members = ring.members.map { Int($0.id.rawValue) - 1 }
        statistics.add(.faults, "hung disks")
        serveBesideHungDisk(of: members[0], through: members[1])
        guard failures.isEmpty else { return }
        note("all disks are slow")
        for index in cluster.virtualNodes.indices { cluster.setSync(of: index, toMs: 2 * scenario.limits.disk.slowMs) }
        write(through: members[1], forMs: 2_500) {
            guard let index = members.first(where: cluster.isWithdrawn) else { return }
            fail("slow disks", "n\(index + 1) withdraws, although all disks are equally slow")
        }
        for index in cluster.virtualNodes.indices { cluster.setSync(of: index, toMs: nil) }
        cluster.run(forMs: 2 * scenario.limits.operationTimeoutMs)
    }

    private func serveBesideHungDisk(of sick: Int, through healthy: Int) {
        note("n\(sick + 1)'s disk hangs")
        cluster.setSync(of: sick, toMs: 10_000_000)
        write(through: sick, forMs: 1_500) {}
        guard cluster.isWithdrawn(sick), putError(at: sick) == .notReady else {
            return fail("slow disks", "n\(sick + 1) takes clients although its disk hangs")
        }
        if let code = putError(at: healthy) { fail("slow disks", "a put beside a hung disk fails with \(code)") }
        for partition in logs.partitions.indices where failures.isEmpty {
            guard let present = configuration(of: partition), present.inSync.count > present.minInSync else { continue }
            insistOnPublishing(partition)
        }
        cluster.setSync(of: sick, toMs: nil)
        if !cluster.run(forMs: 2 * scenario.limits.disk.returnMs, until: { !cluster.isWithdrawn(sick) }) {
            fail("slow disks", "n\(sick + 1) stays withdrawn although its disk is back")
        }
        cluster.run(forMs: scenario.limits.disk.announcementMs)
    }

    /// Keeps the disks busy with puts whose outcome does not matter.
    private func write(through node: Int, forMs milliseconds: UInt64, check: () -> Void) {
        let endMs = cluster.nowMs + milliseconds
        while cluster.nowMs < endMs, failures.isEmpty {
            _ = putError(at: node)
            cluster.run(forMs: 20)
            check()
        }
    }

    private func putError(at node: Int) -> ErrorCode? {
        // The invariants tell writes apart by their values.
        cluster.run(forMs: 1)
        let change = RegisterChange.put(value: Array("\(cluster.nowMs)".utf8), ttlMs: nil, condition: .none)
        let request = WriteRequest(key: Self.probeKey, consistency: .quorum, change: change)
        switch ask(node, .writeRequest(request), stampMs: cluster.wallMs(of: node)) {
        case .writeAnswer?: return nil
        case .error(let error)?: return error.code
        default: return .outcomeUnknown
        }
    }
}

extension Scenario {
    /// Whether the scenario ends with a hung disk and with slow ones.
    var hasSlowDisksAtEnd: Bool {
        var dice = Dice(seed: seed, DiskPlan.dice, 1 << 48)
        return dice.chance(0.15) && groups == nil && queues == nil
    }
}
