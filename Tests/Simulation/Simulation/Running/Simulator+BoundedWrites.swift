import NodeCore
import Wire

/// Writes with a bound on their version. The histories count a refused one as never done.
extension Simulator {
    /// How long before it is sent an operation is stamped, if it is bounded. Old stamps bring the bound within reach of a retry.
    func boundedStampAgeMs(of planned: PlannedOperation) -> UInt64? {
        guard isStormy, scenario.hasBoundedWrites else { return nil }
        switch planned.kind {
        case .put: return FrameHeader.versionBoundMs - planned.draw >> 16 % 40
        // A ballot that was promised with the previous change is past the bound only if the stamp is older still.
        case .putIfVersion: return FrameHeader.versionBoundMs - 40 + planned.draw >> 16 % 80
        default: return nil
        }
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
    /// Whether the scenario's plain puts and compare-and-sets are bounded.
    var hasBoundedWrites: Bool {
        var dice = Dice(seed: seed, Self.clientDice, 1 << 48)
        return dice.chance(0.1)
    }
}
