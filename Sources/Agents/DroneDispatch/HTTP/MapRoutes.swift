import Gateway
import HTTPTypes
import JSON

/// The routes of the map's background.
struct MapRoutes {
    let baseMap: BaseMap
    let tiles: TileTemplate?
    let tilesAttribution: String?
    let tilesMaxZoom: Int

    /// The operator's credit, or the one that OpenStreetMap requires for its own servers.
    var credit: String? {
        let labels = tiles?.origin.lowercased().split { "./:".contains($0) } ?? []
        return tilesAttribution
            ?? (labels.contains("openstreetmap") || labels.contains("osm") ? "© OpenStreetMap contributors" : nil)
    }

    var routes: [Route] {
        [
            Route(.get, "/fleet/base-map", .open, .baseMap, showBaseMap),
            // Not open, because a template may hold an API key.
            Route(.get, "/fleet/tiles", .client, .mapTiles, touches: .everything, showTiles),
        ]
    }

    private func showTiles(_ call: Call) async throws -> Response {
        Response.object {
            $0.member("url", tiles?.url)
            $0.member("attribution", credit)
            $0.member("max_zoom", tilesMaxZoom)
        }
    }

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

    static let mapTiles = Operation(
        "readMapTiles", .fleet, "Returns the tile server that the map uses.",
        answers: [
            .json(
                .object([
                    .required("url", .text.orNull, "The XYZ template; null if no tile server is configured."),
                    .required("attribution", .text.orNull, "Plain text."),
                    .required("max_zoom", .whole(1...18), "The highest zoom level that the server has."),
                ]))
        ])
}
