import NodeCore

/// A disk loses the end of one log, and no progress mark shows it.
struct LostTail: Sendable {
    /// Which safeguard is left.
    enum Circumstance: CaseIterable, Sendable {
        /// All nodes restart and forget their high watermarks: the election must compare logs.
        case clusterRestarts
        /// The primary restarts and hears no other log's end: the followers must refuse to truncate.
        case comparisonFails
        /// A follower restarts: the primary must ship again what was acknowledged.
        case followerRestarts
    }

    let circumstance: Circumstance
    /// Since the end of the bootstrap, in milliseconds.
    let atMs: UInt64
    /// Decides where the log is cut.
    let draw: UInt64
}

/// Scenarios in which a disk returns to an earlier state.
extension Scenario {
    static let rollbackDice: UInt64 = 21
    static let lostTailDice: UInt64 = 22

    /// Adds restored disk images to a part of the scenarios. Each image is taken at `atMs` and restored `forMs` later.
    mutating func drawRollbacks() {
        var dice = Dice(seed: seed, Self.rollbackDice)
        // The promise floor of a restored node relies on clocks within their bound.
        guard dice.chance(aim == .collection ? 0.4 : 0.15), clocksAreTame else { return }
        kinds.insert(.rolledBackDisks)
        // A deletion is collected only after its grace period.
        let lengthsMs = aim == .collection ? limits.graceMs...limits.graceMs * 4 : 120...1_500
        for _ in 0..<dice.pick(1...4) {
            let node = dice.pick(0...nodes - 1)
            faults.append(
                ScriptedFault(
                    kind: .rolledBackDisks, atMs: dice.pick(0...(isDense ? 1_000 : 3_000)), forMs: dice.pick(lengthsMs),
                    node: node, other: node, amount: 0))
        }
        faults.sort { $0.atMs < $1.atMs }
    }

    /// Replaces all faults of a few scenarios by one lost tail. Records survive that fault, but not in every company.
    mutating func drawLostTail() {
        var dice = Dice(seed: seed, Self.lostTailDice)
        guard dice.chance(0.04), let circumstance = dice.pick(LostTail.Circumstance.allCases.map { ($0, weight: 1) })
        else { return }
        for kind in FaultKind.allCases { leaveOut(kind) }
        logs?.faults = []
        lostTail = LostTail(circumstance: circumstance, atMs: dice.pick(400...900), draw: dice.number())
    }
}
