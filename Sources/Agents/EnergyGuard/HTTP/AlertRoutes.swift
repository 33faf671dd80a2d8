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
        }.showing(OriginalEnergy.shown(alert:))
    ]

    private var limits: ReadingLimits { energy.settings.rules.reading }

    private func broadcast(_ call: Call) async throws -> Response {
        guard let token = broadcastToken else {
            throw Problem(.forbidden, "forbidden", "No broadcast token is configured", "set INTERNAL_BROADCAST_TOKEN")
        }
        guard case .string(let sent)? = call.json["_token"], ConstantTime.areEqual(sent, token) else {
            throw Problem(.forbidden, "forbidden", "The broadcast token is missing or wrong", "send it as \"_token\"")
        }
        let nowMs = EnergyTime.nowMs()
        let alerts = try OriginalEnergy.reports(in: call.json, nowMs: nowMs).map {
            try AlertDocument.parse($0, nowMs: nowMs, limits: limits)
        }
        var raised: [RaisedAlerts] = []
        for alert in alerts { raised.append(try await energy.raise(alert)) }
        return Response.object(status: .accepted) {
            $0.member("id", alerts[0].id)
            $0.member("published", raised.flatMap(\.published).count)
            $0.member("suppressed", raised.map(\.suppressed).reduce(0, +))
            $0.member("repeated", raised.map(\.repeated).reduce(0, +))
        }
    }
}
