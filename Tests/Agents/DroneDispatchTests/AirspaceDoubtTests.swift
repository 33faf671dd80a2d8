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

    @Test(arguments: [
        "DC 0,5", "DP 45:99:00 N 7:00:00 E", "DQ 1", "AN Second", "PD 45:04 N 7:40 E",
        "DP 45:04 N 7:40 E 45:05 N 7:41 E", "DC0.5",
    ])
    func `a faulty record of OpenAir is refused with its line`(record: String) {
        #expect(Map.refusal(openAir(record)).contains("line 7 is not valid OpenAir"))
    }

    private func country(_ header: String) -> String {
        "\(header)\nDP 44:00 N 6:00 E\nDP 46:00 N 6:00 E\nDP 46:00 N 10:00 E\nDP 44:00 N 10:00 E\n"
    }

    @Test(arguments: [
        "AC B\nAL 12500MSL", "AC C\nAL 4500 ft", "AC A\nAL 3500ALT", "AC D\nAL 2500F MSL", "AC R\nAL 800FT AGND",
        "AC G\nAY FIR\nAL GND", "AC FIR\nAL GND", "AC E\nAN FIR LIMM\nAL 0 MSL",
    ])
    func `high airspace and information regions leave the ground open`(header: String) throws {
        let result = try Map.load(openAir("DC 0.5") + country(header)) { $0.rules.highestGroundM = 300 }
        #expect(result.closesCentre(to: 926))
    }

    @Test(arguments: [
        "AC C\nAL 1100", "AC C\nAL 4500 or lower", "AC P\nAY FIR\nAL GND", "AC D\nAN FIR LIMM\nAL GND",
        "AC G\nAN DRONE BAN MILAN FIR\nAL GND", "AC G\nAY RMZ\nAN FIR LIMM\nAL GND",
    ])
    func `airspace in doubt stays closed`(header: String) {
        let error = #expect(throws: (any Error).self) {
            try Map.load(country(header)) { $0.rules.highestGroundM = 300 }
        }
        #expect(String(describing: error).contains("every charge point"))
    }

    @Test func `a low ceiling without a unit opens nothing`() throws {
        #expect(try Map.load(openAir("DC 0.5").replacing("FL95", with: "120 AGL")).reports[0].count(.obeyed) == 1)
    }

    @Test func `comments, kept centres and unknown records are read`() throws {
        let result = try Map.load(
            "Edition 7\n" + openAir("DC 0.1 ; inner\nAC R\nTW MON.07:00L\nDB TOP, BOTTOM east, by the river"))
        #expect(result.isClosed(920, 0) && !result.isClosed(-500, 0))
        #expect(result.text.contains("record TW") && result.text.contains("keeps the previous one"))
    }

    @Test(arguments: [
        ("DP 37:30 N 14:00 E\nDP 37:35 N 14:00 E\nDP 37:35:00 N 14:06:75 E", true),
        ("V X=37:30:99 N 14:00 E\nDC 2", true),
        ("DP 37:30 N 14:00 E\nDP 37:35 N 14:00 E\nDP 45:04:75 N 7:40 E", false),
        ("V X=43:00 N 7:40 E\nDC 150,5", false),
        ("V X=unknown\nDC 2", false), ("V X=37:30:99 N 14:00 E\nDC 2\nAC R\nDC 1", false),
    ])
    func `a faulty airspace is left out only if it cannot reach the city`(records: String, isLeftOut: Bool) {
        let outcome = Map.refusal(openAir("DC 0.5\nAC Q\n\(records)"))
        #expect(outcome.contains(isLeftOut ? "lies far outside" : "is not valid OpenAir"))
    }

    @Test func `a town between the areas of its country is accepted`() throws {
        let areas = ["44:00 N 7:00 E", "44:00 N 9:00 E", "46:00 N 7:00 E", "46:00 N 9:00 E"].map {
            "AC P\nV X=\($0)\nDC 1\n"
        }
        #expect(try Map.load(areas.joined()).notes.contains { $0.contains("lies around the city") })
        #expect(Map.refusal(areas.dropLast().joined()).contains("none of the airspace"))
    }

    @Test func `an OpenAir border may overshoot by seconds, but not by minutes`() {
        func area(_ north: String, _ east: String) -> String {
            "AC P\nDP 45:04 N 7:40 E\nDP 45:04 N 7:41 E\nDP \(north) N 7:41 E\nDP 45:05 N \(east) E\nDP 45:05 N 7:40 E"
        }
        #expect(Map.refusal(area("45:05:03", "7:41:03")).contains("repaired outwards"))
        #expect(Map.refusal(area("45:06", "7:42")).contains("crosses itself near"))
    }

    @Test func `a border of two points is a line`() throws {
        let axis = openAir("DP TOP\nDP BOTTOM")
        #expect(Map.refusal(axis).contains("--radius"))
        #expect(try Map.load(axis) { $0.radiusM = 300 }.closesCentre(to: 300))
    }

    @Test func `a refusal has the notes on its areas`() {
        let wide = Map.feature(#""kind":"no_fly","base_ft":4500"#, Map.square(5_000))
        let refusal = Map.refusal(Map.collection(wide, Map.feature(#""kind":"no_fly","top_ft":90"#)))
        #expect(refusal.contains("--property 'base_ft=") && !refusal.contains("top_ft"))
    }

    @Test func `a hole outside its border is closed, and one inside stays open`() throws {
        let rings = [Map.corners(400), Map.corners(100), Map.corners(4, east: 600)].map(Map.ring).joined(separator: ",")
        let result = try Map.load(Map.collection(Map.feature("", #"{"type":"Polygon","coordinates":[\#(rings)]}"#)))
        #expect([0.0, 300, 500, 600].map { result.isClosed($0, 0) } == [false, true, false, true])
        #expect(result.text.contains("a hole lies outside"))
    }

    @Test(
        arguments: ["slots", "applicability"],
        [
            "[[1651363200000,1651536000000]]", "[1651363200,1651536000]", #""[[1651363200000, 1651536000000]]""#,
            #""1651363200-1651536000""#, #"[{"a":1651363200}]"#, "[[null,1.651536e12]]", #"[["2022-05-01"]]"#,
        ])
    func `a list of times is reported`(name: String, list: String) throws {
        let result = try Map.load(Map.collection(Map.feature(#""osm_id":1651363200,"\#(name)":\#(list)"#)))
        #expect(result.isClosed(0, 0) && result.text.contains(name) && !result.text.contains("osm_id"))
    }
}
