import ApplicationKit
import DroneDispatch
import DroneDispatchRules
import RealData
import Testing

struct CityFileTests {
    private func city(_ features: String) throws(DocumentError) -> City {
        try city(bytes: Array(MapSamples.collection(features).utf8))
    }

    private func city(bytes: [UInt8]) throws(DocumentError) -> City {
        try CityImport([CityFile(bytes: bytes, path: "city.geojson")], options: .init(nowMs: 0)).city
    }

    private func area(_ kind: String, _ corners: String) -> String {
        #"{"type":"Feature","properties":{"kind":"\#(kind)","name":"Porta \#(kind)"},"geometry":{"type":"Polygon","coordinates":[[\#(corners)]]}}"#
    }

    private let square = "[9.1,45.4],[9.3,45.4],[9.3,45.5],[9.1,45.5],[9.1,45.4]"

    private func point(_ place: String, _ more: String = "") -> String {
        #"{"type":"Feature","properties":{"id":"p"\#(more)},"geometry":{"type":"Point","coordinates":[\#(place)]}}"#
    }

    @Test func zonesChargePointsAndNoFlyAreasAreRead() throws {
        let noFly = area("no_fly", "[9.11,45.41],[9.12,45.41],[9.12,45.42]")
        let city = try city([area("zone", square), noFly, point("9.2,45.45", #","places":3"#)].joined(separator: ","))
        #expect(city.zones.map(\.id) == ["porta-zone"] && city.zones[0].polygon.corners.count == 4)
        #expect(city.areas.map(\.name) == ["Porta no_fly"])
        #expect(city.chargePoints == [.init(id: "p", position: .init(latitude: 45.45, longitude: 9.2), places: 3)])
        #expect(city.bounds.contains(.init(latitude: 45.5, longitude: 9.3)) && city.bounds.maxLatitude < 45.51)
    }

    @Test func whatCannotBeUsedIsNamed() {
        let zone = area("zone", square)
        for (features, why) in [
            (zone, "no charge point"),
            (zone + "," + point("9.2"), "feature 2"),
            (area("zone", "[9.1,45.4],[9.3,45.5],[9.3,45.4],[9.1,45.5]") + "," + point("9.2,45.45"), "crosses itself"),
            (zone + "," + area("no_fly", square) + "," + point("9.2,45.45"), "every charge point"),
            (area("bounds", square) + "," + zone + "," + point("9.4,45.45"), "outside the bounds"),
            (zone + "," + point("9.2,45.45") + "," + point("9.21,45.45"), "two charge points have the id p"),
            (zone + "," + point("9.2,45.45", #","places":0"#), "no places"),
            (
                area("bounds", "[9.1,45.4],[9.3,45.4],[9.2,45.5]") + "," + zone,
                "feature 1 (Porta bounds): the bounds are a rectangle"
            ),
            (point("9.2,45.45"), "add a polygon of the kind bounds"),
        ] {
            do {
                _ = try city(features)
                Issue.record("taken: \(features)")
            } catch { #expect(error.description.contains(why), "\(error)") }
        }
        #expect(throws: DocumentError.self) { try city(bytes: Array("{}".utf8)) }
    }

    @Test(.enabled(if: RealData.has("rome-municipi"), Comment(rawValue: RealData.hint)))
    func aRealFileIsSimplified() throws {
        let text = try RealData.text("rome-municipi/municipi.geojson")
        let withCharger = text.replacing(
            #""features":["#, with: #""features":[\#(point("12.49,41.89")),"#, maxReplacements: 1)
        let bytes = Array(
            (withCharger == text
                ? text.replacing(#""features": ["#, with: #""features":[\#(point("12.49,41.89")),"#, maxReplacements: 1)
                : withCharger).utf8)
        let city = try city(bytes: bytes)
        #expect(city.zones.count >= 15)
        #expect(city.zone(at: GeoPoint(latitude: 41.9028, longitude: 12.4964)) != nil)
        #expect(StoredJSON.encode(ZonesConfig(city)).count < 400_000)
    }
}
