import ApplicationKit
import ApplicationTestKit
import DroneDispatch
import DroneDispatchRules
import JSON
import StormoClient
import Testing
import Wire

@Suite("the stored city")
struct StoredCityTests {
    let cluster = MemoryCluster()
    let clock = TestClock()

    /// A document in the form of release 0.1.0.
    static let released = """
        {"bounds":{"max_lat":45.1,"max_lon":7.7,"min_lat":45,"min_lon":7.6},\
        "charge_points":[{"id":"a","places":2,"position":{"lat":45.01,"lon":7.61}}],\
        "no_fly":[{"id":"jail","name":"Jail","polygon":[[7.65,45.05],[7.66,45.05],[7.66,45.06]]}],\
        "zones":[{"id":"all","name":"All","polygon":[[7.6,45],[7.7,45],[7.7,45.1]]}]}
        """

    static let version2 = """
        {"areas":[{"id":"ring","lower":{"metres":10,"reference":"AGL"},"name":"Ring",\
        "periods":[{"end":9000000,"schedule":[{"end":7200,"offset":3600,"start":60,"weekdays":[4]}],"start":1000}],\
        "shapes":[{"rings":[[7.6,45,7.7,45,7.6,45.1],[7.605,45.005,7.63,45.005,7.605,45.03]]}],\
        "upper":{"metres":500,"reference":"AMSL"}}],\
        "bounds":{"max_lat":45.1,"max_lon":7.7,"min_lat":45,"min_lon":7.6},\
        "charge_points":[{"id":"a","position":{"lat":45.01,"lon":7.61}}],\
        "closures":[{"id":"c1","name":"Fire","periods":[{"end":5000,"start":2000}],\
        "shapes":[{"radius":300,"rings":[[7.69,45.09]]}]}],"version":2,"zones":[]}
        """

    /// An area from 900 m above sea level covers the only charge point.
    static let withElevation = """
        {"areas":[{"id":"tma","lower":{"metres":900,"reference":"AMSL"},"name":"TMA",\
        "shapes":[{"radius":900,"rings":[[7.61,45.01]]}]}],\
        "bounds":{"max_lat":45.1,"max_lon":7.7,"min_lat":45,"min_lon":7.6},\
        "charge_points":[{"id":"a","position":{"lat":45.01,"lon":7.61}}],\
        "closures":[],"ground_elevation":300,"version":2,"zones":[]}
        """

    func city(_ json: String) throws -> City {
        try StoredCity.decode(Array(json.utf8), at: FleetNames.zonesConfig).city(atMs: 3_000)
    }

    func stored() async throws -> [UInt8] {
        try #require(try await cluster.get(FleetNames.zonesConfig, consistency: .quorum)).value
    }

    /// Rome with so many small round areas of 32 corners.
    func rome(withAreas count: Int, name: String) -> City {
        let areas = (0..<count).map { index in
            let center = GeoPoint(
                latitude: 41.95 + Double(index / 50) * 0.0012, longitude: 12.4 + Double(index % 50) * 0.003)
            let outline = AreaShape.circle(center: center, radiusM: 30).outline
            return NoFlyArea(id: "\(index)", name: name, shapes: [.polygon(outline, holes: [])])
        }
        return City.rome.with(areas: areas, atMs: 0)
    }

    @Test(arguments: [released, version2, withElevation]) func aDocumentIsWrittenBackAsItWasRead(json: String) throws {
        #expect(String(decoding: StoredJSON.encode(StoredCity(try city(json))), as: UTF8.self) == json)
    }

    @Test func theMembersKeepTheirMeaning() throws {
        #expect(try city(Self.released).blockage(at: GeoPoint(latitude: 45.052, longitude: 7.658))?.reason == "no_fly")
        let city = try city(Self.version2)
        #expect(city.blockage(at: GeoPoint(latitude: 45.09, longitude: 7.692))?.area?.isClosure == true)
        #expect(city.blockage(at: GeoPoint(latitude: 45.04, longitude: 7.64))?.untilMs == 3_600_000)
        #expect(city.blockage(at: GeoPoint(latitude: 45.01, longitude: 7.61)) == nil)
    }

