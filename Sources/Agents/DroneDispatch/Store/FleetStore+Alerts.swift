import ApplicationKit
import DroneDispatchRules
import StormoClient
import Wire

extension FleetStore {
    /// The open alerts of all drones: breaches first, and otherwise the newest.
    package func openAlerts(isPaced: Bool = false) async throws(FleetStoreError) -> [AlertDocument] {
        openAlerts(of: try await drones(isPaced: isPaced))
    }

    func openAlerts(of drones: [Versioned<Drone>]) -> [AlertDocument] {
        let (reconcile, now) = (Reconcile(rules), nowMs())
        let alerts = drones.flatMap { drone in
            reconcile.alerts(of: drone.value, nowMs: now).map { AlertDocument($0, of: drone.value.id) }
        }
        return alerts.sorted {
            ($0.alert.kind.rank, $1.alert.sinceMs, $0.droneID) < ($1.alert.kind.rank, $0.alert.sinceMs, $1.droneID)
        }
    }

    /// Publishes the alerts that a write of a drone has raised or cleared. If the cluster does not take the events, the
    /// drone's document still shows which alerts are open.
    func publishAlerts(of droneID: String, from old: [DroneAlert], to new: [DroneAlert]) async {
        guard old != new else { return }
        let now = nowMs()
        let events =
            old.filter { !new.contains($0) }.map { AlertDocument($0, of: droneID, clearedAtMs: now) }
            + new.filter { !old.contains($0) }.map { AlertDocument($0, of: droneID) }
        let records = events.map {
            Record(key: Array(droneID.utf8), value: StoredJSON.encode($0), timestampMs: UInt64(max(0, now)))
        }
        _ = try? await cluster.publish(FleetNames.fleetAlerts, records)
    }
}

extension FleetStore where Cluster == StormoClient {
    /// The events of alerts that one request returns, at most. They fit into one fetch.
    static var alertHistoryMax: Int { 1_000 }

    /// The latest events of alerts, newest first. Records that cannot be read are skipped with a warning.
    func alertHistory(limit: Int) async throws(FleetStoreError) -> [AlertDocument] {
        let topic = FleetNames.fleetAlerts
        var records: [Record] = []
        do throws(ClientError) {
            // A topic that a first event has created can have several partitions.
            let partitions = try await cluster.topic(topic)?.configuration.partitions ?? 0
            for partition in 0..<partitions {
                let ends = try await cluster.fetch(topic, partition: partition, offset: .max)
                let offset = max(ends.firstOffset, ends.nextOffset - min(ends.nextOffset, Offset(limit)))
                records += try await cluster.fetch(topic, partition: partition, offset: offset).records.map(\.record)
            }
        } catch {
            throw .cluster(error)
        }
        return records.sorted { $0.timestampMs < $1.timestampMs }.suffix(limit).reversed().compactMap { record in
            do throws(DocumentError) {
                return try AlertDocument.decode(record.value, at: Key(topic))
            } catch {
                warn(error)
                return nil
            }
        }
    }
}
