import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Synchronization
import Wire

/// The building's time zone, which every process reads. It is absent until somebody has chosen one, and nothing deletes it.
struct BuildingZone: Codable, StoredDocument {
    /// What a process remembers of the zone.
    struct Memory {
        /// Whether the process has yet to store its own `energy.time-zone`, which counts until then.
        var hasSettingToStore = false
        /// The store for the zone that was read last.
        var zoned: EnergyStore?
    }

    static let key = Key("energy:time-zone")

    let name: String
}

extension EnergyStore {
    /// The stored zone, or else that of this process's setting; nil if nobody has chosen one. Throws if this host lacks its file.
    func zone() async throws -> CivilZone? { try await zoned().settings.zone }

    /// This store with the building's present zone in its settings.
    func zoned() async throws -> EnergyStore {
        guard !zoneMemory.withLock({ $0.hasSettingToStore }),
            let name = try await documents.read(BuildingZone.self, at: BuildingZone.key)?.name,
            name != settings.zone?.name
        else { return self }
        if let known = zoneMemory.withLock({ $0.zoned }), known.settings.zone?.name == name { return known }
        let zoned = EnergyStore(self, in: try ZoneFile.zone(named: name))
        zoneMemory.withLock { $0.zoned = zoned }
        return zoned
    }

    /// Makes a zone the building's. Unless `replaces`, a stored one stays.
    func store(_ zone: CivilZone, replaces: Bool = true) async throws(ClientError) {
        try await documents.update(BuildingZone.self, at: BuildingZone.key) { stored in
            stored == nil || replaces && stored?.name != zone.name ? BuildingZone(name: zone.name) : nil
        }
    }

    /// Returns the work that makes a gateway's setting the building's zone. The setting counts from this call on.
    func storingZoneOfSetting() -> @Sendable () async -> Void {
        guard let zone = settings.zone else { return {} }
        zoneMemory.withLock { $0.hasSettingToStore = true }
        return { [self] in
            try? await untilReachable(pausesMs: settings.pausesMs, logger, level: .debug) { try await store(zone) }
            zoneMemory.withLock { $0.hasSettingToStore = false }
        }
    }
}
