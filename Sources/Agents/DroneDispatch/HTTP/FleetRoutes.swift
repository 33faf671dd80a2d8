import ApplicationKit
import DroneDispatchRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Wire

/// Calls of the fleet as a whole: its statistics and its events.
struct FleetRoutes {
    let statistics: FleetStatistics
    let dispatcher: DispatcherMonitor<StormoClient>
    let stream: StreamFeed

    var routes: [Route] {
        [
            Route(.get, "/fleet/stats", .client, .fleetStatistics, touches: .everything, showStatistics),
            Route(.get, "/fleet/service-levels", .client, .serviceLevels, touches: .everything, serviceLevels),
            Route(.get, "/fleet/stream", .client, .followFleet, touches: .filtered(.drone)) {
                try await stream.response(to: $0)
            },
        ]
    }

    /// The output of `/fleet/stream`.
    static let sources = [
        StreamSource(topic: FleetNames.droneUpdates, event: "drone", about: .init(.drone, namedBy: "id")),
        StreamSource(topic: FleetNames.fleetAlerts, event: "alert", about: .init(.drone, namedBy: "drone_id")),
        StreamSource(topic: FleetNames.deliveryRequests, event: "delivery") {
            FleetEvent.header(FleetEvent.idHeader, of: $0)
        },
        StreamSource(topic: FleetNames.deliveryStatus, event: "delivery") {
            FleetEvent.header(FleetEvent.idHeader, of: $0)
        },
        StreamSource(topic: FleetNames.cityUpdates, event: "city"),
    ]

    private func showStatistics(_ call: Call) async throws -> Response {
        await statistics.waitForFirstReading()
        let drones = try await statistics.drones()
        guard let deliveries = statistics.deliveries() else { throw Problem.fleetStarting }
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
            if let leads = dispatcher.hasDispatcher { $0.member("has_dispatcher", leads) }
            if let problem = dispatcher.airspaceProblem { $0.member("airspace_problem", problem) }
            $0.member("window_ms", ServiceLevels.windowMs)
            $0.member("deliveries_per_minute", deliveries.deliveriesPerMinute)
            $0.quantiles("assignment_ms", deliveries.assignment)
            $0.quantiles("delivery_ms", deliveries.delivery)
        }
    }

    /// The last hour, minute by minute.
    private func serviceLevels(_ call: Call) async throws -> Response {
        await statistics.waitForFirstReading()
        guard let minutes = statistics.details()?.minutes else { throw Problem.fleetStarting }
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
}

extension JSONWriter {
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
