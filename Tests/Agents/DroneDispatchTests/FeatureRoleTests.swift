import DroneDispatch
import DroneDispatchRules
import Testing

private typealias Map = MapSamples

struct FeatureRoleTests {
    @Test(arguments: [
        #""kind":"no_fly""#, #""KIND":"NO_FLY""#, #""Kind":" No-Fly Zone""#, #""kind":"noFly","name":null"#,
        #""kind":"zone","KIND":"no_fly""#, #""kind":"no_fly","type":"NO_RESTRICTION""#, #""type":"PROHIBITED""#,
        #""type":"REQ_AUTHORIZATION""#, #""RESTRICTIO":"CONDITIONAL""#, #""type":"USPACE""#, #""no_fly":true"#,
        #""Category":"Flugverbotszone""#, #""type":"NEW","zoneAuthority":[]"#, #""aeroway":"aerodrome""#,
        #""tags":{"landuse":"military"}"#, #""other_tags":"\"amenity\"=>\"prison\"""#, #""military":"range""#,
        #""type":4,"icaoClass":3"#, #""TYPE_CODE":"P","LOWER_VAL":"0""#, #""CEILING":100"#, #""max_altitude_m":30"#,
        #""leisure":"stadium""#,
    ])
    func `a polygon that is marked as a restriction is obeyed`(_ properties: String) throws {
        #expect(try Map.load(Map.city(Map.feature(properties))).closesCentre(to: 400))
        #expect(try Map.load(Map.collection(Map.feature(properties))).closesCentre(to: 400))
    }

    @Test(arguments: [
        #""kind":"no_fly","radius":450"#, #""RADIUS":"450""#, #""radius":"0,45 km""#, #""radius_km":0.45"#,
        #""radiusInMeters":450"#, #""_mRadius":450"#, #""radius":0.243,"radius_unit":"NM""#, #""radius":"1477 ft""#,
        #""shape":"Circle","options":{"radius":450}"#, #""radius":0.45,"units":"kilometers""#,
        #""radius":450,"uom":"ft","lower":0"#,
    ])
    func `a point with a radius is a closed circle`(_ properties: String) throws {
        #expect(try Map.load(Map.city(Map.feature(properties, Map.point()))).closesCentre(to: 450))
    }

