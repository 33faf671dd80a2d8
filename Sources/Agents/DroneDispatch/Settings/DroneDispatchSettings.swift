import Settings

/// The settings of DroneDispatch that gateways and all agents share.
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

    static let wakeAfter = Setting.duration(
        .fleet, "wake-after", default: "500ms", in: 0...3_600_000, unit: "ms",
        "A delivery that has waited this long without a drone activates an inactive drone.")
    static let retireAfter = Setting.duration(
        .fleet, "retire-after", default: "10m", in: 1_000...86_400_000,
        "An idle drone that was not needed for this long is deactivated.")
    static let reposition = Setting.toggle(
        .fleet, "reposition", default: true,
        "Send drones to the charge points near recent pick-ups. This shortens deliveries and costs some empty flights.")
    static let lookAhead = Setting.duration(
        .fleet, "look-ahead", default: "5m", in: 0...3_600_000,
        "A delivery may wait for a better drone that will be free within this flight time. 0 assigns a free drone at once."
    )

    static let overtaking = Setting.duration(
        .fleet, "overtaking", default: "30m", in: 60_000...86_400_000,
        "An order never loses a drone to one of its priority that was placed this much later, unless that one's window is closing."
    )
    static let separation = Setting.toggle(
        .fleet, "separation", default: true,
        "Keep drones apart: each flight gets a height and a time of departure, and waits on the ground until then.")
    static let silentAfter = Setting.duration(
        .fleet, "silent-after", default: "30s", in: 1_000...3_600_000,
        "A drone under way that has not reported for this long is out of service; what it has not picked up goes to another."
    )
    static let offRoute = Setting.number(
        .fleet, "off-route", default: 150, in: 10...10_000, unit: "m",
        "A vehicle raises an alert at this distance from its route, or from a pick-up or drop-off that it reports.")

    /// In the order of the reference.
    static let rules: [SettingDefinition] =
        [reserve.definition, lowBattery.definition, city.definition, energyModel.definition, flightSpeed.definition]
        + RoutingSettings.all
        + [
            wakeAfter.definition, retireAfter.definition, reposition.definition, lookAhead.definition,
            overtaking.definition, separation.definition,
            silentAfter.definition, offRoute.definition,
        ]
}

extension SettingSection {
    static let fleet = SettingSection("fleet", title: "DroneDispatch")
}
