import ApplicationKit
import DroneDispatchRules
import Logging
import ServiceLifecycle
import Settings

/// `stormo agent order-gen`.
enum OrderGeneratorAgent: Agent {
    static let name = "order-gen"
    static let summary = "Place orders: random ones, or those of a file."
    static let settings = DroneDispatchSettings.rules + ownSettings
    static let ownSettings =
        [
            orders.definition, atOnce.definition, pattern.definition, count.definition, replay.definition,
            again.definition, weights.definition,
        ] + replayOptions.map(\.setting.definition)

    fileprivate static let orders = Setting.number(
        .fleet, "orders", default: 1.6, in: 0...1_000_000, unit: "a minute",
        "Random orders per minute, on average.")
    fileprivate static let atOnce = Setting.integer(
        .fleet, "at-once", default: 0, in: 0...100_000, unit: "orders",
        "Random orders placed right at the start, so that the fleet has work at once.")
    fileprivate static let pattern = Setting.choice(
        .fleet, "pattern", default: "poisson", of: ["poisson", "bursty"],
        "How random orders arrive: evenly (poisson), or with bursts of ten times the rate, half a minute long, about every "
            + "five minutes (bursty)."
    )
    fileprivate static let count = Setting.integer(
        .fleet, "count", default: nil, in: 1...1_000_000_000, unit: "orders",
        "Stop after this many orders. Default: never.")
    fileprivate static let replay = Setting.path(
        .fleet, "replay",
        "File of orders (CSV, XLSX or JSON) to replay instead of random ones; deploy/sample-data/orders.csv is an example."
    )
    fileprivate static let again = Setting.toggle(
        .fleet, "again",
        "Replay the file of orders repeatedly.")
    fileprivate static let weights = Setting.path(
        .fleet, "weights",
        "File with the percentiles of parcel weights (CSV: percentile, weight_g). Default: those of a marketplace.")
    fileprivate static let replayOptions = OrderFileOptions.Name.allCases.map {
        (name: $0, setting: Setting<String>.text(.fleet, "replay-\($0.rawValue)", $0.help))
    }

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let generator = OrderGenerator(
            store: try FleetStore(context),
            configuration: try OrderGeneratorConfiguration(context.settings, logger: context.logger),
            logger: context.logger)
        context.statistics.add { generator.counters.statistics(prefix: "order_gen") }
        return generator
    }
}

extension OrderGeneratorConfiguration {
    /// A burst's rate over the mean one, and how long calm and burst last on average, in milliseconds.
    private static let burst = (factor: 10.0, calmMs: 270_000.0, burstMs: 30_000.0)

    /// An order generator as the settings say. Skipped lines of a file of orders are logged.
    init(_ settings: ResolvedSettings, logger: Logger) throws(ConfigurationError) {
        let speed = try settings.flightSpeed()
        var weights = WeightTable.marketplace
        if let path = try settings.optional(OrderGeneratorAgent.weights) {
            do throws(OrderFileError) { weights = try WeightFile.weights(path: path) } catch {
                throw .refused("\(error)")
            }
        }
        self.init(source: try Self.randomOrders(settings, speed: speed))
        if let path = try settings.optional(OrderGeneratorAgent.replay) {
            var given: [OrderFileOptions.Name: String] = [:]
            for (name, setting) in OrderGeneratorAgent.replayOptions { given[name] = try settings.optional(setting) }
            do { file = try OrderFile(path: path, options: OrderFileOptions(given, flagPrefix: "--replay-")) } catch {
                throw .refused("\(error)")
            }
            source = .replay([], speedFactor: speed, repeats: try settings.value(OrderGeneratorAgent.again))
        }
        self.weights = weights
        count = try settings.optional(OrderGeneratorAgent.count)
        atOnce = try settings.value(OrderGeneratorAgent.atOnce)
        // Random orders differ at every start.
        seed = .random(in: 0 ... .max)
    }

    private static func randomOrders(
        _ settings: ResolvedSettings, speed: Double
    ) throws(ConfigurationError) -> Source {
        let perMinute = try settings.value(OrderGeneratorAgent.orders) * speed
        guard try settings.value(OrderGeneratorAgent.pattern) == "bursty" else {
            return .random(.poisson(perMinute: perMinute))
        }
        // Calm and burst together give the mean that was asked for.
        let calm = perMinute * (burst.calmMs + burst.burstMs) / (burst.calmMs + burst.factor * burst.burstMs)
        return .random(
            .bursty(
                calmPerMinute: calm, burstPerMinute: calm * burst.factor, meanCalmMs: burst.calmMs / speed,
                meanBurstMs: burst.burstMs / speed))
    }
}
