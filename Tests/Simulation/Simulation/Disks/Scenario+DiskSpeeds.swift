import NodeCore

/// Ordinary disks: promises in memory, syncs that are worth saving, and one disk that is slower than the others.
extension Scenario {
    private func diskDice(_ purpose: UInt64) -> Dice { Dice(seed: seed, DiskPlan.dice, purpose << 49) }

    /// The node whose disk is many times slower while the faults last.
    var slowerDisk: Int? {
        var dice = diskDice(1)
        return workload.hasLogs && syncMs.upperBound <= 3 && dice.chance(0.2) ? dice.pick(0...nodes - 1) : nil
    }

    /// Whether half of the nodes that go down say so first, and sync everything.
    var stopsOnPurpose: Bool {
        var dice = diskDice(2)
        return workload == .registers && dice.chance(0.15)
    }

    /// The time of a node's syncs while the faults last; nil for the cluster's.
    func ownSyncMs(of node: Int) -> ClosedRange<UInt64>? { node == slowerDisk ? 15...20 : nil }

    mutating func drawDiskLimits() {
        var dice = diskDice(3)
        if dice.chance(0.35) { limits.replica.unstoredPromisesMax = dice.chance(0.5) ? 0 : 2 }
        if dice.chance(0.3) {
            limits.disk.costlySyncUs = 1_000
            limits.disk.gatherDivisor = 1
            limits.disk.deferredEntryMs = dice.pick(10...200)
        }
        guard slowerDisk != nil else { return }
        limits.disk.reportIntervalMs = dice.pick(20...80)
        limits.disk.reportLifeMs = dice.pick(100...1_000)
    }
}
