import Settings

/// The settings of DroneDispatch that belong to no single ``FleetFeature``.
enum DroneDispatchSettings {
    static let reserve = Setting.number(
        .fleet, "reserve", default: 15, in: 0...99, unit: "%",
        "Battery charge that must be left when a drone lands at a charge point after a planned mission.")
    static let lowBattery = Setting.number(
        .fleet, "low-battery", default: 35, in: 0...100, unit: "%",
        "An idle drone below this charge goes to a charge point.")

    static let city = Setting.path(
        .fleet, "city",
        "GeoJSON file of the city when the cluster has none yet; `stormo fleet city FILE` changes it later. Default: Rome."
    )
    static let energyModel = Setting.path(
        .fleet, "energy-model",
        "File with the power that your drones take, as `stormo fleet calibrate FLIGHTS.csv --save FILE` writes it.")
    static let flightSpeed = Setting.number(
        .fleet, "flight-speed", default: nil, in: 0.01...1_000_000,
        "How much faster than real time drones fly and orders arrive. Default: as all agents (--speed).")

    /// The settings that gateways and all agents share, with those of every feature.
    static let rules: [SettingDefinition] =
        [reserve.definition, lowBattery.definition, city.definition, energyModel.definition, flightSpeed.definition]
        + DroneDispatchApplication.features.flatMap { $0.ruleSettings }
}

extension SettingSection {
    static let fleet = SettingSection("fleet", title: "DroneDispatch")
}
