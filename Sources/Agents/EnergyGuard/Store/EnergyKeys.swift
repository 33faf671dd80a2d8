import EnergyGuardRules
package import Wire

/// The names under which the energy application keeps its state in the cluster.
package enum EnergyTopics {
    /// Readings, keyed by floor, so that a floor's readings stay in order.
    package static let readings = "energyguard.readings"
    /// The header of readings that were made long before they were published.
    static let historyHeader = "history"
    /// The header of readings whose samples are stored already.
    static let archivedHeader = "archived"
    /// The header of a file's readings, with the revision of their import. The importer writes their history itself.
    static let importHeader = "import"
    /// The header of readings that the simulator has made up.
    static let simulatedHeader = "simulated"
    /// The header with the key that a producer gave, where a gateway has replaced it by the floor.
    static let producerKeyHeader = "producer-key"
    /// The header of a detector's copy of a reading that had another key than its floor.
    static let forwardedHeader = "forwarded"
    /// Alerts, keyed by floor.
    package static let alerts = "energyguard.alerts"
    /// Records of the readings topic that are no readings, as they came, with the reason in a header.
    package static let deadReadings = "energyguard.readings.dead"
    /// Alerts that a webhook has not taken for a day.
    package static let deadWebhooks = "energyguard.webhooks.dead"
}

/// The keys of the energy application.
package enum EnergyKeys {
    /// What an alert's key begins with.
    package static let alertsPrefix = "alerts:"

    /// The silences in force.
    package static let silences = Key("energy:silences")

    /// The limits of the building.
    package static let thresholds = Key("energy:thresholds")

    /// The floors whose history is kept.
    package static let floors = Key("energy:floors")

    /// What the keys of one floor begin with: `energy:p{n}:`.
    package static func floorPrefix(_ floor: Int) -> String { "energy:p\(floor):" }

    /// One reading: `energy:p{n}:{timestamp}`, the time in RFC 3339 UTC with milliseconds, so that the keys of a floor
    /// sort by time.
    package static func reading(floor: Int, timestampMs: Int64) -> Key {
        Key(floorPrefix(floor) + EnergyTime.text(timestampMs))
    }

    /// What comes behind all readings of a floor up to a moment, ms since 1970, the moment included; nil for all of them.
    static func behindReadings(floor: Int, untilMs: Int64?) -> [UInt8] {
        // Times begin with a digit, the floor's other keys with a letter.
        guard let untilMs else { return Array(floorPrefix(floor).utf8) + [UInt8(ascii: "9") + 1] }
        return reading(floor: floor, timestampMs: max(0, untilMs)).bytes + [0]
    }

    /// The floor's newest reading.
    package static func latest(floor: Int) -> Key { Key(floorPrefix(floor) + "latest") }

    /// What the detector remembers of the floor.
    package static func detector(floor: Int) -> Key { Key(floorPrefix(floor) + "detector") }

    /// From where a partition's readings have to be evaluated again when its detector has died.
    package static func detectorCheckpoint(partition: UInt32) -> Key { Key("energy:detector:\(partition)") }

    /// Since when detectors have watched the meters.
    static let detectorWatched = Key("energy:detector:watched")

    /// What is usual on the floor, as far as it has been learned.
    package static func baseline(floor: Int) -> Key { Key(floorPrefix(floor) + "baseline") }

    /// The part of it that is about a weekday, 0 (Monday) to 6.
    static func baseline(floor: Int, weekday: Int) -> Key { Key(floorPrefix(floor) + "baseline:\(weekday)") }

    /// The prefix of a floor's ``SampleDay`` keys.
    static func samplesPrefix(floor: Int) -> String { floorPrefix(floor) + "samples:" }

    /// The ``SampleDay`` of a moment, in milliseconds since 1970.
    static func samples(floor: Int, atMs: Int64) -> Key {
        Key(samplesPrefix(floor: floor) + EnergyTime.text(atMs).prefix(10))
    }

    /// The prefix of the months, such as `2026-12`, that release 0.1.0 stored.
    static func releasedConsumptionPrefix(floor: Int) -> String { floorPrefix(floor) + "kwh:" }

    /// What the keys of all floors' names begin with.
    package static let floorsPrefix = "energy:floor:"

    /// A floor as people see it: `energy:floor:{n}`, with leading zeros, so that floors sort by number.
    package static func floor(_ floor: Int) -> Key {
        let digits = String(floor)
        return Key(floorsPrefix + String(repeating: "0", count: max(0, 7 - digits.count)) + digits)
    }

    /// The floor's last alert of a type, which later ones are compared with.
    package static func lastAlert(floor: Int, type: String) -> Key { Key(floorPrefix(floor) + "alerted:" + type) }

    /// An alert, by its id: `alerts:{piano}:{epoch}:{type}`.
    package static func alert(id: String) -> Key { Key(alertsPrefix + id) }

    /// The timestamp of a reading's key, nil for every other key of the floor.
    package static func timestampText(of key: Key, floor: Int) -> String? {
        let text = key.description
        let prefix = floorPrefix(floor)
        guard text.hasPrefix(prefix) else { return nil }
        let rest = text.dropFirst(prefix.count)
        guard rest.utf8.first.map({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }) == true else { return nil }
        return String(rest)
    }
}

/// An alert's id in parts: `{piano}:{epoch}:{type}`, the epoch in seconds.
package struct AlertID: Equatable, Sendable {
    /// The floor.
    package let piano: Int
    /// Time of the reading, seconds since 1970.
    package let epochSeconds: Int64
    /// The alert's type.
    package let type: Substring

    /// The parts of an id; nil when it is none.
    package init?(_ text: some StringProtocol) {
        let parts = Substring(text).split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 3, let piano = Int(parts[0]), let seconds = Int64(parts[1]), !parts[2].isEmpty,
            text.utf8.count <= 200
        else { return nil }
        self.piano = piano
        epochSeconds = seconds
        type = parts[2]
    }
}
