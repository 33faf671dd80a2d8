import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings

/// `stormo fleet wind`.
struct FleetWindCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "wind", abstract: "Show or set the wind that the fleet plans with.",
        discussion: "  stormo fleet wind 8 --from 270\n  stormo fleet wind 0")

    @Argument(help: "Metres per second at the height of the cruise.") var speed: Double?
    @Option(help: "The direction from which it blows, in degrees clockwise from north.") var from: Double?
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func validate() throws {
        guard Wind.speedRangeMps.contains(speed ?? 0), (0...360).contains(from ?? 0) else {
            throw ValidationError("expected a speed of 0 to 60 m/s, and --from 0 to 360 degrees")
        }
        guard speed == 0 || (speed == nil) == (from == nil) else {
            throw ValidationError("give both a speed and --from")
        }
    }

    func run() async throws {
        let (speed, from) = (speed, from)
        let wind = try await FleetSession(flags).run { fleet -> WindDocument in
            guard let speed else { return try await fleet.wind() }
            return try await fleet.setWind(speedMps: speed, fromDegrees: from ?? 0)
        }
        let text = "\(Text.fixed(wind.speed, digits: 1)) m/s from \(Text.fixed(wind.from, digits: 0)) degrees"
        format.print(wind, lines: [wind.at.map { "\(text), set at \($0.text)" } ?? "no wind has been set"])
    }
}
