import DroneDispatchRules

/// Decides when the fleet and the city are written to the fleet's history.
struct HistoryRecorder: Sendable {
    private let everyMs: Int64
    private var fleetRecordedMs: Int64 = 0
    /// Nil while the history may lack the present city.
    private var cityRecordedMs: Int64?

    init(everyMs: Int64) { self.everyMs = everyMs }

    /// Makes the next snapshot record the city too.
    mutating func invalidateCity() { cityRecordedMs = nil }

    mutating func record(_ view: inout FleetView, city: City, nowMs: Int64) {
        guard nowMs - fleetRecordedMs >= everyMs, !view.drones.isEmpty else { return }
        if cityRecordedMs.map({ nowMs - $0 >= FleetHistoryRecord.cityEveryMs }) ?? true,
            view.start(.recordCity(city, atMs: nowMs))
        {
            cityRecordedMs = nowMs
        }
        fleetRecordedMs = nowMs
        var counts: [DeliveryStatus: Int] = [.pending: 0, .assigned: 0, .inFlight: 0]
        for id in view.openDeliveryIDs {
            if let status = view.delivery(id)?.value.status, !status.isClosed { counts[status, default: 0] += 1 }
        }
        let drones = view.drones.map { FleetSnapshot.Entry($0) }
        view.start(.record(FleetSnapshot(atMs: nowMs, deliveries: counts, drones: drones)))
    }
}
