import ApplicationKit
import DroneDispatchRules
import Gateway
import JSON
import StormoClient
import Wire

/// `drones_index` and `deliveries_index`: the ids of the drones and of the newest deliveries, newest last, at most 500 each.
/// And the city, which has to make sense wherever it comes from.
struct FleetComputedKeys: ComputedKeys {
    private static let idsMax = 500
    private static let deliveriesIndex = Key("deliveries_index")

    let client: StormoClient
    let fleet: FleetStore<StormoClient>

    func contains(_ key: Key) -> Bool { key == FleetNames.dronesIndex || key == Self.deliveriesIndex }

    func check(_ value: [UInt8], for key: Key) throws(Problem) {
        suspect(Delivery.self, value, at: key)
        suspect(Drone.self, value, at: key)
        guard key == FleetNames.zonesConfig else { return }
        // An edited `no_fly` would have no effect beside `version`, and the areas in `upcoming` would be lost.
        if let root = try? JSONValue(parsing: value), root["version"] != nil || root["upcoming"] != nil {
            let detail = "only a city without `version` and `upcoming` can be written as a key; use `stormo fleet city`"
            throw .invalidBody([FieldError(field: "value", detail: detail)])
        }
        do throws(DocumentError) {
            _ = try StoredCity.decode(value, at: FleetNames.zonesConfig).city(atMs: fleet.nowMs())
        } catch {
            throw .invalidBody([FieldError(field: "value", detail: "\(error)")])
        }
    }

    /// Any value may be written under these keys, but `/health` reports an unreadable one before a list meets it.
    private func suspect<Value: FleetDocument>(_ type: Value.Type, _ value: [UInt8], at key: Key) {
        guard key.bytes.starts(with: Value.keyPrefix.utf8) else { return }
        let isReadable = Value.readability(at: key)
        if !isReadable(value) { fleet.documents.unreadable.suspect(key, isReadable: isReadable) }
    }

    func value(of key: Key) async throws -> [UInt8] {
        var ids: [String] = []
        if key == Self.deliveriesIndex {
            ids = try await fleet.deliveries(limit: Self.idsMax).deliveries.reversed().map(\.value.id)
        } else {
            try await client.forEachPage(prefix: FleetNames.dronePrefix, keysOnly: true) { items in
                ids += items.map { String($0.key.description.dropFirst(FleetNames.dronePrefix.count)) }
                ids = Array(ids.suffix(Self.idsMax))
            }
        }
        var writer = JSONWriter(capacity: ids.count * 32)
        writer.array { for id in ids { $0.string(id) } }
        return writer.bytes
    }
}
