/// One of the limits that a floor can have. The raw values are their names in JSON.
package enum Limit: String, CaseIterable, Sendable {
    case kw
    case kwMin = "kw_min"
    case amp
    case ampMin = "amp_min"
    case voltMax = "volt_max"
    case voltMin = "volt_min"
    case dkwh

    /// The limits that a building's default must have.
    package static let required: [Limit] = [.kw, .amp, .voltMin, .voltMax, .dkwh]
    /// The limits that a single phase can have.
    package static let ofPhases = allCases.filter { $0 != .dkwh }
    /// Each lower limit with its upper one.
    static let pairs: [(lower: Limit, upper: Limit)] = [(.kwMin, .kw), (.ampMin, .amp), (.voltMin, .voltMax)]

    /// The alert that a value beyond the limit raises.
    package var alertType: AlertType {
        switch self {
        case .kw: .kwOver
        case .kwMin: .kwUnder
        case .amp: .ampOver
        case .ampMin: .ampUnder
        case .voltMax: .voltOver
        case .voltMin: .voltUnder
        case .dkwh: .dkwhOver
        }
    }

    package var metric: Metric {
        switch self {
        case .kw, .kwMin: .kw
        case .amp, .ampMin: .amp
        case .voltMax, .voltMin: .volt
        case .dkwh: .dkwh
        }
    }

    /// Whether values above the limit are the fault.
    package var isUpper: Bool { self != .kwMin && self != .ampMin && self != .voltMin }

    /// Whether the floor's limit applies to each phase instead of their total: a fuse and a supply voltage belong to one conductor.
    var isPerConductor: Bool { metric == .amp || metric == .volt }

    /// The values that the limit may have. An upper limit must also be above 0.
    package func range(within limits: ReadingLimits) -> ClosedRange<Double> {
        switch metric {
        case .kw: limits.kw
        case .amp: 0...limits.amp.upperBound
        case .volt: limits.volt
        case .dkwh: limits.kwh
        }
    }
}

/// A phase of the supply. The cases are in the order of ``Reading/phases``.
package enum PhaseName: String, CaseIterable, Codable, Sendable {
    case l1 = "L1"
    case l2 = "L2"
    case l3 = "L3"
}
