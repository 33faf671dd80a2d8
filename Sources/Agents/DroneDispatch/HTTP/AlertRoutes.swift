import DroneDispatchRules
import Gateway
import HTTPTypes
import JSON
import Wire

/// The route of the fleet's alerts.
struct AlertRoutes {
    let statistics: FleetStatistics

    private static let alertsMax = 100

    var routes: [Route] { [Route(.get, "/fleet/alerts", .client, .fleetAlerts, touches: .everything, alerts)] }

    /// What somebody should look at: late and waiting deliveries, lost drones.
    private func alerts(_ call: Call) async throws -> Response {
        guard let alerts = statistics.details()?.alerts else { throw Problem.fleetStarting }
        let troubles = try await statistics.drones().troubles
        return Response.object(capacity: 1_024) {
            $0.member("count", alerts.count + troubles.count)
            $0.name("items")
            $0.array { items in
                for (id, fault, sinceMs) in troubles { items.alert(fault.rawValue, nil, id, sinceMs, nil) }
                for alert in alerts.prefix(Self.alertsMax) {
                    items.alert(alert.kind.rawValue, alert.deliveryID, alert.droneID, alert.sinceMs, alert.reason)
                }
            }
        }
    }
}

extension JSONWriter {
    fileprivate mutating func alert(
        _ kind: String, _ deliveryID: String?, _ droneID: String?, _ sinceMs: Int64, _ reason: String?
    ) {
        object {
            $0.member("kind", kind)
            $0.member("delivery_id", deliveryID)
            $0.member("drone_id", droneID)
            $0.member("since", Timestamp.rfc3339(milliseconds: UInt64(max(0, sinceMs))))
            if let reason { $0.member("reason", reason) }
        }
    }
}

extension Operation {
    static let fleetAlerts = Operation(
        "getFleetAlerts", .fleet, "Lists the fleet's problems, such as late deliveries and lost drones.",
        answers: [
            .json(
                .counted(
                    .object([
                        .required("kind", .text), .required("delivery_id", .text.orNull),
                        .required("drone_id", .text.orNull), .required("since", .moment), .optional("reason", .text),
                    ]))), starting,
        ])
}
