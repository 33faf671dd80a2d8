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
            Route(.get, "/fleet/closures", .client, .listClosures, touches: .everything, closures),
            Route(.post, "/fleet/closures", .operator, .closeArea, touches: .closed, close),
            Route(.get, "/fleet/closures/{id}", .client, .readClosure, touches: .everything, closure),
            Route(.patch, "/fleet/closures/{id}", .operator, .changeClosure, touches: .closed, changeEnd),
            Route(.delete, "/fleet/closures/{id}", .operator, .reopenArea, touches: .closed, reopen),
        ]
    }

    private func zones(_ call: Call) async throws -> Response {
        let shown = try call.query.flag("simplified") == true ? simplified : exact
        let current = try await fleet.currentCity()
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
        let city = try await fleet.zones()
        return .json(StoredJSON.encode(RouteDocument(in: atMs.map(city.at) ?? city, from: from, to: to)))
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
        var fields = try FieldReader(call)
        let (name, shape, end) = (fields.text("name"), fields.shape(), fields.closureEnd())
        let startMs = fields.has("start") ? fields.time("start").map { Int64(clamping: $0) } : nil
        try fields.check()
        guard let name, let shape, let end else { preconditionFailure("fields without errors are all there") }
        let closure = try await fleet.close(shape, name: name, startMs: startMs, end: end)
        return .json(
            StoredJSON.encode(closure), status: .created, headers: [.location: "/fleet/closures/\(closure.id)"])
    }

    private func changeEnd(_ call: Call) async throws -> Response {
        var fields = try FieldReader(call)
        let end = fields.closureEnd()
        try fields.check()
        guard let end else { preconditionFailure("fields without errors are all there") }
        return .json(StoredJSON.encode(try await fleet.changeEnd(ofClosure: call.parameter("id"), to: end)))
    }

    private func reopen(_ call: Call) async throws -> Response {
        try await fleet.reopen(call.parameter("id"))
        return Response(status: .noContent)
    }
}

extension FieldReader {
    /// A circle from `center` and `radius`, or a `polygon`.
    fileprivate mutating func shape() -> AreaShape? {
        guard has("polygon") != (has("center") || has("radius")) else {
            add("polygon", "expected either polygon, or center and radius")
            return nil
        }
        guard has("polygon") else {
            let (center, radius) = (position("center"), number("radius"))
            guard let center, let radius else { return nil }
            return .circle(center: center, radiusM: radius)
        }
        guard let pairs = elements("polygon") else { return nil }
        var corners: [GeoPoint] = []
        for (index, pair) in pairs.enumerated() {
            // GeoJSON may add an altitude.
            guard case .array(let numbers) = pair, (2...3).contains(numbers.count),
                case .number(let longitude) = numbers[0], case .number(let latitude) = numbers[1]
            else {
                add("polygon[\(index)]", "expected [longitude, latitude]")
                return nil
            }
            corners.append(GeoPoint(latitude: latitude.double, longitude: longitude.double))
        }
        return .polygon(GeoPolygon(corners), holes: [])
    }

    fileprivate mutating func closureEnd() -> ClosureEnd? {
        guard has("end") != has("duration_ms") else {
            add("end", "expected either end or duration_ms")
            return nil
        }
        if has("end") { return time("end").map { .at(Int64(clamping: $0)) } }
        return whole("duration_ms", 1...Int(ClosureLimits.aheadMaxMs)).map { .after(Int64($0)) }
    }
}
