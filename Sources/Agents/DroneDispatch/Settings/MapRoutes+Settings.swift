import Settings

extension MapRoutes {
    private static let baseMap = Setting.path(
        .fleet, "base-map",
        "GeoJSON file with rivers, roads, parks and names (property `kind`) that the map shows under the fleet. Default: a small "
            + "drawing of Rome, or a grid of degrees for any other city.")
    private static let tiles = Setting<TileTemplate>(
        .fleet, "tiles", type: "text", allowed: "an http or https URL with {z}, {x} and {y}", default: nil,
        "URL template of a server of raster map tiles, such as `https://tiles.example.org/{z}/{x}/{y}.png`. Browsers load the "
            + "fleet map's background from it. Default: the built-in drawing, which needs no network."
    ) { text throws(ValueProblem) in try TileTemplate(text) }
    private static let tilesAttribution = Setting.text(
        .fleet, "tiles-attribution",
        "Credit for the map tiles of --tiles, shown on the map as plain text. Default: OpenStreetMap's for its own servers, else the host and a warning."
    )
    private static let tilesMaxZoom = Setting.integer(
        .fleet, "tiles-max-zoom", default: 18, in: 1...18,
        "Highest zoom level that the tile server of --tiles has. The map enlarges those tiles for closer views.")

    static let settings = [baseMap.definition, tiles.definition, tilesAttribution.definition, tilesMaxZoom.definition]

    /// The background of the fleet's map as the settings say.
    init(_ settings: ResolvedSettings) throws(ConfigurationError) {
        self.init(
            baseMap: try BaseMap(path: try settings.optional(Self.baseMap)), tiles: try settings.optional(Self.tiles),
            tilesAttribution: try settings.optional(Self.tilesAttribution),
            tilesMaxZoom: try settings.value(Self.tilesMaxZoom))
    }
}
