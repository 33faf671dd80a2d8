import ApplicationKit
import DroneDispatchRules
import Gateway
import HTTPTypes
import JSON
import StormoClient

/// The routes of the city, its closures and the route query.
struct CityRoutes {
    let fleet: FleetStore<StormoClient>
    let exact = ShownCity(isSimplified: false)
    let simplified = ShownCity(isSimplified: true)

    var routes: [Route] {
        [
            Route(.get, "/zones", .open, .readCity, zones),
            Route(.get, "/fleet/route", .client, .planRoute, touches: .everything, route),
            Route(.get, "/fleet/wind", .client, .readWind, touches: .everything, wind),
            Route(.put, "/fleet/wind", .operator, .setWind, touches: .closed, setWind),
            Route(.get, "/fleet/closures", .client, .listClosures, touches: .everything, closures),
            Route(.post, "/fleet/closures", .operator, .closeArea, touches: .closed, close),
            Route(.get, "/fleet/closures/{id}", .client, .readClosure, touches: .everything, closure),
            Route(.patch, "/fleet/closures/{id}", .operator, .changeClosure, touches: .closed, changeEnd),
            Route(.delete, "/fleet/closures/{id}", .operator, .reopenArea, touches: .closed, reopen),
        ]
    }

    private func zones(_ call: Call) async throws -> Response {
        let shown = try call.query.flag("simplified") == true ? simplified : exact
        let current = try await fleet.shownCity()
        let city = try await shown.encoded(current.document, atMs: fleet.nowMs()) { current.city }
        let headers: HTTPFields = [.eTag: EntityTag.quoted(city.tag)]
        if let known = call.header(.ifNoneMatch), EntityTag.isNamed(city.tag, in: known) {
            return Response(status: .notModified, headers: headers)
        }
        return .json(city.json, headers: headers)
    }

    private func route(_ call: Call) async throws -> Response {
        func place(_ name: String) throws(Problem) -> GeoPoint {
            guard let place = call.query[name].flatMap(GeoPoint.init(argument:)) else {
                throw .invalidParameter(name, "expected latitude,longitude in degrees of WGS 84, such as 41.9,12.5")
            }
            return place
        }
        let (from, to, atMs) = (try place("from"), try place("to"), try call.query.moment("at"))
        let city = try await fleet.shownCity().city
        return .json(StoredJSON.encode(RouteDocument(in: atMs.map(city.at) ?? city, from: from, to: to)))
    }

    private func wind(_ call: Call) async throws -> Response { .json(StoredJSON.encode(try await fleet.wind())) }

    private func setWind(_ call: Call) async throws -> Response {
        let body = try call.fields()
        return .json(
            StoredJSON.encode(try await fleet.setWind(speedMps: body["speed"].number, fromDegrees: body["from"].number))
        )
    }

    private func closures(_ call: Call) async throws -> Response {
        .list(try await fleet.closures().map { StoredJSON.encode($0) })
    }

    private func closure(_ call: Call) async throws -> Response {
        let id = call.parameter("id")
        guard let closure = try await fleet.closures().first(where: { $0.id == id }) else {
            throw FleetStoreError.closure(.unknown(id: id))
        }
        return .json(StoredJSON.encode(closure))
    }

    private func close(_ call: Call) async throws -> Response {
        let body = try call.fields()
        let corners = body.given("polygon")?.elements.map(\.elements).map {
            GeoPoint(latitude: $0[1].number, longitude: $0[0].number)
        }
        let shape: AreaShape =
            corners.map { .polygon(GeoPolygon($0), holes: []) }
            ?? .circle(center: body["center"].position, radiusM: body["radius"].number)
        let closure = try await fleet.close(
            shape, name: body["name"].text, startMs: body.given("start")?.timeMs, end: Self.end(body))
        return .json(
            StoredJSON.encode(closure), status: .created, headers: [.location: "/fleet/closures/\(closure.id)"])
    }

    private func changeEnd(_ call: Call) async throws -> Response {
        let end = Self.end(try call.fields())
        return .json(StoredJSON.encode(try await fleet.changeEnd(ofClosure: call.parameter("id"), to: end)))
    }

    private static func end(_ body: BodyValue) -> ClosureEnd {
        body.given("end").map { .at($0.timeMs) } ?? .after(Int64(body["duration_ms"].whole))
    }

    private func reopen(_ call: Call) async throws -> Response {
        try await fleet.reopen(call.parameter("id"))
        return Response(status: .noContent)
    }
}
