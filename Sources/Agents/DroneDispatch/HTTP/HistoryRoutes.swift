import ApplicationKit
import DroneDispatchRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Wire
import WireTransport

/// Calls of the fleet's past hour.
struct HistoryRoutes {
    let history: FleetHistory
    let fleet: FleetStore<StormoClient>
    let shown = ShownCity(isSimplified: true)

    var routes: [Route] {
        [
            Route(.get, "/fleet/history", .client, .fleetHistory, touches: .everything, overview),
            Route(.get, "/drones/{id}/trail", .client, .trail, touches: .path(.read, .drone, "id"), trail),
        ]
    }

    /// Without a time all moments with their counts; with `at` the fleet as it was then.
    private func overview(_ call: Call) async throws -> Response {
        if let atMs = try call.query.moment("at") { return try await fleet(atMs, knownCity: call.query["known_city"]) }
        return history.look { timeline in
            Response.object(capacity: 256 + timeline.frames.count * 200) {
                $0.member("count", timeline.frames.count)
                $0.name("items")
                $0.array { items in
                    for frame in timeline.frames {
                        items.object {
                            $0.member("at", Self.text(frame.atMs))
                            $0.counts(of: frame)
                        }
                    }
                }
            }
        }
    }

    /// The city at the time of the snapshot for `atMs`; nil if the history has none, or its areas are gone.
    private func city(atMs: Int64) async throws -> ShownCity.Encoded? {
        let found = history.look { timeline in
            timeline.frame(atMs: atMs).flatMap { frame in timeline.city(atMs: frame.atMs).map { ($0, frame.atMs) } }
        }
        guard let (document, frameMs) = found else { return nil }
        do throws(FleetStoreError) {
            return try await shown.encoded(document, atMs: frameMs) { () async throws(FleetStoreError) in
                try await fleet.city(of: document, atMs: frameMs)
            }
        } catch .damaged {
            return nil
        }
    }

    private func fleet(_ atMs: Int64, knownCity: String?) async throws -> Response {
        let city = try await city(atMs: atMs)
        let response = history.look { timeline -> Response? in
            guard let frame = timeline.frame(atMs: atMs) else { return nil }
            return Response.object(capacity: 512 + frame.places.count * 160) {
                $0.member("at", Self.text(frame.atMs))
                $0.counts(of: frame)
                if let city { $0.member("city_tag", city.tag) }
                if let city, city.tag != knownCity {
                    $0.name("city")
                    $0.raw(city.json)
                }
                $0.name("items")
                $0.array { items in
                    for place in frame.places {
                        let drone = timeline.drone(place)
                        items.object {
                            $0.member("id", drone.id)
                            $0.member("type", drone.type.rawValue)
                            $0.describe(place)
                        }
                    }
                }
            }
        }
        guard let response else {
            let first = history.look { $0.frames.first?.atMs }
            throw Problem.notFound(
                "moment",
                first.map { "the fleet's history begins at \(Self.text($0))" }
                    ?? "the fleet has no history yet: a dispatcher writes it every few seconds")
        }
        return response
    }

    private func trail(_ call: Call) async throws -> Response {
        let minutes = try call.query.integer("minutes", in: 1...60) ?? 60
        let since = Int64(ApplicationClock.nowMs) - Int64(minutes) * 60_000
        let id = call.parameter("id")
        var places = history.look { $0.trail(of: id, sinceMs: since) }
        if let limit = try call.query.integer("limit", in: 1...10_000) { places = Array(places.suffix(limit)) }
        if places.isEmpty {
            // One that has just joined has no trail yet; one that was removed may still have one.
            _ = try KeyName.key(FleetNames.dronePrefix + id, field: "id")
            guard try await fleet.drone(id) != nil else {
                throw Problem.notFound("drone", "there is no drone \(id)")
            }
        }
        return Response.object(capacity: 64 + places.count * 140) {
            $0.member("count", places.count)
            $0.name("items")
            $0.array { items in
                for (atMs, place) in places {
                    items.object {
                        $0.member("at", Self.text(atMs))
                        $0.describe(place)
                    }
                }
            }
        }
    }

    private static func text(_ ms: Int64) -> String { Timestamp.rfc3339(milliseconds: UInt64(max(0, ms))) }
}

extension JSONWriter {
    fileprivate mutating func counts(of frame: FleetTimeline.Frame) {
        name("deliveries")
        object {
            for status in DeliveryStatus.allCases {
                if let count = frame.deliveries[status] { $0.member(status.rawValue, count) }
            }
        }
        name("drones")
        object { for (status, count) in frame.byStatus { $0.member(status.rawValue, count) } }
    }

    fileprivate mutating func describe(_ place: FleetTimeline.Place) {
        member("status", place.droneStatus.rawValue)
        name("position")
        object {
            $0.member("lat", place.position.latitude)
            $0.member("lon", place.position.longitude)
        }
        member("heading", place.headingDegrees)
        member("battery", place.batteryPercent)
    }
}
