import ApplicationKit
import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import StormoClient
import Tables
import WireTransport

/// `stormo fleet city`.
struct FleetCityCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "city", abstract: "Show the city, or load a city and its airspace from files.",
        discussion: """
            A FILE is GeoJSON, ED-318, ED-269, KML, KMZ or OpenAir. A city's file has charge points, and replaces the stored city. \
            It is refused if that would remove a no-fly area, unless you give --replace. In it, points are charge points (property `places`: how many drones charge \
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
            "Leave out a restriction that you are authorised to enter, by its id, name or number (#7, or FILE#7). Can be repeated.",
            valueName: "name"))
    var except: [String] = []
    @Option(
        help: ArgumentHelp(
            "Read a property as radius, lower, upper, start or end, or ignore it. A unit may follow, as in Zone=radius_km or Base=lower_ft_agl. Can be repeated.",
            valueName: "name=meaning"))
    var property: [String] = []
    @Option(help: "\(TextEncoding.help)") var encoding: String?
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
        if files.isEmpty, check || replace || radius != nil || !except.isEmpty || !property.isEmpty {
            throw ValidationError("\(check ? "--check" : "this option") needs a FILE")
        }
        if let bad = property.first(where: { PropertyMapping($0) == nil }) {
            throw ValidationError("--property \(bad): expected NAME=radius, lower, upper, start, end or ignore")
        }
        guard (1...100_000).contains(radius ?? 1) else { throw ValidationError("--radius must be 1 to 100000 metres") }
    }

    func run() async throws {
        let rules = try FleetScope.rules(flags)
        guard !files.isEmpty else {
            let city = try await FleetSession(flags, rules: rules).run { try await $0.zones() }
            return format.print(Output(city: city), lines: [Self.summary(of: city)])
        }
        let (read, options) = (try readFiles(), importOptions(rules))
        let session: FleetSession
        do { session = try FleetSession(flags, rules: rules) } catch let error as ConfigurationError where check {
            if read.contains(where: \.isCity) {
                print(try CityImport(read, options: options))
                return Console.error("note: it was not checked against the stored no-fly areas: \(error)")
            }
            let reports = try CityImport.reportsWithoutCity(read, options: options)
            let verdict = "the airspace can be read, but was not checked against a city: \(error)"
            return format.print(Output(reports: reports), lines: reports.flatMap(\.lines) + [verdict])
        }
        let (result, notes) = try await session.run { try await load(read, into: $0, options: options) }
        print(result)
        for note in notes { Console.error("note: \(note)") }
    }

    /// Stores the city of the files, unless they are only checked. The notes say what that means for the fleet.
    private func load(
        _ read: [CityFile], into fleet: FleetStore<StormoClient>, options: CityImport.Options
    ) async throws -> (CityImport, notes: [String]) {
        // A city's file also replaces a stored city that is damaged.
        var stored: City?
        do throws(FleetStoreError) { stored = try await fleet.publishedCity() } catch {
            guard case .damaged = error, read.contains(where: \.isCity) else { throw error }
        }
        let base = replace && !read.contains(where: \.isCity) ? stored?.with(areas: [], atMs: options.nowMs) : stored
        var options = options
        options.replacesAreas = replace
        if options.rules.highestGroundM == nil, !read.contains(where: \.isCity) {
            options.rules.highestGroundM = stored?.airspace.rules.highestGroundM
        }
        let result = try CityImport(read, stored: base, options: options)
        let opened = stored.map(result.areasOpened) ?? []
        var notes = opened.isEmpty ? [] : ["these files remove or reduce \(Self.names(of: opened))"]
        guard opened.isEmpty || replace else {
            let problem =
                "would remove or reduce \(Self.names(of: opened)); give their files too, or --replace to open them"
            throw DocumentError(key: files.joined(separator: ", "), problem: problem, isFile: true)
        }
        guard !check else { return (result, notes) }
        if result.isNewCity {
            try await fleet.change(city: result.city) { present throws(FleetStoreError) in
                // Another command may have added areas meanwhile.
                guard replace || stored == nil || result.areasOpened(since: present).isEmpty else {
                    throw .contended("the city")
                }
            }
        } else {
            try await fleet.changeCity { present throws(FleetStoreError) in
                // Another command's areas would be lost.
                guard present.areas == stored?.areas, present.bounds == stored?.bounds else {
                    throw .contended("the city")
                }
                return result.city
            }
        }
        let outside = try await fleet.drones().count { !result.city.bounds.contains($0.value.position) }
        if outside > 0 {
            notes.append("\(outside) drones are outside it: 'stormo fleet reset' has the simulated ones begin there")
        }
        return (result, notes)
    }

    private func readFiles() throws -> [CityFile] {
        let encoding = try TextEncoding(encoding)
        var progress = LiveLine()
        defer { progress.clear() }
        var read: [CityFile] = []
        for path in files {
            progress.show("reading \(path)", change: nil)
            read.append(
                try CityFile(path: path, mappings: property.compactMap(PropertyMapping.init), encoding: encoding))
        }
        return CityFile.settled(read, hasRadius: radius != nil)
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
        let notes = result.notes.map { "note: \($0)" }
        format.print(
            Output(city: result.city, reports: result.reports),
            lines: [summary] + result.reports.flatMap(\.lines) + notes.map(TerminalText.line))
    }

    private static func names(of areas: [NoFlyArea]) -> String {
        let names = areas.prefix(5).map(\.name.quoted).joined(separator: ", ")
        return TerminalText.line(
            "the stored no-fly areas \(names)\(areas.count > 5 ? " and \(areas.count - 5) more" : "")")
    }

    private static func summary(of city: City) -> String {
        "\(city.zones.count) zones, \(city.chargePoints.count) charge points, \(city.areas.count) no-fly areas, "
            + "\(Text.fixed(city.bounds.widthM / 1_000, digits: 1)) by \(Text.fixed(city.bounds.heightM / 1_000, digits: 1)) km"
            + " around \(city.bounds.center.rounded)"
    }
}