    @Test(arguments: [
        (version2, #""version":2"#, #""version":3"#, "version 3"),
        (version2, "AMSL", "FL", "invalid shape or altitude"),
        (version2, "[7.69,45.09]", "[7.69]", "invalid shape"), (released, "no_fly", "other", "no_fly is missing"),
        (released, "[7.6,45],", "", "fewer than three corners"), (released, "[7.6,45]", "[7.6]", "no [lon, lat] pair"),
        (released, #"{"id":"a","places":2,"position":{"lat":45.01,"lon":7.61}}"#, "", "no charge point"),
    ])
    func aBadDocumentIsRefused(json: String, old: String, new: String, cause: String) {
        let error = #expect(throws: DocumentError.self) { try city(json.replacing(old, with: new)) }
        #expect(error?.problem.contains(cause) == true)
    }

    @Test func onlyAPlainCityIsStoredWithPolygonsInNoFly() async throws {
        let store = memoryStore(cluster, clock: clock)
        for (count, isPlain) in [(12, true), (13, false)] {
            try await store.change(city: rome(withAreas: count, name: "a"))
            let text = String(decoding: try await stored(), as: UTF8.self)
            #expect(text.contains(#""no_fly""#) == isPlain && text.contains(#""version":2"#) != isPlain)
        }
    }

    @Test func theCoveringPolygonsOfAnEarlierReleaseAreIgnored() throws {
        let cover = #""no_fly":[{"id":"ring","name":"Ring","polygon":[[7.6,45],[7.7,45],[7.6,45.1]]}],"version":2"#
        #expect(try city(Self.version2.replacing(#""version":2"#, with: cover)) == city(Self.version2))
    }

    @Test func aCityLargerThanOneValueIsStoredInPartsThatAreDeletedLater() async throws {
        let store = memoryStore(cluster, clock: clock)
        let large = rome(withAreas: 950, name: "first")
        try await store.change(city: large)
        let parts = cluster.keys(prefix: FleetNames.cityPartPrefix)
        #expect(parts.count == 3)
        #expect(try await stored().count < 4_096)
        #expect(try await memoryStore(cluster, clock: clock).zones() == large)

        _ = try await store.close(.circle(center: City.rome.bounds.center, radiusM: 99), name: "x", end: .after(9_000))
        try await store.change(city: large)
        #expect(cluster.keys(prefix: FleetNames.cityPartPrefix) == parts, "the same areas are not written again")
        for name in ["second", "third"] {
            clock.advance(4 * 3_600_000)
            try await store.change(city: rome(withAreas: 60, name: name))
        }
        #expect(cluster.keys(prefix: FleetNames.cityPartPrefix).count == 2)
        #expect(try await memoryStore(cluster, clock: clock).zones().areas.first?.name == "third")
    }

    @Test func aCityWithAMissingPartNeverComesIntoForce() async throws {
        let (writer, reader) = (memoryStore(cluster, clock: clock), memoryStore(cluster, clock: clock))
        #expect(try await reader.zones() == .rome)
        try await writer.change(city: rome(withAreas: 60, name: "a"))
        _ = try await cluster.delete(Key(cluster.keys(prefix: FleetNames.cityPartPrefix)[0]), if: .none)
        await #expect(throws: FleetStoreError.self) { try await reader.zones() }
        let starting = memoryStore(cluster, clock: clock)
        await #expect(throws: FleetStoreError.self) { try await starting.zones() }
        try await starting.change(city: .rome)
        #expect(try await starting.zones() == .rome)
        #expect(try await reader.zones() == .rome)
    }

    @Test func everyProcessJudgesACityByTheElevationThatIsStoredWithIt() async throws {
        let town = try city(Self.withElevation)
        try await memoryStore(cluster, clock: clock).change(city: town)
        let center = GeoPoint(latitude: 45.08, longitude: 7.68)
        _ = try await memoryStore(cluster, clock: clock).close(
            .circle(center: center, radiusM: 99), name: "x", end: .after(9_000))
        #expect(try await memoryStore(cluster, clock: clock).zones().openChargePoints == town.chargePoints)
        let document = try StoredCity.decode(try await stored(), at: FleetNames.zonesConfig)
        #expect(
            try document.city(rules: AirspaceRules(highestGroundM: 10), atMs: 0).airspace.rules.highestGroundM == 300)
        #expect(throws: DocumentError.self) { try document.city(rules: AirspaceRules(highestGroundM: 880), atMs: 0) }
    }

    @Test func onlyALargeAirspaceIsSimplifiedForMaps() {
        let small = rome(withAreas: 3, name: "a")
        #expect(ZonesConfig(small, isSimplified: true) == ZonesConfig(small))
        let shown = ZonesConfig(rome(withAreas: 1_600, name: "a"), isSimplified: true).noFly
        #expect(shown.count > 1_000 && shown.allSatisfy { (3..<32).contains($0.polygon.count) })
    }
}
