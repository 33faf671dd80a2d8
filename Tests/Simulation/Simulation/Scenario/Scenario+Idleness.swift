import NodeCore

extension Scenario {
    /// What the dice of idleness are for.
    private static let idlenessDice: UInt64 = 47

    /// In some scenarios nodes skip ticks and partitions rest after moments, so that faults meet both. In the others neither happens.
    mutating func drawIdleness() {
        var dice = Dice(seed: seed, Self.idlenessDice)
        let isOn = dice.chance(0.3)
        limits.idleTickMs = isOn ? dice.pick(20...100) : 0
        limits.partitions.restAfterMs = isOn ? dice.pick(20...200) : .max
        limits.partitions.restHeartbeatMs = dice.pick(200...1_000)
        limits.partitions.restVisitMs = isOn ? dice.pick(20...200) : 0
        // Two partitions are then many, and wait for each other.
        if isOn, workload == .logs, dice.chance(0.5) { limits.partitions.turnsMax = 1 }
    }
}
