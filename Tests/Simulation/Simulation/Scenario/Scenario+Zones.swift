import NodeCore

extension Scenario {
    /// What the dice of zones are for.
    private static let zoneDice: UInt64 = 48

    /// In some scenarios several nodes share a zone, so that scans may do without a whole zone, or must not.
    mutating func drawZones() {
        var dice = Dice(seed: seed, Self.zoneDice)
        if nodes > 3, dice.chance(0.5) { zones = dice.chance(0.5) ? 2 : 3 }
        guard distantNode != nil else { return }
        // The node is found distant, and returns, within a scenario's time.
        (limits.distance.marginMs, limits.distance.returnMs, limits.distance.reportLifeMs) = (
            8, dice.pick(0...300), 200
        )
        if zones == 1, dice.chance(0.7) { zones = 3 }
    }

    /// The node that is far from the others while the faults last, and what that adds to its round trips.
    var distantNode: (index: Int, roundTripMs: UInt64)? {
        var dice = Dice(seed: seed, Self.zoneDice, 1)
        let isDrawn = (workload.hasLogs || workload == .transactions) && dice.chance(0.1)
        return isDrawn ? (dice.pick(0...nodes - 1), dice.pick(10...30)) : nil
    }
}
