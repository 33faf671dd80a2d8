extension Scenario {
    /// What the dice of zones are for.
    private static let zoneDice: UInt64 = 48

    /// In some scenarios several nodes share a zone, so that scans may do without a whole zone, or must not.
    mutating func drawZones() {
        var dice = Dice(seed: seed, Self.zoneDice)
        if nodes > 3, dice.chance(0.5) { zones = dice.chance(0.5) ? 2 : 3 }
    }
}