    @Test(arguments: [
        (#""kind":"no_fly""#, "without a radius"), (#""aeroway":"helipad""#, "without a radius"),
        (#""shape":"Circle""#, "without a radius"), (#""shape":"CircleMarker","radius":10"#, "without a radius"),
        (#""radius":"1.500 m""#, "not one clear length"), (#""radius":-5"#, "not one clear length"),
        (#""radius":"9 furlongs""#, "not one clear length"), (#""radius":0.45"#, "may be kilometres"),
        (#""radius":5"#, "radius=radius_km"), (#""radius":30"#, "may be kilometres"),
        (#""places":2,"radius":450"#, "marks a restriction"), (#""note":"No drones here""#, "suggests a restriction"),
        (#""safety_radius":450"#, "suggests a restriction"),
    ])
    func `a point in doubt is refused and never a charge point`(_ properties: String, _ cause: String) {
        let message = Map.refusal(Map.city(Map.feature(properties + #","name":"Pad""#, Map.point())))
        #expect(message.contains("feature 5 (Pad): ") && message.contains(cause), "\(message)")
    }

    @Test(arguments: [
        (#""name":"No-fly zone""#, "suggests a restriction"), (#""drones":"no""#, "suggests a restriction"),
        (#""rules":[{"what":"PROHIBITED"}]"#, "suggests a restriction"), (#""kind":"nofli""#, "its kind is \"nofli\""),
        (#""kind":"zone","type":"PROHIBITED""#, "marks a restriction"),
        (#""name":"ED-R 1""#, "suggests a restriction"), (#""status":"closed""#, "suggests a restriction"),
    ])
    func `a polygon in doubt is refused and never a zone`(_ properties: String, _ cause: String) {
        let message = Map.refusal(Map.city(Map.feature(properties)))
        #expect(message.contains("feature 5") && message.contains(cause), "\(message)")
    }

    @Test(arguments: [
        "", #""name":"Airport district""#, #""restricted":false,"type":"residential""#, #""kind":null,"radius":300"#,
        #""kind":"zone","name":"Restricted parking","amenity":"hospital""#, #""boundary":"administrative""#,
    ])
    func `a zone stays a zone`(_ properties: String) throws {
        let city = try Map.load(Map.city(Map.feature(properties))).city
        #expect(city.zones.count == 2 && city.areas.isEmpty)
    }

    @Test(arguments: [
        "", #""kind":"depot""#, #""name":"Hospital roof","floor":7"#, #""PLACES":"3","amenity":"hospital""#,
        #""kind":"charge_point","name":"By the no-fly zone""#, #""radius":null,"marker-size":"medium""#,
    ])
    func `a charge point stays a charge point`(_ properties: String) throws {
        let city = try Map.load(Map.city(Map.feature(properties, Map.point()))).city
        #expect(city.chargePoints.count == 3 && city.areas.isEmpty)
    }

    @Test(arguments: [#""type":"NO_RESTRICTION","zoneAuthority":[]"#, #""type":10,"icaoClass":8"#])
    func `airspace that only informs is counted and not obeyed`(_ properties: String) throws {
        let result = try Map.load(Map.city(Map.feature(properties)))
        #expect(result.city.areas.isEmpty && result.city.zones.count == 1 && result.reports[0].count(.information) == 1)
    }

    @Test func `in a file without a city every shape is a restriction`() throws {
        let result = try Map.load(Map.collection(Map.feature("")))
        #expect(result.closesCentre(to: 400) && !result.isNewCity && result.text.contains("it has no kind"))
    }

    @Test func `an unmarked drawing neither joins nor replaces the operator's city`() throws {
        let drawing = Map.collection(Map.feature(""), Map.feature("", Map.point(0, 1_000)))
        for files in [[drawing], [Map.city(), drawing]] {
            let result = try Map.load(bytes: files.map { Array($0.utf8) }) { $0.radiusM = 100 }
            #expect(result.closesCentre(to: 400) && result.isClosed(0, 1_090))
        }
        #expect(throws: (any Error).self) { try Map.load(Map.city(), drawing) }
        let stored = try Map.load(Map.city(Map.feature(#""kind":"no_fly""#, Map.square(east: 1_500)))).city
        let error = #expect(throws: (any Error).self) { try Map.load(drawing, stored: stored) }
        #expect(error.map { "\($0)" }?.contains("would replace the stored city") == true)
    }

    @Test func `unmarked points make a first city, a new edition or a layer, with a note`() throws {
        let depots = Map.feature("", Map.point(2_000, 2_000))
        let stored = try Map.load(Map.city(Map.feature(#""kind":"no_fly""#))).city
        let results = [
            try Map.load(Map.collection(Map.feature(""), depots), stored: .rome),
            try Map.load(Map.collection(Map.feature(""), depots), stored: stored),
            try Map.load(Map.collection(Map.feature(#""kind":"zone""#)), Map.collection(depots)),
        ]
        for result in results {
            #expect(result.city.zones.count == 1 && result.city.chargePoints.count == 1 && result.city.areas.isEmpty)
            #expect(result.notes.contains { $0.contains("its points are charge points") })
        }
    }

    @Test func `points and lines among sites need a radius and never make a city`() throws {
        let runway = #"{"type":"LineString","coordinates":\#(Map.ring([Map.at(1_000, 0), Map.at(2_000, 1_000)]))}"#
        let export = Map.collection(
            Map.feature(#""aeroway":"runway""#, runway), Map.feature(#""barrier":"gate""#, Map.point()))
        let message = Map.refusal(export)
        #expect(message.contains("feature 1: ") && message.contains("open line") && message.contains("feature 2: "))
        let result = try Map.load(export) { $0.radiusM = 100 }
        #expect(result.closesCentre(to: 100))
        #expect(result.isClosed(1_430, 570) && result.isClosed(2_070, 1_070) && !result.isClosed(1_350, 650))
    }
}
