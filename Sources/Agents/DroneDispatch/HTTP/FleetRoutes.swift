import ApplicationKit
import DroneDispatchRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Wire

/// Calls of the fleet as a whole: its city, its statistics, its events.
struct FleetRoutes {
    let fleet: FleetStore<StormoClient>
    let statistics: FleetStatistics
    let stream: StreamFeed
    let baseMap: BaseMap

    private static let alertsMax = 100

    var routes: [Route] {
        [
            Route(.get, "/zones", .open, .readCity, zones),
            Route(.get, "/fleet/base-map", .open, .baseMap, showBaseMap),
            Route(.get, "/fleet/stats", .client, .fleetStatistics, touches: .everything, showStatistics),
            Route(.get, "/fleet/service-levels", .client, .serviceLevels, touches: .everything, serviceLevels),
            Route(.get, "/fleet/alerts", .client, .fleetAlerts, touches: .everything, alerts),
            Route(.get, "/fleet/stream", .client, .followFleet, touches: .filtered(.drone)) {
                try await stream.response(to: $0)
            },
        ]
    }

    /// The output of `/fleet/stream`.
    static let sources = [
        StreamSource(topic: FleetNames.droneUpdates, event: "drone", about: .init(.drone, namedBy: "id")),
        StreamSource(topic: FleetNames.deliveryRequests, event: "delivery") {
            FleetEvent.header(FleetEvent.idHeader, of: $0)
        },
        StreamSource(topic: FleetNames.deliveryStatus, event: "delivery") {
            FleetEvent.header(FleetEvent.idHeader, of: $0)
        },
    ]

    private func zones(_ call: Call) async throws -> Response {
        .json(StoredJSON.encode(ZonesConfig(try await fleet.zones())))
    }

    private func showStatistics(_ call: Call) async throws -> Response {
        let drones = try await statistics.drones()
        guard let deliveries = statistics.deliveries() else { throw Self.starting }
        return Response.object(capacity: 1_024) {
            $0.name("drones")
            $0.object {
                $0.member("total", drones.total)
                $0.name("by_status")
                $0.object { for (status, count) in drones.byStatus { $0.member(status.rawValue, count) } }
                $0.name("by_type")
                $0.object { for (type, count) in drones.byType { $0.member(type.rawValue, count) } }
            }
            $0.name("deliveries")
            $0.object {
                $0.name("by_status")
                $0.object { for (status, count) in deliveries.byStatus { $0.member(status.rawValue, count) } }
            }
            $0.member("backlog", deliveries.byStatus.first { $0.status == .pending }?.count ?? 0)
            $0.member("window_ms", ServiceLevels.windowMs)
            $0.member("deliveries_per_minute", deliveries.deliveriesPerMinute)
            $0.quantiles("assignment_ms", deliveries.assignment)
            $0.quantiles("delivery_ms", deliveries.delivery)
        }
    }
}

extension FleetRoutes {
    private static let starting = Problem(
        .serviceUnavailable, "starting", "The statistics are not available yet", "the deliveries are still being read",
        retryAfterSeconds: 1)

    private func showBaseMap(_ call: Call) async throws -> Response {
        guard let bytes = baseMap.bytes else {
            return Response(status: .temporaryRedirect, headers: [.location: BaseMap.ownPath])
        }
        return .json(bytes, headers: [.cacheControl: "max-age=300"])
    }

    /// The last hour, minute by minute.
    private func serviceLevels(_ call: Call) async throws -> Response {
        guard let minutes = statistics.details()?.minutes else { throw Self.starting }
        return Response.object(capacity: 64 + minutes.count * 256) {
            $0.member("count", minutes.count)
            $0.name("items")
            $0.array { items in
                for minute in minutes {
                    items.object {
                        $0.member("at", Timestamp.rfc3339(milliseconds: UInt64(minute.startMs)))
                        $0.member("placed", minute.placed)
                        $0.member("assigned", minute.assigned)
                        $0.member("delivered", minute.delivered)
                        $0.quantiles("assignment_ms", minute.assignment)
                        $0.quantiles("delivery_ms", minute.delivery)
                    }
                }
            }
        }
    }

    /// What somebody should look at: late and waiting deliveries, lost drones.
    private func alerts(_ call: Call) async throws -> Response {
        guard let alerts = statistics.details()?.alerts else { throw Self.starting }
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

    /// Durations at three quantiles, null where there were none.
    fileprivate mutating func quantiles(_ name: String, _ quantiles: ServiceLevels.Quantiles) {
        self.name(name)
        object {
            for (name, value) in [("p50", quantiles.p50), ("p95", quantiles.p95), ("p99", quantiles.p99)] {
                $0.name(name)
                if let value { $0.integer(value) } else { $0.null() }
            }
            $0.member("count", quantiles.count)
        }
    }
}
