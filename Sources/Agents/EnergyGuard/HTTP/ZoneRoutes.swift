import ApplicationKit
import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import Logging

/// The routes of the building's time zone: `/admin/time-zone`.
struct ZoneRoutes {
    let energy: EnergyStore

    var routes: [Route] {
        [
            Route(.get, "/admin/time-zone", .client, .readZone, touches: .all(.read, .floor)) { _ in
                Self.response(try await energy.zone())
            },
            Route(.put, "/admin/time-zone", .admin, .setZone, touches: .closed, replace),
        ]
    }

    private func replace(_ call: Call) async throws -> Response {
        let zone = try ZoneFile.zone(named: call.fields()["name"].text)
        if let own = energy.settings.zone, own.name != zone.name {
            throw Problem.conflict(
                "time_zone_is_set",
                "this gateway stores \(own.name) at every start: change its setting energy.time-zone, or --time-zone of stormo up"
            )
        }
        try await energy.store(zone)
        call.logger.notice("time zone changed", metadata: ["by": "\(call.identity.name)", "zone": "\(zone.name)"])
        return Self.response(zone)
    }

    private static func response(_ zone: CivilZone?) -> Response { Response.object { $0.member("name", zone?.name) } }
}

extension Problem {
    static let zoneUnknown = conflict(
        "time_zone_unknown",
        "bands and dates of validity need the building's time zone: choose it under Setup, with PUT /admin/time-zone, or with energy.time-zone"
    )
}

extension Operation {
    private static let zone = Schema.object([.required("name", .text.orNull, "Null until somebody has chosen one.")])

    fileprivate static let readZone = Operation(
        "readTimeZone", .building, "Returns the building's time zone.", answers: [.json(zone)])

    fileprivate static let setZone = Operation(
        "setTimeZone", .building,
        "Sets the time zone of the building's days and prices. The detector learns its baselines again.",
        body: Schema.closed([
            .required(
                "name",
                Schema.text(1...255).validated {
                    (try? ZoneFile.zone(named: $0.text)) == nil ? "expected a time zone such as Europe/Rome" : nil
                })
        ]).example(#"{"name":"Europe/Rome"}"#), idempotencyKey: .isRepeatable,
        answers: [.json(zone), .problem(.conflict, "time_zone_is_set", "the gateway has another `energy.time-zone`")])
}
