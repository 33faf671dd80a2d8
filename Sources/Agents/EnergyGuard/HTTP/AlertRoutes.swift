import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import Logging
import StormoClient
import Wire
import WireTransport

/// Alerts as events, and alerts from other systems: `/anomalies/stream`, `/internal/broadcast`.
struct AlertRoutes {
    let energy: EnergyStore
    let stream: StreamFeed
    /// What a broadcast must carry; without it nobody may make one.
    let broadcastToken: String?

    var routes: [Route] {
        [
            Route(.get, "/anomalies/stream", .client, .followAlerts, touches: .filtered(.floor)) {
                try await stream.response(to: $0)
            },
            Route(.post, "/internal/broadcast", .open, Operation.broadcast.checkedByHandler, broadcast),
        ]
    }

    /// The output of `/anomalies/stream`.
    static let sources = [
        // An alert has an event for each of its changes.
        StreamSource(topic: EnergyTopics.alerts, event: "anomaly", about: .init(.floor, namedBy: "piano")) { record in
            guard let document = try? JSONValue(parsing: record.value), case .string(let id)? = document["id"] else {
                return nil
            }
            guard case .number(let revision)? = document["revision"] else { return id }
            return "\(id) \(revision.text)"
        }
    ]

    private var limits: ReadingLimits { energy.settings.rules.reading }

    private func broadcast(_ call: Call) async throws -> Response {
        guard let token = broadcastToken else {
            throw Problem(.forbidden, "forbidden", "No broadcast token is configured", "set INTERNAL_BROADCAST_TOKEN")
        }
        guard case .string(let sent)? = call.json["_token"], ConstantTime.areEqual(sent, token) else {
            throw Problem(.forbidden, "forbidden", "The broadcast token is missing or wrong", "send it as \"_token\"")
        }
        let alert = try AlertDocument.parse(call.json, nowMs: EnergyTime.nowMs(), limits: limits)
        let raised = try await energy.raise(alert)
        return Response.object(status: .accepted) {
            $0.member("id", alert.id)
            $0.member("published", raised.published.count)
            $0.member("suppressed", raised.suppressed)
            $0.member("repeated", raised.repeated)
        }
    }
}
