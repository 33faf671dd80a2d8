import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings

/// `stormo fleet city`.
struct FleetCityCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "city", abstract: "Show the city, or fly over another one from now on.",
        discussion: """
            FILE is GeoJSON: points are charge points (property `places`: how many drones charge there at a time), polygons are \
            zones, or no-fly areas where their property `kind` is `no_fly`, or the bounds where it is `bounds`. Dispatcher, \
            simulator, gateways and maps follow within seconds.

              stormo fleet city milan.geojson --check
              stormo fleet city milan.geojson
            """)

    @Argument(help: "The file; left out, the city is shown.") var file: String?
    @Flag(help: "Only say whether the file can be used.") var check = false
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        let given = try file.map { try CityFile.city(path: $0) }
        if check, given == nil { throw ValidationError("--check needs a FILE") }
        var city = given
        var left = 0
        if !check {
            (city, left) = try await FleetSession(flags).run { fleet in
                if let given { try await fleet.change(city: given) }
                let city = try await fleet.zones()
                let left =
                    given == nil ? 0 : try await fleet.drones().count { !city.bounds.contains($0.value.position) }
                return (city, left)
            }
        }
        guard let city else { return }
        let summary =
            "\(city.zones.count) zones, \(city.chargePoints.count) charge points, \(city.noFly.count) no-fly areas, "
            + "\(Text.fixed(city.bounds.widthM / 1_000, digits: 1)) by \(Text.fixed(city.bounds.heightM / 1_000, digits: 1)) km"
        let done = check ? "can be used" : given == nil ? "" : "is the fleet's city now"
        format.print(
            ZonesConfig(city), lines: [file.map { "\($0) \(done): \(summary)" } ?? summary])
        guard left > 0 else { return }
        Console.error("note: \(left) drones are outside it: 'stormo fleet reset' has the simulated ones begin there")
    }
}
