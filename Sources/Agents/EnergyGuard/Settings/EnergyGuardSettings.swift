import EnergyGuardRules
import Settings

/// Settings of the agents of EnergyGuard.
enum EnergyGuardSettings {
    // MARK: What gateway and agents share

    static let historyTTL = Setting.duration(
        .energy, "history-ttl", default: "30d", in: 60_000...(3_653 * 86_400_000), unit: "d",
        "How long readings are kept in a floor's history.")
    static let notificationsMax = Setting.integer(
        .energy, "notifications-max", default: 1_000, in: 1...100_000, unit: "notifications",
        aliases: [EnvironmentAlias("NOTIFY_BUFFER_SIZE")],
        "Number of notifications that are kept. The oldest are deleted.")
    static let suppress = Setting.duration(
        .energy, "suppress", default: "1m", in: 0...86_400_000,
        aliases: [EnvironmentAlias("NOTIFY_SUPPRESS_SECS", suffix: "s")],
        "Alerts of one floor and type that follow each other within this time make one notification.")

    static let timeZone = Setting.text(
        .energy, "time-zone", default: "UTC",
        "Time zone of the building, as in Europe/Rome: what is a day, a weekday and a half hour.")

    // MARK: gateway

    static let broadcastToken = Setting.text(
        .energy, "broadcast-token",
        aliases: [EnvironmentAlias("STORMO_GATEWAY_BROADCAST_TOKEN"), EnvironmentAlias("INTERNAL_BROADCAST_TOKEN")],
        channels: .secret,
        "Token that POST /internal/broadcast must carry as _token. Without it the gateway refuses that call.")

    // MARK: sensor-sim

    static let floors = Setting.floors(
        .energy, "floors", default: "1-3",
        "Floors that report. The replay of a file of readings takes all floors in the file unless this is set.")
    static let interval = Setting.duration(
        .energy, "interval", default: "30s", in: 10...86_400_000,
        "Time between two readings of one floor.")
    static let anomalyRate = Setting.number(
        .energy, "anomaly-rate", default: 0.15, in: 0...1, unit: "of all readings",
        "Share of synthetic readings that contain an anomaly.")
    static let replay = Setting.path(
        .energy, "replay",
        "Meter file (CSV) to replay instead of synthetic meters; deploy/sample-data/meter.csv is an example.")
    static let stamps = Setting.choice(
        .energy, "stamps", default: "shifted", of: ["shifted", "original"],
        "Timestamps of replayed readings: shifted so that the last one is now, or the original ones.")

    static let replaySpeed = Setting.number(
        .energy, "replay-speed", default: nil, in: 0.01...1_000_000,
        "How much faster than real time a meter file is replayed. Default: --speed.")
    static let thenLive = Setting.toggle(
        .energy, "then-live",
        "Go on with synthetic meters on the same floors when a meter file has ended.")

    // MARK: ingestor

    static let keptFloors = Setting.floors(
        .energy, "kept-floors",
        "Floors whose history is kept. Default: floors 0 to 2000, and others while there are fewer than 2000. Each reading of theirs is a key."
    )

    static let ingestDelay = Setting.duration(
        .energy, "ingest-delay", default: "10s", in: 0...60_000,
        "How long readings of many meters that report at once may wait until they are in the history and on the page, so that "
            + "alerts do not wait behind their writes. Alerts are never delayed; 0 writes readings as fast as possible."
    )

    // MARK: detector

    static let cooldown = Setting.duration(
        .energy, "cooldown", default: "30s", in: 0...86_400_000,
        aliases: [EnvironmentAlias("EDGE_COOLDOWN_SECS", suffix: "s")],
        "Shortest time between two notifications of one floor and type, by the timestamps of the readings; the longer one of this "
            + "and --suppress counts. A more severe alert is notified at once.")
    static let remind = Setting.duration(
        .energy, "remind", default: "4h", in: 0...(30 * 86_400_000),
        "An alert that lasts for so long after its notification and that nobody has acknowledged is notified again; 0 for never."
    )
    static let thresholds = Setting.path(
        .energy, "thresholds", aliases: [EnvironmentAlias("THRESHOLDS_PATH")],
        "File of thresholds (JSON, as from `GET /admin/thresholds`) that the detector uses when none were set yet; "
            + "deploy/sample-data/thresholds.json is an example.")
    static let webhooks = Setting.text(
        .energy, "webhooks",
        "Addresses that every alert is posted to as JSON, with commas between them; each is tried again until it answers with a status "
            + "from 200 to 299.")
    static let webhookSecret = Setting.text(
        .energy, "webhook-secret", channels: .secret,
        "Key of the signature in the header Stormo-Signature of those calls.")
    static let webhookCA = Setting.path(
        .energy, "webhook-ca",
        "File with certificate authorities (PEM) that webhooks are verified with, beside those of the system.")
    static let statePause = Setting.duration(
        .energy, "state-pause", default: "40ms", in: 1...1_000,
        "With thousands of floors, the time between two writes of floors' states without news, in each partition. Half of it doubles "
            + "these writes, and halves what a detector has to read again when it takes over.")
    static let dryRun = Setting.toggle(
        .energy, "dry-run",
        "Log the alerts that would be raised, and raise none.")

    /// What gateway and agents share.
    static let shared: [SettingDefinition] = [
        historyTTL.definition, notificationsMax.definition, suppress.definition, timeZone.definition,
    ]
    /// Those of the gateway alone.
    static let gateway: [SettingDefinition] = [broadcastToken.definition]
    /// Those of `sensor-sim` alone.
    static let sensorSim: [SettingDefinition] = [
        floors.definition, interval.definition, anomalyRate.definition, replay.definition, stamps.definition,
        replaySpeed.definition, thenLive.definition,
    ]
    /// Those of `ingestor` alone.
    static let ingestor: [SettingDefinition] = [keptFloors.definition, ingestDelay.definition]
    /// Those of `detector` alone.
    static let detector: [SettingDefinition] = [
        cooldown.definition, remind.definition, thresholds.definition, webhooks.definition,
        webhookSecret.definition, webhookCA.definition, statePause.definition, dryRun.definition,
    ]
    /// In the order of the reference.
    static let all = shared + gateway + sensorSim + ingestor + detector
}

extension SettingSection {
    static let energy = SettingSection("energy", title: "EnergyGuard")
}

extension Setting where Value == [Int] {
    /// Floors by number and range: `1,2,7` or `1-1000`.
    static func floors(
        _ section: SettingSection, _ name: String, default defaultText: String? = nil, _ documentation: String
    ) -> Setting {
        Setting(section, name, type: "floors", allowed: FloorList.expected, default: defaultText, documentation) {
            text throws(ValueProblem) in
            guard let floors = FloorList(text) else { throw ValueProblem(expected: FloorList.expected) }
            return floors.numbers
        }
    }
}
