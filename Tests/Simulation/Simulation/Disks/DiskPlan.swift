/// How the disks of a scenario fail beside its scripted faults. It has dice of its own.
struct DiskPlan {
    /// The chance that a read fails with an I/O error while the faults last; what is stored stays intact.
    let readFailureChance: Double
    /// Whether full disks accept deletions from their reserve.
    let hasReserve: Bool
    /// Whether all disks are full at the end, so that only deletions get the cluster out.
    let endsFull: Bool
    /// Whether all nodes restart on those full disks.
    let restartsFull: Bool
    /// The chance that a read misses memory.
    let missChance: Double
    /// The longest that a usual load takes while the faults last, in milliseconds.
    let loadMsMax: UInt64
    /// The chance that a load takes so long that its request may be too old afterwards.
    let stallChance: Double

    /// What the dice of disks are for.
    static let dice: UInt64 = 31

    init(seed: UInt64) {
        var dice = Dice(seed: seed, Self.dice)
        readFailureChance = dice.chance(0.15) ? dice.pick(0.002...0.1) : 0
        hasReserve = dice.chance(0.5)
        endsFull = dice.chance(0.2)
        restartsFull = dice.chance(0.5)
        missChance = dice.chance(0.35) ? dice.pick(0.02...1.0) : 0
        loadMsMax = dice.pick([(1, weight: 1), (5, weight: 2), (30, weight: 1)]) ?? 1
        stallChance = dice.chance(0.5) ? dice.pick(0.002...0.03) : 0
    }
}
