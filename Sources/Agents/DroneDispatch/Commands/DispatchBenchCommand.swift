import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import Wire

/// `stormo bench dispatch`: compares ways of dispatching on the same orders and the same fleet.
struct DispatchBenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dispatch", abstract: "Compare the dispatcher's policy with two greedy rules, on virtual time.",
        discussion: """
            Each policy plays the same orders with the same fleet and the same charging rules. No cluster is needed.

              least_cost     the dispatcher's policy
              nearest_first  the oldest order gets the nearest free drone
              nearest_order  a free drone takes its nearest order

            Times run from order to drop-off. An order that is undelivered 24 hours after the last one counts with its wait until \
            then. The lower bound is the loaded flight alone, by the fastest class.

              stormo bench dispatch --sweep
              stormo bench dispatch --sweep --city milan.geojson --replay orders.csv --drones 20
            """)

    enum Demand: String, CaseIterable, ExpressibleByArgument {
        case scattered, shops
    }

    @Option(help: "Drones.") var drones = 60
    @Option(help: "Orders of each run.") var orders = 600
    @Option(help: "Orders a minute. Default: 4.") var perMinute: Double?
    @Flag(help: "Play every load from light to overload: 0.5 to 6 orders a minute for each 60 drones.") var sweep =
        false
    @Option(help: "Play one policy only.") var policy: DispatchDay.Policy?
    @Option(help: "The same seed draws the same orders.") var seed: UInt64 = 1
    @Option(help: "Pool this many runs, with consecutive seeds. Default: 3 with --sweep, else 1.") var runs: Int?
    @Option(help: "Where pick-ups are: anywhere in the zones, or mostly at five shops.") var demand = Demand.scattered
    @Option(
        help:
            "A file of orders to sample instead. Its times are stretched to the rate; its priorities and windows are ignored."
    )
    var replay: String?
    @Option(help: "A city file. Default: Rome.") var city: String?
    @Flag(inversion: .prefixedNo, help: "Let least_cost send drones towards recent demand.") var reposition = true
    @Flag(inversion: .prefixedNo, help: "Keep the drones apart, as the dispatcher does.") var separation = true
    @OptionGroup var format: OutputOptions

    /// Orders a minute for 60 drones, which keep up with about 2.5 scattered ones over Rome.
    private static let loads = [0.5, 1, 1.5, 2, 3, 4, 6]

    func validate() throws {
        guard (1...10_000).contains(drones), (1...100_000).contains(orders), perMinute ?? 1 > 0,
            perMinute ?? 1 <= 100_000
        else { throw ValidationError("expected 1 to 10000 drones, 1 to 100000 orders, and a rate above 0") }
        guard (1...100).contains(runs ?? 1) else { throw ValidationError("--runs is 1 to 100") }
        if sweep, perMinute != nil { throw ValidationError("--sweep chooses the rates: leave out --per-minute") }
    }

    func run() throws {
        var settings = FleetSettings()
        settings.policy.repositions = reposition
        let city = try city.map { try CityFile.city(path: $0) } ?? .rome
        let pattern = try pattern(over: city, settings)
        let rates = sweep ? Self.loads.map { $0 * Double(drones) / 60 } : [perMinute ?? 4]
        var loads: [[Result]] = []
        for rate in rates {
            if sweep { Console.error("load \(loads.count + 1) of \(rates.count)") }
            loads.append(try play(pattern, perMinute: rate, over: city, settings))
        }
        let results = Array(loads.joined())
        format.print(
            results, items: results, lines: Self.table(loads) + (policy == nil ? [""] + loads.map(Self.verdict) : []))
    }

    private func pattern(over city: City, _ settings: FleetSettings) throws -> OrderPattern {
        guard let replay else { return demand == .shops ? .shops : .scattered }
        let contents = try OrderFile(path: replay).orders(
            over: city, rules: settings, weights: .marketplace, seed: seed)
        if let complaint = contents.complaints.first {
            Console.error("note: \(contents.skipped) lines of \(replay) are skipped, such as \(complaint)")
        }
        return .recorded(contents.orders)
    }

    private func play(_ pattern: OrderPattern, perMinute: Double, over city: City, _ settings: FleetSettings) throws
        -> [Result]
    {
        let policies = policy.map { [$0] } ?? DispatchDay.Policy.allCases
        let fleet = FleetPlan(drones: drones).make(city: city, nowMs: 0)
        var outcomes = policies.map { _ in DispatchDay.Outcome() }
        var boundsMs: [Int64] = []
        for run in 0..<UInt64(runs ?? (sweep ? 3 : 1)) {
            let drawn = pattern.orders(orders, perMinute: perMinute, over: city, settings: settings, seed: seed &+ run)
            guard !drawn.isEmpty else { throw ValidationError("no drone can fly any of the orders over this city") }
            let day = DispatchDay(city: city, settings: settings, drones: fleet, orders: drawn)
            boundsMs += day.lowerBoundsMs
            for (index, policy) in policies.enumerated() {
                outcomes[index].add(day.run(policy, traffic: separation ? DispatchDay.Traffic() : nil))
            }
        }
        return zip(policies, outcomes).map { Result($0, $1, perMinute: perMinute, boundsMs: boundsMs) }
    }

    private static func table(_ loads: [[Result]]) -> [String] {
        let numbers = [
            "DELIVERED", "MEAN", "P95", "LOWEST BATTERY", "PER MINUTE", "UNDELIVERED", "KM/ORDER", "WH/ORDER",
        ]
        var table = TextTable([.init("POLICY")] + numbers.map { .init($0, right: true) })
        for result in loads.joined() {
            table.add([
                result.policy, "\(result.delivered)", time(result.meanMs), time(Double(result.p95Ms)),
                "\(Text.fixed(result.lowestBattery, digits: 1)) %", Text.fixed(result.perMinute, digits: 2),
                "\(result.undelivered)", Text.fixed(result.kmPerOrder, digits: 2),
                Text.fixed(result.whPerOrder, digits: 0),
            ])
        }
        return table.lines
    }

    /// Compares the dispatcher's mean and p95 each with the baseline that is better at it.
    private static func verdict(_ results: [Result]) -> String {
        guard let own = results.first(where: { $0.policy == DispatchDay.Policy.leastCost.rawValue }) else { return "" }
        func change(_ figure: (Result) -> Double) -> String {
            let best = results.filter { $0.policy != own.policy }.map(figure).min() ?? 0
            let gain = 1 - figure(own) / max(1, best)
            return "\(Text.fixed(abs(gain) * 100, digits: 1)) % \(gain < 0 ? "longer" : "shorter")"
        }
        return
            "\(Text.fixed(own.perMinute, digits: 2)) a minute: mean \(change(\.meanMs)) and p95 \(change { Double($0.p95Ms) }) "
            + "than the better baseline; lower bounds \(time(own.lowerBoundMeanMs)) and \(time(Double(own.lowerBoundP95Ms)))"
    }

    private static func time(_ ms: Double) -> String { Text.duration(ms: UInt64(ms)) }

    /// What `-o json` has for each policy at each load.
    private struct Result: Encodable, Sendable {
        let policy: String
        let perMinute: Double
        let delivered: Int
        let undelivered: Int
        let meanMs: Double
        let p95Ms: Int64
        let lowerBoundMeanMs: Double
        let lowerBoundP95Ms: Int64
        let kmPerOrder: Double
        let whPerOrder: Double
        let lowestBattery: Double

        init(_ policy: DispatchDay.Policy, _ outcome: DispatchDay.Outcome, perMinute: Double, boundsMs: [Int64]) {
            let orders = Double(outcome.durationsMs.count)
            self.policy = policy.rawValue
            self.perMinute = perMinute
            delivered = outcome.durationsMs.count - outcome.left
            undelivered = outcome.left
            meanMs = outcome.meanMs ?? 0
            p95Ms = ServiceLevels.Quantiles(outcome.durationsMs).p95 ?? 0
            lowerBoundMeanMs = Double(boundsMs.reduce(0, +)) / orders
            lowerBoundP95Ms = ServiceLevels.Quantiles(boundsMs).p95 ?? 0
            kmPerOrder = outcome.flownM / 1_000 / orders
            whPerOrder = outcome.energyWh / orders
            lowestBattery = outcome.lowestBattery
        }
    }
}

extension DispatchDay.Policy: ExpressibleByArgument {}
