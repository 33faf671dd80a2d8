import ApplicationKit
import EnergyGuardRules
import StormoClient
import Wire

/// The gateways' `energy.time-zone`, for processes that lack the setting. It is absent if the gateway that started last has none.
struct BuildingZone: Codable, StoredDocument {
    static let key = Key("energy:time-zone")

    let name: String
}

extension EnergyStore {
    /// Throws if this host lacks the zone's file.
    func storedZone() async throws -> CivilZone? {
        try await documents.read(BuildingZone.self, at: BuildingZone.key).map { try ZoneFile.zone(named: $0.name) }
    }

    /// Makes the stored zone that of this process's settings.
    func storeZone() async throws(ClientError) {
        let name = settings.givenZone?.name
        guard try await documents.read(BuildingZone.self, at: BuildingZone.key)?.name != name else { return }
        if let name { return try await documents.overwrite(BuildingZone.key, with: BuildingZone(name: name)) }
        _ = try await cluster.delete(BuildingZone.key, if: .none)
    }
}
