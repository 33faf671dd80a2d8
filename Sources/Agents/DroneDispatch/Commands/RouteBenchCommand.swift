import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import Wire

/// `stormo bench routes`: times the route planner among random no-fly areas.
struct RouteBenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "routes",
        abstract: "Time the loading of random no-fly areas, and the planning of routes among them.",
        discussion: """
            The areas are circles, concave polygons, round polygons of 64 corners and rings, of 50 to 250 m radius. They may \
            overlap. Routes join random places outside them, anywhere in the city. LOAD is the time to check the areas and \
            prepare the planner, without reading a file. No cluster is needed.
            """)

    @Option(help: "No-fly areas. Repeat the option for more rows.") var areas = [500, 5_000]
    @Option(help: "Side of the square city, in km. Default: five areas per km², which is 10 km for 500 areas.")
    var side: Double?
    @Option(help: "Routes to plan.") var routes = 500
    @Option(help: "The same seed draws the same areas and places.") var seed: UInt64 = 1
    @OptionGroup var format: OutputOptions

    /// Places that are drawn for each end of a route, at most.
    private static let drawsMax = 1_000

    func validate() throws {
        guard areas.allSatisfy((1...City.areasMax).contains), (1...100_000).contains(routes),
            (1...200).contains(side ?? 1)
        else {
            throw ValidationError("expected 1 to \(City.areasMax) areas, 1 to 100000 routes, and a side of 1 to 200 km")
        }
    }

    func run() throws {
        let results = try areas.map(measure)
        var table = TextTable(
            ["AREAS", "SIDE", "LOAD", "DETOURS", "NO ROUTE", "ROUTE P50", "P99", "MAX"].map { .init($0, right: true) })
        func ms(_ value: Double) -> String { "\(Text.fixed(value, digits: 2)) ms" }
        for row in results {
            table.add([
                "\(row.areas)", "\(Text.fixed(row.sideKm, digits: 1)) km", ms(row.loadMs), "\(row.detours)",
                "\(row.unreachable)", ms(row.p50Ms), ms(row.p99Ms), ms(row.maxMs),
            ])
        }
        format.print(results, items: results, lines: table.lines)
    }

    private struct Result: Encodable, Sendable {
        let areas: Int
        let sideKm: Double
        let loadMs: Double
        let detours: Int
        let unreachable: Int
        let p50Ms: Double
        let p99Ms: Double
        let maxMs: Double
    }

    private func measure(count: Int) throws -> Result {
        let sideKm = side ?? max(1, (Double(count) / 5).squareRoot())
        var random = RandomAreas(center: City.rome.bounds.center, sideM: sideKm * 1_000, using: SplitMix64(seed: seed))
        let areas = random.areas(count: count, radiusM: 50...250)
        let (city, loadMs) = Self.timed {
            let city = City(bounds: random.bounds, zones: [], chargePoints: [], areas: areas)
            _ = city.problem
            return city
        }
        func place() throws -> GeoPoint {
            for _ in 0..<Self.drawsMax {
                let place = random.place()
                if !city.airspace.isForbidden(place) { return place }
            }
            throw ValidationError("\(count) areas cover the whole city: give a larger --side")
        }
        let plans = try (0..<routes).map { _ in
            let (from, to) = (try place(), try place())
            return Self.timed { city.airspace.route(from: from, to: to)?.count }
        }
        let times = plans.map(\.ms).sorted()
        return Result(
            areas: count, sideKm: sideKm, loadMs: loadMs, detours: plans.count { $0.value ?? 0 > 1 },
            unreachable: plans.count { $0.value == nil }, p50Ms: times[routes / 2], p99Ms: times[routes * 99 / 100],
            maxMs: times[routes - 1])
    }

    private static func timed<Value>(_ work: () -> Value) -> (value: Value, ms: Double) {
        let start = ContinuousClock.now
        let value = work()
        return (value, (ContinuousClock.now - start) / .milliseconds(1))
    }
}
