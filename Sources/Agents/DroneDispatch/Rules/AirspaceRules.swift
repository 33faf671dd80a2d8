/// The heights between which a no-fly area applies.
package struct AltitudeBand: Sendable, Hashable {
    /// The level that a height is measured from.
    package enum Reference: String, Sendable {
        case ground = "AGL"
        case seaLevel = "AMSL"
        case ellipsoid = "WGS84"
    }

    /// A height with the level that it is measured from.
    package struct Limit: Sendable, Hashable {
        package var metres: Double
        package var reference: Reference

        package init(metres: Double, reference: Reference = .ground) {
            self.metres = metres
            self.reference = reference
        }
    }

    /// Sea level is nowhere higher above the WGS84 ellipsoid than this.
    private static let geoidMaxM = 90.0

    /// Nil: the ground.
    package var lower: Limit?
    /// Nil: unlimited.
    package var upper: Limit?

    package init(lower: Limit? = nil, upper: Limit? = nil) {
        self.lower = lower
        self.upper = upper
    }

    /// Whether a height above ground may lie in the band. A limit that cannot be compared with it excludes nothing.
    /// - Parameter highestGroundM: see ``AirspaceRules/highestGroundM``.
    package func contains(altitudeM: Double, highestGroundM: Double? = nil) -> Bool {
        max(0, altitudeM) >= floorM(highestGroundM: highestGroundM) && altitudeM <= ceilingM
    }

    /// The lowest height above ground at which the band may begin.
    fileprivate func floorM(highestGroundM: Double?) -> Double {
        guard let lower else { return 0 }
        switch lower.reference {
        case .ground: return lower.metres
        case .seaLevel: return highestGroundM.map { lower.metres - $0 } ?? 0
        case .ellipsoid: return highestGroundM.map { lower.metres - $0 - Self.geoidMaxM } ?? 0
        }
    }

    /// The greatest height above ground at which the band may end. Some publishers write 0 for a missing limit.
    fileprivate var ceilingM: Double {
        guard let upper, upper.reference == .ground, upper.metres > 0 else { return .infinity }
        return upper.metres
    }

    var problem: String? {
        guard let lower, let upper, lower.reference == upper.reference, lower.metres > upper.metres else { return nil }
        return "its lower limit, \(lower.metres) m, is above its upper limit, \(upper.metres) m"
    }
}

/// How a fleet keeps clear of no-fly areas.
package struct AirspaceRules: Sendable, Hashable {
    /// The consequence of an area's altitude band for the fleet.
    package enum Effect: Sendable {
        /// The area lies above the cruise.
        case none
        /// The area lies below the cruise: drones fly over it, but neither take off nor land in it.
        case noLanding
        case noFlight
    }

    /// The upper end stays below ``NoFlyArea/clipBeltM``, so that clipping never takes a border away that routes must avoid.
    package static let marginRangeM = 1.0...500.0
    /// The height that the cruise keeps from a band above or below it.
    package static let verticalMarginM = 10.0
    /// The height between two levels at which drones cruise.
    static let levelStepM = 15.0
    /// Bounds the work of a search, and the airspaces that a city prepares.
    private static let levelsMax = 16

    /// The distance that routes keep from every area.
    package var marginM: Double
    /// Above ground.
    package var cruiseAltitudeM: Double
    /// No level is higher, except the cruise altitude itself.
    package var ceilingM: Double
    /// An area is in force for this long before it becomes active, so that flights under way have left it by then.
    package var leadMs: Int64
    /// The elevation of the highest ground in the city. Without it, a floor above sea level counts as the ground.
    package var highestGroundM: Double?

    package init(
        marginM: Double = 30, cruiseAltitudeM: Double = 60, leadMs: Int64 = 300_000, highestGroundM: Double? = nil,
        ceilingM: Double = 120
    ) {
        self.ceilingM = ceilingM
        self.marginM = marginM
        self.cruiseAltitudeM = cruiseAltitudeM
        self.leadMs = leadMs
        self.highestGroundM = highestGroundM
    }

    /// The heights at which drones cruise, from the cruise altitude upwards.
    var levelsM: [Double] {
        Array(
            stride(from: cruiseAltitudeM, through: max(cruiseAltitudeM, ceilingM), by: Self.levelStepM).prefix(
                Self.levelsMax))
    }

    func level(nearest altitudeM: Double) -> Double {
        levelsM.min { abs($0 - altitudeM) < abs($1 - altitudeM) } ?? cruiseAltitudeM
    }

    /// A band counts with ``verticalMarginM`` more at both ends.
    package func effect(of band: AltitudeBand) -> Effect {
        if band.floorM(highestGroundM: highestGroundM) > cruiseAltitudeM + Self.verticalMarginM { return .none }
        return band.ceilingM < cruiseAltitudeM - Self.verticalMarginM ? .noLanding : .noFlight
    }
}

extension FleetSettings {
    package var airspace: AirspaceRules {
        AirspaceRules(
            marginM: marginM, cruiseAltitudeM: cruiseAltitudeM, leadMs: areaLeadMs, highestGroundM: highestGroundM,
            ceilingM: ceilingM)
    }
}
