import NodeCore
import Wire

/// Overwrites with a bound on their version. The histories count a refused one as never done.
extension Simulator {
    /// How long before it is sent an operation is stamped, if it is bounded. Old stamps bring the bound within reach of a retry.
    func boundedStampAgeMs(of planned: PlannedOperation) -> UInt64? {
        guard isStormy, scenario.hasBoundedWrites, planned.kind == .put else { return nil }
        return FrameHeader.versionBoundMs - planned.draw >> 16 % 40
    }

    /// No replica stores the value of a bounded write under a later version.
    func checkVersionBound(of state: RegisterState) {
        guard !versionBounds.isEmpty, let cell = state.accepted?.cell,
            let label = ValueBook.label(cell, family: .register), let bound = versionBounds[label],
            cell.content == .value(ValueBook.bytes(label)), cell.version.time > bound
        else { return }
        fail("bounds", "operation \(label) is stored with version \(cell.version.time), after its bound \(bound)")
    }
}

extension Scenario {
    /// Whether the scenario's plain puts are bounded.
    var hasBoundedWrites: Bool {
        var dice = Dice(seed: seed, Self.clientDice, 1 << 48)
        return dice.chance(0.1)
    }
}
