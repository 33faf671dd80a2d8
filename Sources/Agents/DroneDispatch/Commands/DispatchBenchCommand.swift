import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import Wire

/// `stormo bench dispatch`: compares ways of dispatching on the same orders and the same fleet.
struct DispatchBenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dispatch", abstract: "Compare the dispatcher's choice with nearest-drone-first, on virtual time.",
        discussion: "The same random orders over the same fleet, played once for each policy. No cluster is needed.")

    @Option(help: "Drones.") var drones = 60
    @Option(help: "Orders.") var orders = 600
    @Option(help: "Orders a minute.") var perMinute = 4.0
    @Option(help: "Play one policy only: nearest_first or least_cost.") var policy: DispatchDay.Policy?
    @Option(help: "The same seed draws the same orders.") var seed: UInt64 = 1
    @OptionGroup var format: OutputOptions

    func validate() throws {
        guard (1...10_000).contains(drones), (1...100_000).contains(orders), perMinute > 0, perMinute <= 100_000 else {
            throw ValidationError("expected 1 to 10000 drones, 1 to 100000 orders, and a rate above 0")
        }
    }

    func run() throws {
        let settings = FleetSettings()
        var generator = SplitMix64(seed: seed)
        let source = OrderSource(city: .rome, weights: .marketplace, maxWeightKg: settings.heaviestPayloadKg)
        var arrivals = OrderArrivals(.poisson(perMinute: perMinute))
        let assignment = Assignment(settings: settings, city: .rome)
        var (recorded, elapsedMs) = ([RecordedOrder](), 0.0)
        while recorded.count < orders {
            elapsedMs += arrivals.nextGapMs(using: &generator)
            let demand = source.next(using: &generator)
            guard assignment.impossibility(of: demand) == nil else { continue }
            recorded.append(RecordedOrder(timeMs: Int64(elapsedMs), demand: demand))
        }
        let fleet = FleetPlan(drones: drones).make(city: .rome, nowMs: 0)
        let day = DispatchDay(city: .rome, settings: settings, drones: fleet, orders: recorded)
        let results = (policy.map { [$0] } ?? DispatchDay.Policy.allCases).map { Result($0, day.run($0)) }
        var table = TextTable([
            .init("POLICY"), .init("DELIVERED", right: true), .init("MEAN", right: true), .init("P95", right: true),
            .init("LOWEST BATTERY", right: true),
        ])
        for result in results {
            table.add([
                result.policy, "\(result.delivered)", Text.duration(ms: UInt64(result.meanMs)),
                Text.duration(ms: UInt64(result.p95Ms)), "\(Text.fixed(result.lowestBattery, digits: 1)) %",
            ])
        }
        var lines = table.lines
        if results.count > 1 {
            let gain = 1 - results[1].meanMs / max(1, results[0].meanMs)
            lines.append("mean time to delivery: \(Text.fixed(gain * 100, digits: 1)) % shorter")
        }
        format.print(results, items: results, lines: lines)
    }

    /// What `-o json` has for each policy.
    private struct Result: Encodable, Sendable {
        let policy: String
        let delivered: Int
        let meanMs: Double
        let p95Ms: Int64
        let lowestBattery: Double

        init(_ policy: DispatchDay.Policy, _ outcome: DispatchDay.Outcome) {
            self.policy = policy.rawValue
            delivered = outcome.durationsMs.count
            meanMs = outcome.meanMs ?? 0
            p95Ms = ServiceLevels.Quantiles(outcome.durationsMs).p95 ?? 0
            lowestBattery = outcome.lowestBattery
        }
    }
}

extension DispatchDay.Policy: ExpressibleByArgument {}
