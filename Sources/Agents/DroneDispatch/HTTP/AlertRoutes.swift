import ApplicationKit
import DroneDispatchRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Wire

/// The routes of the fleet's alerts.
struct AlertRoutes {
    let fleet: FleetStore<StormoClient>
    let statistics: FleetStatistics

    /// The alerts about drones that one response lists, at most, and as many about deliveries.
    private static let alertsMax = 100

    var routes: [Route] {
        [
            Route(.get, "/fleet/alerts", .client, .fleetAlerts, touches: .everything, alerts),
            Route(.get, "/fleet/alerts/history", .client, .alertHistory, touches: .everything, history),
        ]
    }

    private func history(_ call: Call) async throws -> Response {
        let limit = try call.query.integer("limit", in: 1...FleetStore<StormoClient>.alertHistoryMax) ?? Self.alertsMax
        let events = try await fleet.alertHistory(limit: limit)
        return Response.object(capacity: 64 + 384 * events.count) {
            $0.member("count", events.count)
            $0.name("items")
            $0.array { for event in events { $0.raw(StoredJSON.encode(event)) } }
        }
    }

    /// Lists the open alerts about drones, and then those about deliveries.
    private func alerts(_ call: Call) async throws -> Response {
        await statistics.waitForFirstReading()
        guard let alerts = statistics.details()?.alerts else { throw Problem.fleetStarting }
        let ofDrones = try await statistics.drones().alerts
        return Response.object(capacity: 1_024) {
            $0.member("count", alerts.count + ofDrones.count)
            $0.name("items")
            $0.array { items in
                for alert in ofDrones.prefix(Self.alertsMax) { items.raw(StoredJSON.encode(alert)) }
                for alert in alerts.prefix(Self.alertsMax) {
                    items.alert(alert)
                }
            }
        }
    }
}

extension JSONWriter {
    fileprivate mutating func alert(_ alert: ServiceLevels.Alert) {
        object {
            $0.member("kind", alert.kind.rawValue)
            $0.member("delivery_id", alert.deliveryID)
            $0.member("drone_id", alert.droneID)
            $0.member("since", Moment(alert.sinceMs).text)
            if let reason = alert.reason { $0.member("reason", reason) }
            if let reference = alert.reference { $0.member("reference", reference) }
        }
    }
}

extension Operation {
    static let fleetAlerts = Operation(
        "getFleetAlerts", .fleet, "Lists the open alerts, such as vehicles off their routes and late deliveries.",
        details:
            "The response has up to 100 alerts about drones, breaches first, then up to 100 about deliveries. `count` counts all.",
        answers: [.json(.counted(.fleetAlert)), starting])

    static let alertHistory = Operation(
        "getFleetAlertHistory", .fleet, "Lists the alerts about drones as they were raised and cleared, newest first.",
        parameters: [.query("limit", .whole(1...FleetStore<StormoClient>.alertHistoryMax), "Default: 100.")],
        answers: [.json(.counted(.fleetAlert))])
}

extension Schema {
    static let fleetAlert = object([
        .required("kind", text), .required("delivery_id", text.orNull), .required("drone_id", text.orNull),
        .required("since", moment), .optional("reason", text, "Why a delivery waits or has failed."),
        .optional("reference", text, "The reference of the delivery."),
        .optional("id", text, "Names an alert about a drone. The members below belong to such alerts."),
        .optional("detail", text, "The facts when it was raised, as a sentence."), .optional("position", position),
        .optional("needs_acknowledgement", flag, "The alert stays until an operator acknowledges it."),
        .optional("subject", text, "The id of the area that was entered, or of the drone that came too close."),
        .optional("cleared_at", moment), .optional("version", count, "The version of this format."),
    ]).named("FleetAlert")
}
