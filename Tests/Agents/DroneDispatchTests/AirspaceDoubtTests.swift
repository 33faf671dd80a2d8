import DroneDispatch
import DroneDispatchRules
import Testing

private typealias Map = MapSamples

/// Nothing in an airspace file is ignored in silence.
struct AirspaceDoubtTests {
    @Test(arguments: [
        #""Zone":"1 km""#, #""Schutzabstand":1000"#, #""keep_km":1"#, #""rule":{"size":"ca. 1.000 m"}"#,
        #""Bufferzone":"1.500""#, #""Zone":"1-3 km""#, #""Bufferzone":"ca. 3000""#, #""Zone":"100 m / 3 km""#,
        #""Zone":"ca. 2 000 m""#, #""buffer_width":"3 km""#, #""Bufferzone":3,"unit":"km""#,
        #""Bufferzone":3,"Enhed":"km""#, #""Bufferzone":"ca. 3","units":"NM""#,
    ])
    func `an unread length above the radius refuses the file`(property: String) {
        let error = #expect(throws: (any Error).self) {
            try Map.load(Map.collection(Map.feature(property, Map.point()))) { $0.radiusM = 150 }
        }
        #expect(String(describing: error).contains("looks like a length"))
    }

    @Test func `a mapped property is obeyed`() throws {
        let text = Map.collection(Map.feature(#""Zone":0.8,"Mast":"2 km""#, Map.point()))
        let file = try CityFile(
            bytes: Array(text.utf8), path: "f",
            mappings: ["zone=radius_km", "Mast=ignore"].compactMap(PropertyMapping.init))
        #expect(
            try CityImport([file], stored: Map.load(Map.city()).city, options: .init(nowMs: Map.nowMs)).closesCentre(
                to: 800))
    }

    @Test func `the report names unread limits and an expired edition`() throws {
        let feature = Map.feature(#""loppu":"14.05.2021","ala":"2500 ft AMSL","OBJECTID":7"#)
        let text = try Map.load(#"{"metadata":{"validTo":"2021-01-01T00:00:00Z"},"features":[\#(feature)]}"#).text
        for part in ["loppu looks like a time", "ala looks like a height", "edition expired"] {
            #expect(text.contains(part))
        }
        #expect(!text.contains("OBJECTID"))
    }

    @Test func `a small loop in a border is repaired outwards`() throws {
        let corners = [Map.at(-400, -400), Map.at(400, -400), Map.at(400, 404), Map.at(404, 400), Map.at(-400, 400)]
        let result = try Map.load(
            Map.collection(
                Map.feature(#""name":"Marsh""#, #"{"type":"Polygon","coordinates":[\#(Map.ring(corners))]}"#)))
        #expect(result.closesCentre(to: 400))
        #expect(result.isClosed(401, 401))
        #expect(result.text.contains("repaired outwards"))
    }

    private func openAir(_ records: String) -> String {
        func place(_ north: Double) -> String {
            let point = Map.at(0, north)
            return [(point.latitude, "N"), (point.longitude, "E")].map {
                "\(Int($0)):\($0.truncatingRemainder(dividingBy: 1) * 60) \($1)"
            }.joined(separator: " ")
        }
        let shape = records.replacing("TOP", with: place(926)).replacing("BOTTOM", with: place(-926))
        return "* A comment\r\nAC P\r\nAN Works\r\nAL GND\r\nAH FL95\r\nV X=\(place(0))\r\n\(shape)\r\n"
    }

    @Test(arguments: ["DC 0.5", "DA 0.5, 0, 180", "DB TOP, BOTTOM", "V D=-\nDP BOTTOM\nDB BOTTOM,TOP"])
    func `circles and arcs of OpenAir are obeyed`(records: String) throws {
        let result = try Map.load(openAir(records))
        #expect([920.0, 935, -500].map { result.isClosed($0, 0) } == [true, false, records.hasPrefix("DC")])
    }

    @Test(arguments: ["DC 0,5", "DP 45:99:00 N 7:00:00 E", "DQ 1", "AN Second"])
    func `a faulty record of OpenAir is refused with its line`(record: String) {
        #expect(Map.refusal(openAir(record)).contains("line 7 is not valid OpenAir"))
    }
}
