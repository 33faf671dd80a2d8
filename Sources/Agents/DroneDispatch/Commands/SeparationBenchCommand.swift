import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings

/// `stormo bench separation`.
struct SeparationBenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "separation", abstract: "Fly the same days with and without separation, and measure the tracks.",
        discussion: """
            The days run on virtual time and need no cluster. A loss is a pair in the air within 30 m horizontally and 10 m \
            vertically. Exits with 1 if there is one despite separation.

              stormo bench separation --drones 500 --pads 50 --runs 3
            """)

    @Option(help: "Drones.") var drones = 60
    @Option(help: "Orders of each run. Default: 4 for each drone.") var orders: Int?
    @Option(help: "Orders a minute. Default: 1 for each 30 drones.") var perMinute: Double?
    @Option(help: "Add charge points at random places until the city has this many.") var pads = 0
    @Option(help: "Areas that close without notice, each for ten minutes.") var closures = 6
    @Option(help: "The share of the drones that take off late and fly slowly.") var late = 0.1
    @Option(help: "The same seed draws the same day.") var seed: UInt64 = 1
    @Option(help: "Days, with consecutive seeds.") var runs: UInt64 = 1
    @Option(help: "A city file. Default: Rome.") var city: String?
    @OptionGroup var format: OutputOptions

    private struct Result: Encodable, Sendable {
        let seed: UInt64
        let separation: Bool
        let losses: Int
        let closestM: Double?
        let meanMs: Double
        let undelivered: Int
        let emptied: Int
        let airborneMax: Int
        let congested: Int
    }

    func validate() throws {
        guard (1...10_000).contains(drones), (1...100_000).contains(orders ?? 1),
            (0.01...100_000).contains(perMinute ?? 1), (1...100).contains(runs)
        else {
            throw ValidationError(
                "expected 1 to 10000 drones, 1 to 100000 orders, 0.01 to 100000 a minute, and 1 to 100 runs")
        }
        guard (0...1_000).contains(pads), (0...100).contains(closures), (0...1).contains(late) else {
            throw ValidationError("--pads is 0 to 1000, --closures 0 to 100, and --late 0 to 1")
        }
    }

    func run() throws {
        let city = try city.map { try CityFile.city(path: $0) } ?? .rome
        var results: [Result] = []
        for run in 0..<runs {
            let trial = SeparationTrial(
                city: city, drones: drones, orders: orders ?? 4 * drones, perMinute: perMinute ?? Double(drones) / 30,
                pads: pads, closures: closures, lateShare: late, seed: seed &+ run)
            for separated in [false, true] {
                Console.error("day \(run + 1) of \(runs), \(separated ? "with" : "without") separation")
                let (outcome, audit, congested) = trial.fly(separated: separated)
                guard let meanMs = outcome.meanMs else {
                    throw ValidationError("no drone can fly any order over this city")
                }
                results.append(
                    Result(
                        seed: seed &+ run, separation: separated, losses: audit.losses, closestM: audit.closestM,
                        meanMs: meanMs, undelivered: outcome.left, emptied: outcome.emptied,
                        airborneMax: audit.airborneMax, congested: congested))
            }
        }
        format.print(results, items: results, lines: Self.lines(results))
        if results.contains(where: { $0.separation && $0.losses > 0 }) { throw ExitCode.failure }
    }

    private static func lines(_ results: [Result]) -> [String] {
        let names = [
            "SEED", "SEPARATION", "CLOSEST M", "MEAN S", "LOSSES", "UNDELIVERED", "EMPTIED", "MOST IN THE AIR",
            "CONGESTED",
        ]
        var table = TextTable(names.map { .init($0, right: true) })
        for result in results {
            let closest: String = result.closestM.map { Text.fixed($0, digits: 1) } ?? "-"
            let counts: [String] = [
                result.losses, result.undelivered, result.emptied, result.airborneMax, result.congested,
            ].map { "\($0)" }
            table.add(
                [
                    "\(result.seed)", result.separation ? "on" : "off", closest,
                    Text.fixed(result.meanMs / 1_000, digits: 1),
                ] + counts)
        }
        func total(_ separation: Bool) -> Double {
            results.filter { $0.separation == separation }.map(\.meanMs).reduce(0, +)
        }
        let percent = (total(true) / total(false) - 1) * 100
        var lines =
            table.lines + ["", "separation changes the mean delivery time by \(Text.fixed(percent, digits: 1)) %"]
        if results.contains(where: { $0.congested > 0 }) {
            lines.append("the city is too dense in places: some flights waited more than five minutes")
        }
        return lines
    }
}
