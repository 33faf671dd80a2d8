import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import Wire

/// `stormo bench failures`.
struct FailureBenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "failures", abstract: "Fly vehicles that fail in small towns, and check their true positions.",
        discussion: """
            The days run on virtual time and need no cluster. Exits with 1 if a vehicle that takes orders loses separation, \
            lands on another or runs empty, or if an order never arrives.

              stormo bench failures --hours 1000
              stormo bench failures --seed 17 --days 1 --trace
            """)

    @Option(help: "Stop after this many flight hours.") var hours = 100.0
    @Option(help: "Stop after this many days instead.") var days: Int?
    @Option(help: "The seed of the first day. Each further day takes the next one.") var seed: UInt64 = 1
    @Option(parsing: .upToNextOption, help: "Leave out these kinds of failure.") var without: [FailureDay.Failure] = []
    @Option(help: "Break a rule on purpose, to see that the checks notice.") var mutant: TrafficMutation?
    @Flag(help: "Print every vehicle at every second to standard error.") var trace = false
    @OptionGroup var format: OutputOptions

    private struct Result: Encodable, Sendable {
        var days = 0
        var flightHours = 0.0
        var delivered = 0
        var meanMs = 0.0
        var strayEncounters = 0
        var strayLandings = 0
        var violations: [String] = []

        mutating func add(_ world: VehicleWorld, seed: UInt64) {
            let totalMs = meanMs * Double(delivered) + Double(world.durationsMs.reduce(0, +))
            days += 1
            flightHours += Double(world.audit.flightSeconds) / 3_600
            delivered += world.durationsMs.count
            meanMs = totalMs / Double(max(1, delivered))
            strayEncounters += world.audit.strayEncounters
            strayLandings += world.audit.strayLandings
            violations += world.audit.violations.map { "seed \(seed), second \($0.second): \($0.detail)" }
        }
    }

    func validate() throws {
        guard hours > 0, hours <= 1_000_000, (1...1_000_000).contains(days ?? 1) else {
            throw ValidationError("--hours and --days are above 0, and at most 1000000")
        }
    }

    func run() throws {
        var result = Result()
        while days.map({ result.days < $0 }) ?? (result.flightHours < hours) {
            let seed = seed &+ UInt64(result.days)
            var random = SplitMix64(seed: seed)
            let day = FailureDay(failures: FailureDay.Failure.allCases.filter { !without.contains($0) }, using: &random)
            let world = trace ? day.fly(mutation: mutant) { Self.printTrace($0) } : day.fly(mutation: mutant)
            result.add(world, seed: seed)
        }
        let summary = [
            "\(result.days) days, \(Text.fixed(result.flightHours, digits: 0)) flight hours, \(result.violations.count) violations",
            "\(result.delivered) orders delivered, in \(Text.fixed(result.meanMs / 1_000, digits: 1)) s on average",
            "vehicles that took no orders: \(result.strayEncounters) met each other, \(result.strayLandings) landed on an occupied site",
        ]
        format.print(result, items: [result], lines: result.violations + summary)
        if !result.violations.isEmpty { throw ExitCode.failure }
    }

    private static func printTrace(_ world: VehicleWorld) {
        for line in FailureDay.trace(world) { Console.error(line) }
    }
}

extension FailureDay.Failure: ExpressibleByArgument {}
extension TrafficMutation: ExpressibleByArgument {}
