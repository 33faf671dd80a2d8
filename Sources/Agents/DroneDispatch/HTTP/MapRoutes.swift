import Gateway
import HTTPTypes

/// The routes of the map's background.
struct MapRoutes {
    let baseMap: BaseMap

    var routes: [Route] { [Route(.get, "/fleet/base-map", .open, .baseMap, showBaseMap)] }

    private func showBaseMap(_ call: Call) async throws -> Response {
        guard let bytes = baseMap.bytes else {
            return Response(status: .temporaryRedirect, headers: [.location: BaseMap.ownPath])
        }
        return .json(bytes, headers: [.cacheControl: "max-age=300"])
    }
}

extension Operation {
    static let baseMap = Operation(
        "readBaseMap", .fleet, "Returns the map's background as GeoJSON.",
        answers: [
            .json(.map(.any)),
            .empty("a redirect to the built-in map", status: .temporaryRedirect, headers: ["Location"]),
        ])
}
