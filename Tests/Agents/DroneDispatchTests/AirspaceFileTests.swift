import DroneDispatch
import DroneDispatchRules
import Tables
import Testing

private typealias Map = MapSamples

struct AirspaceFileTests {
    private static let prohibited = #""type":"PROHIBITED""#

    private func area(_ properties: String, _ geometry: String = Map.square()) throws -> NoFlyArea {
        try #require(Map.load(Map.collection(Map.feature(properties, geometry))).city.areas.first)
    }

    private func layer(_ lower: Int, _ upper: Int, _ unit: String = "m") -> String {
        #","layer":{"lower":\#(lower),"lowerReference":"AGL","upper":\#(upper),"upperReference":"AGL","uom":"\#(unit)"}"#
    }

    // MARK: Formats

    @Test func `each layer of an ED-318 zone keeps its shape and limits`() throws {
        let circle = Map.point(0, 0, #","extent":{"subType":"Circle","radius":450}"# + layer(0, 400, "ft"))
        let layers = #"{"type":"GeometryCollection","geometries":[\#(circle),\#(Map.square(900, layer(150, 300)))]}"#
        let names = #","identifier":"T1","name":[{"text":"Heliport","lang":"en"},{"text":"Eliporto","lang":"it"}]"#
        let result = try Map.load(Map.collection(Map.feature(Self.prohibited + names, layers)))
        #expect(result.closesCentre(to: 450))
        #expect(result.city.areas.map(\.id) == ["T1", "T1-2"] && result.city.areas[0].name == "Heliport")
        #expect(result.city.areas.map { $0.band.upper?.metres.rounded() } == [122, 300])
    }

    @Test(arguments: [(#"{"title":"Zones","features":["#, "]}"), (#"{"UASZoneList":["#, "]}"), ("[", "]")])
    func `ED-269 is read in each of its layouts`(_ head: String, _ tail: String) throws {
        func zone(_ unit: String, _ projection: String) -> String {
            """
            {"identifier":"T","type":"COMMON","restriction":"REQ_AUTHORISATION","applicability":[{"permanent":"YES"}],
            "geometry":[{"uomDimensions":"\(unit)","lowerLimit":0,"lowerVerticalReference":"AGL","upperLimit":500,
            "upperVerticalReference":"AMSL","horizontalProjection":\(projection)}]}
            """
        }
        let circle = #"{"type":"Circle","center":\#(Map.position(Map.at(0, 0))),"radius":450}"#
        let result = try Map.load(head + zone("FT", circle) + "," + zone("M", Map.square(east: 1_500)) + tail)
        #expect(
            result.closesCentre(to: 450) && result.isClosed(1_500, 0)
                && result.text.contains("radius is read in metres"))
        #expect(result.city.areas[1].band.upper == .init(metres: 500, reference: .seaLevel))
    }

    @Test func `holes, parts, heights and unclosed rings are read`() throws {
        let withHole = "[\(Map.ring(Map.corners(1_000))),\(Map.ring(Map.corners(600)))]"
        let unclosed = "[\(Map.ring(Map.corners(200, east: 2_000).dropLast()).replacing("],[", with: ",240],["))]"
        let parts = #"{"type":"MultiPolygon","coordinates":[\#(withHole),\#(unclosed)]}"#
        let points = #"{"type":"MultiPoint","coordinates":\#(Map.ring([Map.at(0, 2_000), Map.at(0, -2_000)]))}"#
        let result = try Map.load(Map.city(Map.feature(Self.prohibited, parts), Map.feature(#""radius":90"#, points)))
        #expect(result.isClosed(800, 0) && result.isClosed(2_000, 0) && !result.isClosed(300, 0))
        #expect(result.isClosed(0, 2_080) && result.isClosed(0, -2_080) && result.city.areas.count == 2)
    }

    /// The UTM positions were computed with Snyder's series, which the reader does not use.
    @Test(arguments: [
        ("urn:ogc:def:crs:EPSG::32632", "396090.57,4991574.04", 45.07, 7.68),
        ("EPSG:32756", "334416.39,6251925.36", -33.86, 151.21),
        ("EPSG:3857", "854933.69,5632548.29", 45.07, 7.68),
        ("urn:ogc:def:crs:OGC:1.3:CRS84", "7.68,45.07", 45.07, 7.68),
    ])
    func `projected positions are converted`(_ name: String, _ xy: String, _ latitude: Double, _ longitude: Double)
        throws
    {
        let axes = xy.split(separator: ",").compactMap { Double($0) }
        let box = axes.map { $0 - abs($0) / 1_000 } + axes.map { $0 + abs($0) / 1_000 }
        let depot = Map.feature("", #"{"type":"Point","coordinates":[\#(xy)]}"#)
        let file = #"{"crs":{"type":"name","properties":{"name":"\#(name)"}},"bbox":\#(box),"features":[\#(depot)]}"#
        let position = try Map.load(file).city.chargePoints[0].position
        #expect(position.distance(to: GeoPoint(latitude: latitude, longitude: longitude)) < 0.05)
    }

    @Test func `every encoding gives the same city`() throws {
        let json = Map.collection(Map.feature(#""name":"Città – sud""#))
        let kml =
            #"<?xml version="1.0" encoding="windows-1252"?>"#
            + Self.kml(Self.placemark(Self.polygon(400), "Città – sud"))
        for text in [json, kml] {
            let little: [UInt8] = text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
            let windows: [UInt8] = text.unicodeScalars.map { $0 == "–" ? 0x96 : UInt8($0.value) }
            #expect(throws: (any Error).self) { try Map.load(bytes: [windows]) }
            for bytes in [[0xEF, 0xBB, 0xBF] + Array(text.utf8), [0xFF, 0xFE] + little, windows] {
                let file = try CityFile(bytes: bytes, path: "file", encoding: TextEncoding("windows-1252"))
                let result = try CityImport([file], stored: Map.load(Map.city()).city, options: .init(nowMs: Map.nowMs))
                #expect(result.closesCentre(to: 400) && result.city.areas[0].name == "Città – sud")
            }
        }
    }

    // MARK: KML

    private static func kml(_ content: String) -> String {
        #"<kml xmlns="http://www.opengis.net/kml/2.2"><Document>\#(content)</Document></kml>"#
    }

    private static func placemark(_ content: String, _ name: String = "Hospital") -> String {
        "<Placemark><name>\(name)</name>\(content)</Placemark>"
    }

    private static func boundary(_ side: String, _ corners: [GeoPoint], height: Int = 0) -> String {
        let tuples = corners.map { "\($0.longitude), \($0.latitude),\(height)" }.joined(separator: "\n\t")
        return "<\(side)BoundaryIs><LinearRing><coordinates>\(tuples)</coordinates></LinearRing></\(side)BoundaryIs>"
    }

    private static func polygon(_ half: Double, east: Double = 0, _ more: String = "") -> String {
        "<Polygon>\(boundary("outer", Map.corners(half, east: east)))\(more)</Polygon>"
    }

    private static let pin = "<Point><coordinates>7.68,45.07,0</coordinates></Point>"

    @Test func `folders, multiple geometries and inner boundaries are read`() throws {
        let ring = Self.polygon(900, east: 1_500, Self.boundary("inner", Map.corners(500, east: 1_500)))
        let parts = "<MultiGeometry>\(Self.pin)\(Self.polygon(400))\(ring)</MultiGeometry>"
        let result = try Map.load(Self.kml("<Folder><Folder>\(Self.placemark(parts))</Folder></Folder>"))
        #expect(result.closesCentre(to: 400) && result.isClosed(2_200, 0) && !result.isClosed(1_500, 0))
    }

    @Test func `extended data gives a pin its radius, and a pin without one is refused`() throws {
        let data = #"<ExtendedData><SchemaData><SimpleData name="RADIUS">450</SimpleData></SchemaData></ExtendedData>"#
        #expect(try Map.load(Self.kml(Self.placemark(data + Self.pin))).closesCentre(to: 450))
        #expect(
            Map.refusal(Self.kml(Self.placemark(Self.pin))).contains(
                "feature 1 (Hospital): it is read as a restriction"))
    }

    @Test func `a folder's time span limits its placemarks, and a camera's does not`() throws {
        let span = "<TimeSpan><end>2024-06-01T20:00:00Z</end></TimeSpan>"
        let past = "<Folder>\(span)\(Self.placemark(Self.polygon(400, east: 1_500)))</Folder>"
        let result = try Map.load(Self.kml(past + Self.placemark("<LookAt>\(span)</LookAt>" + Self.polygon(400))))
        #expect(result.closesCentre(to: 400) && result.city.areas.count == 1 && result.reports[0].count(.expired) == 1)
    }

    @Test func `only a volume with walls has a floor`() throws {
        func face(_ corners: [GeoPoint], _ height: Int) -> String {
            "<Polygon><altitudeMode>relativeToGround</altitudeMode>\(Self.boundary("outer", corners, height: height))</Polygon>"
        }
        let corners = Map.corners(400)
        let lid = face(corners, 500)
        let wall = face([corners[0], corners[1], corners[1], corners[0], corners[0]], 200)
        #expect(try Map.load(Self.kml(Self.placemark(lid))).closesCentre(to: 400))
        let volume = try Map.load(Self.kml(Self.placemark("<MultiGeometry>\(lid)\(wall)</MultiGeometry>")))
        #expect(volume.city.areas.map(\.band.lower) == [.init(metres: 200)] && volume.reports[0].count(.above) == 1)
    }

    /// The archive has doc.kml, which links to files/areas.kml with a square of ±400 m.
    @Test func `all documents of a KMZ are read`() throws {
        let hex = Array(
            """
            504b0304140000000800abac9a5dbe4a62cb370000004f00000007000000646f632e6b6d6cb3c9cecdb1b3f14b2d29cf2fcaf6c9
            cccbb6b381901945a96976699939a9c5fa8945a989c57a408536fa60511b7d88127d146dfa209300504b0304140000000800abac
            9a5d5ba5f6e857000000910000000f00000066696c65732f61726561732e6b6d6cb3c9cecdb1b309c8494c4ecd4d2ccab6b3f1c9
            cc4b4d2c0acacc4bb7b349cecf2f4ac9cc4b2c492db633d7333337b1d43131d5333033335100722d4c0db171cd8dcd14901403b9
            36fac806d9e8235ba18f64b53ec82d00504b01021403140000000800abac9a5dbe4a62cb370000004f0000000700000000000000
            00000000800100000000646f632e6b6d6c504b01021403140000000800abac9a5d5ba5f6e857000000910000000f000000000000
            000000000080015c00000066696c65732f61726561732e6b6d6c504b0506000000000200020072000000e00000000000
            """.filter(\.isHexDigit))
        let bytes = stride(from: 0, to: hex.count, by: 2).compactMap { UInt8(String(hex[$0...$0 + 1]), radix: 16) }
        #expect(try Map.load(bytes: [bytes]).closesCentre(to: 400))
    }

    // MARK: Limits

    @Test(arguments: [
        (#""lower":"150 m AGL""#, AltitudeBand.Limit(metres: 150)), (#""floor_ft_agl":500"#, .init(metres: 152)),
        (#""Floor":"500' AGL""#, .init(metres: 152)),
        (#""lower":"FL 100""#, .init(metres: 2_548, reference: .seaLevel)),
        (#""LOWER_VAL":"1000","LOWER_UOM":"FT","LOWER_CODE":"MSL""#, .init(metres: 305, reference: .seaLevel)),
        (#""lowerLimit":{"value":1000,"unit":1,"referenceDatum":0}"#, .init(metres: 305)),
        (#""lowerLimit":90,"lowerVerti":"WGS84","uomDimensi":"M""#, .init(metres: 90, reference: .ellipsoid)),
        (#""lower":"GND""#, nil), (#""lower":500"#, nil), (#""lower":"500 m""#, nil), (#""lower":"by NOTAM""#, nil),
        (#""lower":"300 m AGL","upper":"100 m AGL""#, nil),
    ])
    func `a floor counts only if it is clear`(_ properties: String, _ expected: AltitudeBand.Limit?) throws {
        var lower = try area(properties).band.lower
        lower?.metres.round()
        #expect(lower == expected)
    }

    @Test func `a schedule closes the area in its hours`() throws {
        let period = """
            "limitedApplicability":[{"startDateTime":"2026-06-01T00:00:00Z","endDateTime":"2026-06-08T00:00:00.00Z",
            "schedule":[{"day":["MON","WED"],"startTime":"22:00:00.00+02:00","endTime":"04:00Z"}]}]
            """
        let validity = try area(period).validity
        let closed = (0..<400).filter { validity.isActive(atMs: Map.nowMs + Int64($0) * Map.hourMs) }
        #expect(closed == Array(8..<16) + Array(56..<64))
    }

    @Test(arguments: [
        (#""valid_to":"2026-06-01T15:00:00+02:00""#, Int64?(1)), (#""end_time":"2026-06-01 15:00""#, 15),
        (#""END":"2026/06/01""#, 24), (#""end":"06/02/2026 00:00 UTC""#, 12), (#""end":"soon""#, nil),
        (#""applicability":"[{\"endDateTime\":\"2026-06-01T14:00:00Z\"}]""#, 2), (#""end":"2026-06""#, nil),
        (#""applicability":[{"permanent":"YES","endDateTime":"2020-01-01T00:00:00Z"}]"#, nil),
        (#""start":"2027-01-01T00:00:00Z","end":"2020-01-01T00:00:00Z""#, nil),
        (#""applicability":[{"schedule":[{"day":["SUN"],"startEvent":"SS","endEvent":"SR"}]}]"#, nil),
    ])
    func `an area stays closed until the latest end that its file can mean`(_ properties: String, _ hours: Int64?)
        throws
    {
        let endMs = try area(properties).validity.nextInactive(fromMs: Map.nowMs)
        #expect(endMs == hours.map { Map.nowMs + $0 * Map.hourMs })
    }

    // MARK: Combining

    @Test func `the report accounts for every restriction`() throws {
        let bowTie = Map.ring([Map.at(9e4, 0), Map.at(9.1e4, 900), Map.at(9.1e4, 0), Map.at(9e4, 900)])
        let result = try Map.load(
            Map.collection(
                Map.feature(Self.prohibited), Map.feature(#""start":"2027-01-01T00:00:00Z""#),
                Map.feature("", Map.square(100, layer(0, 20))), Map.feature("", Map.square(100, layer(200, 300))),
                Map.feature("", #"{"type":"Polygon","coordinates":[\#(bowTie)]}"#),
                Map.feature(#""end":"2024-01-01T00:00:00Z""#), Map.feature(#""type":"NO_RESTRICTION""#),
                Map.feature(#""name":"Base""#, Map.square(5_000)), Map.feature(Self.prohibited, Map.point(9e4, 0)))
        ) { $0.exceptions = ["Base"] }
        #expect(AirspaceReport.Outcome.allCases.map(result.reports[0].count) == [1, 1, 1, 1, 2, 1, 1, 1])
        #expect(result.city.areas.count == 4 && result.text.contains("1 left out, expired: feature 6"))
        #expect(throws: (any Error).self) { try Map.load(Map.city()) { $0.exceptions = ["Base"] } }
    }

    @Test func `airspace is added to the stored city once, and a city replaces it`() throws {
        let prison = Map.collection(Map.feature(#""name":"Prison""#))
        let other = Map.collection(Map.feature(#""name":"Prison""#, Map.square(east: 1_500)))
        let both = try Map.load(other, prison, stored: Map.load(prison).city)
        #expect(both.city.areas.map(\.id) == ["prison", "prison-2"] && both.isClosed(1_500, 0))
        let replaced = try Map.load(other, Map.city(), stored: both.city)
        #expect(replaced.isNewCity && replaced.isClosed(1_500, 0) && !replaced.isClosed(0, 0))
        #expect(try Map.load(Map.city()).areasOpened(since: both.city).count == 2)
        #expect(
            replaced.areasOpened(since: both.city).map(\.id) == ["prison"],
            "a namesake elsewhere does not keep it closed")
        #expect(try Map.load(Map.city(), prison, other).areasOpened(since: both.city).isEmpty)
    }

    @Test func `a namesake that is smaller, higher, later or shorter opens the area, and a larger one does not`() throws
    {
        func load(_ more: String = "", half: Double = 400) throws -> CityImport {
            try Map.load(Map.city(), Map.collection(Map.feature(#""name":"Prison""# + more, Map.square(half))))
        }
        let whole = try load()
        let parts = try [
            load(half: 100), load(#","lower":"60 m AGL""#), load(#","lower":"0 m AGL","upper":"90 m AGL""#),
            load(#","start":"2090-01-01T00:00:00Z""#), load(#","end":"2090-01-01T00:00:00Z""#),
        ]
        for part in parts {
            #expect(part.areasOpened(since: whole.city).map(\.name) == ["Prison"])
            #expect(whole.areasOpened(since: part.city).isEmpty && part.areasOpened(since: part.city).isEmpty)
        }
    }

    @Test func `a namesake in the same rectangle opens the area if it lacks a corner, or has a hole`() throws {
        func load(_ rings: [GeoPoint]...) throws -> CityImport {
            let polygon = #"{"type":"Polygon","coordinates":[\#(rings.map(Map.ring).joined(separator: ","))]}"#
            return try Map.load(Map.city(), Map.collection(Map.feature(#""name":"Prison""#, polygon)))
        }
        let square = Map.corners(400)
        let whole = try load(square)
        for part in try [load(square[..<3] + [square[0]]), load(square, Map.corners(100))] {
            #expect(part.areasOpened(since: whole.city).count == 1 && whole.areasOpened(since: part.city).isEmpty)
        }
        #expect(try load(square.reversed()).areasOpened(since: whole.city).isEmpty)
    }

    @Test func `a city that shrinks and grows again does not open an area`() throws {
        func city(_ half: Double) -> String {
            Map.collection(
                Map.feature(#""kind":"bounds""#, Map.square(half)), Map.feature(#""kind":"zone""#, Map.square(500)),
                Map.feature(#""kind":"charge_point""#, Map.point()))
        }
        let prison = Map.collection(Map.feature(#""name":"Prison""#, Map.square(east: 4_000)))
        let large = try Map.load(city(5_000), prison).city
        let small = try Map.load(city(1_000), stored: large)
        #expect(small.areasOpened(since: large).isEmpty)
        #expect(try Map.load(city(5_000), stored: small.city).areasOpened(since: small.city).map(\.name) == ["Prison"])
        let grown = try Map.load(city(5_000), prison, stored: small.city)
        #expect(grown.areasOpened(since: small.city).isEmpty && grown.city.areas.count == 1)
        #expect(try Map.load(city(1_000), stored: large) { $0.replacesAreas = true }.city.areas.isEmpty)
    }

    @Test func `a national file is clipped to the bounds`() throws {
        let areas = (0..<5_000).map {
            Map.feature(#""radius":50"#, Map.point(Double($0 % 100) * 1_500, Double($0 / 100) * 9_000))
        }
        let wide = Map.feature(Self.prohibited, Map.square(50_000, east: -52_500))
        let result = try Map.load(Map.collection((areas + [wide]).joined(separator: ",")))
        #expect(result.reports[0].count(.obeyed) == 4 && result.reports[0].count(.outside) == 4_997)
        #expect(result.isClosed(-2_600, 0) && result.city.areas.allSatisfy { $0.bounds?.widthM ?? .infinity < 2_000 })
    }

    @Test func `a file that cannot be obeyed is refused with the cause`() {
        func polygon(_ corners: String) -> String {
            Map.collection(Map.feature(#""name":"Yard""#, #"{"type":"Polygon","coordinates":[[\#(corners)]]}"#))
        }
        let link = "<NetworkLink><Link><href>zones.kml</href></Link></NetworkLink>"
        for (file, cause) in [
            (
                polygon("[7.67,45.06],[7.69,45.08],[7.69,45.06],[7.67,45.08]"),
                "feature 1 (Yard): its border crosses itself"
            ),
            (polygon("[45.06,7.67],[45.08,7.67],[45.08,7.69]"), "feature 1 (Yard): its axes seem swapped"),
            (polygon("[37.7,-122.4],[37.8,-122.4],[37.8,-122.5]"), "axes seem swapped"),
            (polygon("[395683,4991181],[396485,4991167],[396498,4991967]"), "looks projected"),
            (polygon("[7.67,45.06],[7.69,45.08]"), "fewer than three corners"),
            (polygon("[7.67,45.06],[7.69],[7.69,45.08]"), "not [longitude, latitude]"),
            (polygon("[9.1,45.4],[9.2,45.4],[9.2,45.5]"), "none of the airspace lies in the city"),
            (#"{"crs":{"properties":{"name":"EPSG:2056"}},"features":[]}"#, "coordinate system is EPSG:2056"),
            (Map.collection(Map.feature(Self.prohibited, "null")), "feature 1: it has no geometry"),
            (Map.collection(Map.feature(Self.prohibited, Map.square(2_500))), "every charge point"),
            (String(Map.city().dropLast(2)), "truncated"), ("{\n]", "line 2 is not valid JSON"),
            (#"{"elements":[]}"#, "Overpass"), (Map.collection(), "no features"), ("", "empty"),
            ("AC R", "not GeoJSON"),
            ("<gpx/>", "not KML"), (Self.kml(link), "only a link to zones.kml"),
            (Self.kml(Self.placemark("<Point><coordinates>7,68,45,07</coordinates></Point>")), "decimal points"),
        ] {
            let message = Map.refusal(file)
            #expect(message.contains(cause), "\(message)")
        }
    }
}
