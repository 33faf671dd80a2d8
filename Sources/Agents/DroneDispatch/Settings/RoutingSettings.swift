import DroneDispatchRules
import Settings

/// The settings of route planning around the no-fly areas, which commands take too.
enum RoutingSettings {
    private static let margin = Setting.number(
        .fleet, "margin", default: 30, in: AirspaceRules.marginRangeM, unit: "m",
        "Distance that routes keep from every no-fly area. Give all gateways and agents the same value.")
    private static let cruiseAltitude = Setting.number(
        .fleet, "cruise-altitude", default: 60, in: 10...1_000, unit: "m",
        "Lowest height above ground at which drones cruise. A flight passes below an area that begins more than 10 m higher."
    )
    private static let ceiling = Setting.number(
        .fleet, "ceiling", default: 120, in: 10...1_000, unit: "m",
        "Greatest height above ground that a flight is given to keep it apart from others, unless --cruise-altitude is higher."
    )
    private static let groundElevation = Setting.number(
        .fleet, "ground-elevation", default: nil, in: -500...9_000, unit: "m",
        "Elevation of the city's highest ground above sea level. It is stored with the city, and the higher of the two counts. Default: unknown, so a no-fly area whose lower limit "
            + "is given above sea level is closed down to the ground.")
    private static let areaLead = Setting.duration(
        .fleet, "area-lead", default: "5m", in: 0...3_600_000,
        "Drones avoid a no-fly area for this long before it becomes active, so that they have left it by then.")

    static let all = [
        margin.definition, cruiseAltitude.definition, ceiling.definition, groundElevation.definition,
        areaLead.definition,
    ]

    static func configure(_ rules: inout FleetSettings, from settings: ResolvedSettings) throws(ConfigurationError) {
        rules.marginM = try settings.value(margin)
        rules.cruiseAltitudeM = try settings.value(cruiseAltitude)
        rules.ceilingM = try settings.value(ceiling)
        rules.highestGroundM = try settings.optional(groundElevation)
        rules.areaLeadMs = Int64(clamping: try settings.value(areaLead))
    }
}
