import ApplicationKit
import EnergyGuardRules
import ServiceLifecycle
import Settings

/// `stormo agent sensor-sim`.
enum SensorSimulatorAgent: Agent {
    static let name = "sensor-sim"
    static let summary = "Publish the readings of meters: synthetic ones, or those of a file."
    static let settings = EnergyGuardSettings.shared + ownSettings
    static let ownSettings = [
        floors.definition, interval.definition, anomalyRate.definition, replay.definition, stamps.definition,
        replaySpeed.definition, thenLive.definition, sampleBuilding.definition,
        OriginalEnergy.intervalSeconds.definition,
    ]

    static let floors = Setting.floors(
        .energy, "floors", default: "1-3",
        "Floors that report. The replay of a file of readings takes all floors in the file unless this is set.")
    static let interval = Setting.duration(
        .energy, "interval", default: "30s", in: 10...86_400_000,
        "Time between two readings of one floor. Unless it is set, the sample building reports every 5 s.")
    static let anomalyRate = Setting.number(
        .energy, "anomaly-rate", default: 0.15, in: 0...1, unit: "of all readings",
        "Share of synthetic readings that contain an anomaly.")
    static let replay = Setting.path(
        .energy, "replay",
        "Meter file to replay instead of synthetic meters; deploy/sample-data/meter.csv is an example.")
    static let stamps = Setting.choice(
        .energy, "stamps", default: "shifted", of: ["shifted", "original"],
        "Timestamps of replayed readings: shifted so that the last one is now, or the original ones.")

    static let replaySpeed = Setting.number(
        .energy, "replay-speed", default: nil, in: 0.01...1_000_000,
        "How much faster than real time a meter file is replayed. Default: --speed.")
    static let thenLive = Setting.toggle(
        .energy, "then-live",
        "Go on with synthetic meters on the same floors when a meter file has ended.")
    static let sampleBuilding = Setting.toggle(
        .energy, "sample-building",
        "Simulate a whole building in place of single floors: a main meter, floors, a sub-meter and solar panels, with the last two "
            + "months, a meter tree and a tariff. A meter file to replay takes precedence.")

    /// Beside real meters it runs only if a setting says what to simulate.
    static func isStartedByUp(isGiven: (SettingDefinition) -> Bool) -> Bool {
        !isGiven(MQTTAgent.enablingSetting)
            || [floors.definition, replay.definition, sampleBuilding.definition].contains(where: isGiven)
    }

    /// Wrong settings are refused at once. A file that leaves a question open is read again in the building's zone, which may answer it.
    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let store = try EnergyStore(context.settings, client: context.client, logger: context.logger)
        var unzoned: SensorSimulator?
        do { unzoned = try simulator(context, store.settings) } catch {
            guard error is UnclearReplay, store.settings.zone == nil else { throw refusal(error) }
        }
        if let unzoned, store.settings.zone != nil { return unzoned }
        return ClosureService { [unzoned] in
            try await untilEnded {
                let zoned = try await untilReachable(pausesMs: store.settings.pausesMs, context.logger) {
                    try await store.zoned()
                }
                let running: SensorSimulator
                do { running = try (zoned === store ? unzoned : nil) ?? simulator(context, zoned.settings) } catch {
                    throw refusal(error)
                }
                try await running.run()
            }
        }
    }

    private static func refusal(_ error: any Error) -> ConfigurationError {
        error as? ConfigurationError ?? .refused("\(error)")
    }

    private static func simulator(_ context: AgentContext, _ given: EnergyAgentSettings) throws
        -> SensorSimulator
    {
        let settings = context.settings
        let speed = try settings.value(AgentSettings.speed)
        var shared = given
        let seconds =
            settings.isGiven(interval.definition) ? nil : try settings.optional(OriginalEnergy.intervalSeconds)
        var intervalMs = try settings.value(interval)
        if let seconds { intervalMs = UInt64((seconds * 1_000).rounded()) }
        shared.rules.simulator.intervalMs = max(1, Int64((Double(intervalMs) / speed).rounded()))
        shared.rules.simulator.anomalyRate = try settings.value(anomalyRate)
        var configuration = SensorSimulatorConfiguration()
        configuration.floors = try settings.value(floors)
        if let path = try settings.optional(replay) {
            let series = try SensorSource.meterFile(path: path, settings: shared.rules.replay)
            let stamps = ReplayStamps(rawValue: try settings.value(Self.stamps)) ?? .shifted
            let replaySpeed = try settings.optional(Self.replaySpeed) ?? speed
            configuration.source = .replay(series, speed: replaySpeed, stamps: stamps)
            configuration.goesOnLive = try settings.value(thenLive)
            // A file of readings names its floors itself, unless somebody names some of them.
            if !settings.isGiven(floors.definition), series.format == .readings {
                configuration.floors = []
            }
        } else if try settings.value(sampleBuilding) {
            configuration.source = .building
            configuration.floors = []
            configuration.goesOnLive = true
            if !settings.isGiven(interval.definition), seconds == nil {
                shared.rules.simulator.intervalMs = SensorSimulator.liveIntervalMs
            }
            // Its working hours must match the tariff's bands, which follow the building's clocks.
            shared.rules.simulator.zone = shared.rules.baseline.zone
        }
        let store = EnergyStore(client: context.client, settings: shared, logger: context.logger)
        return SensorSimulator(store: store, configuration: configuration, logger: context.logger)
    }
}
