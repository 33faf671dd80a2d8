import ApplicationKit
import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import WireTransport

/// `stormo fleet city`.
struct FleetCityCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "city", abstract: "Show the city, or load a city and its airspace from files.",
        discussion: """
            A FILE is GeoJSON, ED-318, ED-269, KML or KMZ. A city's file has charge points, and replaces the stored city \
            with all its published airspace. In it, points are charge points (property `places`: how many drones charge \
            there at a time) and polygons are zones, unless their property `kind` is `no_fly` or `bounds`, or other \
            properties mark a restriction. In a file without a city every feature is a no-fly area, and is added to the \
            city of the other files or to the stored city. A restriction that cannot be obeyed refuses all files, and \
            the fleet keeps its airspace. Dispatcher, simulator, gateways and maps follow within seconds.

              stormo fleet city milan.geojson italy-ed318.json --check
              stormo fleet city milan.geojson italy-ed318.json
              stormo fleet city stadium.kml
              stormo fleet city helipads.geojson --radius 300
            """)

    @Argument(help: ArgumentHelp("The files; without any, the city is shown.", valueName: "file"))
    var files: [String] = []
    @Flag(help: "Only report what the files would do, and change nothing.") var check = false
    @Flag(help: "Remove the stored city's no-fly areas before adding those of the files. Closures stay.")
    var replace = false
    @Option(
        help: ArgumentHelp("The radius of restrictions that are points or lines and have none.", valueName: "metres"))
    var radius: Double?
    @Option(
        help: ArgumentHelp(
            "Leave out a restriction that you are authorised to enter, by its id, name or number (#7). Can be repeated.",
            valueName: "name"))
    var except: [String] = []
    @OptionGroup var flags: SettingFlags<FleetScope>
    @OptionGroup var format: OutputOptions

    /// The city as `GET /zones` returns it, and the reports under `files`.
    private struct Output: Encodable {
        var city: City?
        var reports: [AirspaceReport] = []

        private enum CodingKeys: CodingKey { case files }

        func encode(to encoder: any Encoder) throws {
            try city.map { ZonesConfig($0) }?.encode(to: encoder)
            var container = encoder.container(keyedBy: CodingKeys.self)
            if !reports.isEmpty { try container.encode(reports, forKey: .files) }
        }
    }

    func validate() throws {
        if files.isEmpty, check || replace || radius != nil || !except.isEmpty {
            throw ValidationError("\(check ? "--check" : "this option") needs a FILE")
        }
        guard (1...100_000).contains(radius ?? 1) else { throw ValidationError("--radius must be 1 to 100000 metres") }
    }

    func run() async throws {
        var rules = FleetSettings()
        try RoutingFeature.configure(&rules, from: CommandContext(flags).settings)
        guard !files.isEmpty else {
            let city = try await FleetSession(flags).run { try await $0.zones() }
            return format.print(Output(city: city), lines: [Self.summary(of: city)])
        }
        let (read, options) = (try readFiles(), importOptions(rules))
        let hasCity = read.contains(where: \.isCity)
        if check, hasCity { return print(try CityImport(read, options: options)) }
        let session: FleetSession
        do { session = try FleetSession(flags) } catch let error as ConfigurationError where check {
            let reports = try CityImport.reportsWithoutCity(read, options: options)
            let verdict = "the airspace can be read, but was not checked against a city: \(error)"
            return format.print(Output(reports: reports), lines: reports.flatMap(\.lines) + [verdict])
        }
        let (result, dronesOutside) = try await session.run { [check, replace] fleet in
            var stored = hasCity ? nil : try await fleet.zones()
            if replace { stored = stored?.with(areas: [], atMs: options.nowMs) }
            let result = try CityImport(read, stored: stored, options: options)
            guard !check else { return (result, 0) }
            try await fleet.change(city: result.city)
            let drones = try await fleet.drones()
            return (result, drones.count { !result.city.bounds.contains($0.value.position) })
        }
        print(result)
        guard dronesOutside > 0 else { return }
        Console.error(
            "note: \(dronesOutside) drones are outside it: 'stormo fleet reset' has the simulated ones begin there")
    }

    private func readFiles() throws(DocumentError) -> [CityFile] {
        var progress = LiveLine()
        defer { progress.clear() }
        var read: [CityFile] = []
        for path in files {
            progress.show("reading \(path)", change: nil)
            read.append(try CityFile(path: path))
        }
        return read
    }

    private func importOptions(_ rules: FleetSettings) -> CityImport.Options {
        var options = CityImport.Options(rules: rules.airspace, nowMs: Int64(SystemClock.wallMs))
        options.radiusM = radius
        options.exceptions = except
        return options
    }

    private func print(_ result: CityImport) {
        let verdict =
            check ? "can be used" : result.isNewCity ? "is the fleet's city now" : "is in the fleet's airspace now"
        let summary = "\(files.joined(separator: " + ")) \(verdict): \(Self.summary(of: result.city))"
        let notes = result.city.warnings.map { "note: \($0)" }
        format.print(
            Output(city: result.city, reports: result.reports),
            lines: [summary] + result.reports.flatMap(\.lines) + notes.map(TerminalText.line))
    }

    private static func summary(of city: City) -> String {
        "\(city.zones.count) zones, \(city.chargePoints.count) charge points, \(city.areas.count) no-fly areas, "
            + "\(Text.fixed(city.bounds.widthM / 1_000, digits: 1)) by \(Text.fixed(city.bounds.heightM / 1_000, digits: 1)) km"
            + " around \(city.bounds.center.rounded)"
    }
}
