import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import WireTransport

/// `stormo fleet route`.
struct FleetRouteCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "route", abstract: "Show the route between two places, or the reason why there is none.",
        discussion: """
            Exits with 1 if there is no route. Pass --margin if the fleet does not use the default. Put -- before places with a \
            negative latitude.

              stormo fleet route 41.9028,12.4964 41.8902,12.4922
              stormo fleet route 45.46,9.17 45.48,9.21 --file milan.geojson
            """)

    @Argument(help: "The start: latitude,longitude.") var from: GeoPoint
    @Argument(help: "The end.") var to: GeoPoint
    @Option(help: "Plan in the city of this file instead of the fleet's. It needs no cluster.") var file: String?
    @Option(help: "Plan with the areas that are in force at this RFC 3339 time. Default: now.") var at: Moment?
    @OptionGroup var flags: SettingFlags<FleetScope>
    @OptionGroup var format: OutputOptions

    func run() async throws {
        let rules = try FleetScope.rules(flags)
        let city =
            if let file { try CityFile.city(path: file, rules: rules.airspace) } else {
                try await FleetSession(flags, rules: rules).run { try await $0.zones() }
            }
        let atMs = at?.milliseconds ?? Int64(SystemClock.wallMs)
        let found = RouteDocument(in: city.with(atMs: atMs), from: from, to: to)
        format.print(found, lines: lines(of: found))
        if found.route.isEmpty { throw ExitCode.failure }
    }

    private func lines(of found: RouteDocument) -> [String] {
        guard let length = found.length else {
            let until = found.until.map { " until \($0.text)" } ?? ""
            return ["no route (\(found.reason ?? "")): \(found.detail ?? "")\(until)"]
        }
        let summary = "\(Text.grouped(length)) m; the straight line is \(Text.grouped(from.distance(to: to))) m"
        return [summary] + found.route.map { "\($0.lat),\($0.lon)" }
    }
}
