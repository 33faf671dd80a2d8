import Gateway
import Settings

/// The fleet's page and the background of its map.
enum MapFeature: FleetFeature {
    private static let baseMap = Setting.path(
        .fleet, "base-map",
        "GeoJSON file with rivers, roads, parks and names (property `kind`) that the map shows under the fleet. Default: a small "
            + "drawing of Rome.")

    static let pages = [Page(path: "/dashboard", title: "Fleet", file: "fleet.html")]
    static let gatewaySettings = [baseMap.definition]

    static func extend(_ addition: inout GatewayExtension, in context: FleetGateway) throws(ConfigurationError) {
        addition.routes += MapRoutes(baseMap: try BaseMap(path: try context.settings.optional(baseMap))).routes
    }
}
