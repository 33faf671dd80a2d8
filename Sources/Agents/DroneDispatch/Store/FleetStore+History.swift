import ApplicationKit
import DroneDispatchRules
import JSON
import StormoClient
package import Wire

/// What a vehicle says of its past, when it had no connection.
package struct LateReports: Codable, Sendable, Hashable {
    /// Where it was at a moment.
    package struct Place: Codable, Sendable, Hashable {
        /// Milliseconds since 1970.
        package var atMs: Int64
        /// Where.
        package var position: PositionDocument
        /// Percent.
        package var battery: Double
    }

    /// The vehicle.
    package var droneID: String
    /// Its places, in any order.
    package var places: [Place]
}

/// A record of `fleet_history`.
package enum FleetHistoryRecord: Sendable, Hashable {
    case snapshot(FleetSnapshot)
    case late(LateReports)
    /// The city as it is from that moment on: when it changes, and every ``cityEveryMs``.
    case city(StoredCity, atMs: Int64)

    /// How often the city is written though it stays as it is, in ms: who looks back so much further knows it at every moment.
    package static let cityEveryMs: Int64 = 600_000

    private static let lateKey = Array("late".utf8)
    private static let cityKey = Array("city".utf8)

    /// Reads a record; nil for one of somebody else.
    package init?(_ record: Record) {
        if record.key == Self.lateKey {
            guard let late = try? StoredJSON.decode(LateReports.self, from: record.value, key: "") else { return nil }
            self = .late(late)
        } else if record.key == Self.cityKey {
            guard let city = try? StoredCity.decode(record.value, at: FleetNames.zonesConfig) else { return nil }
            self = .city(city, atMs: Int64(record.timestampMs))
        } else {
            guard let snapshot = try? FieldReader.parse(record.value, { FleetSnapshot(&$0) }) else { return nil }
            self = .snapshot(snapshot)
        }
    }

    /// The record as it is published.
    fileprivate func record(nowMs: Int64) -> Record {
        switch self {
        case .snapshot(let snapshot):
            Record(key: nil, value: StoredJSON.encode(snapshot), timestampMs: UInt64(max(0, snapshot.atMs)))
        case .city(let city, let atMs):
            Record(key: Self.cityKey, value: StoredJSON.encode(city), timestampMs: UInt64(max(0, atMs)))
        case .late(let late):
            Record(key: Self.lateKey, value: StoredJSON.encode(late), timestampMs: UInt64(max(0, nowMs)))
        }
    }
}

extension FleetStore {
    /// Writes the fleet as it is to its history.
    func record(_ snapshot: FleetSnapshot) async throws(FleetStoreError) {
        try await record(snapshot.parts.map { .snapshot($0) })
    }

    /// Writes the city's document to the fleet's history. The document of a large city only refers to its areas.
    func recordCity(atMs: Int64) async throws(FleetStoreError) {
        if let document = cityCache.document { try await record([.city(document, atMs: atMs)]) }
    }

    /// Writes to the fleet's history.
    func record(_ records: [FleetHistoryRecord]) async throws(FleetStoreError) {
        do { try await cluster.publish(FleetNames.fleetHistory, records.map { $0.record(nowMs: nowMs()) }) } catch {
            throw .cluster(error)
        }
    }
}
