import NodeCore

/// Makes some of a store's reads fail with an I/O error.
struct ReadFailures {
    private let chance: Double
    private var dice: Dice

    init(chance: Double, dice: Dice) {
        self.chance = chance
        self.dice = dice
    }

    /// Throws when this read fails.
    mutating func read() throws(StoreError) {
        if dice.chance(chance) { throw .io("a read failed: Input/output error") }
    }
}
