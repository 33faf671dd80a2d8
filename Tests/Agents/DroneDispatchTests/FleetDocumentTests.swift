import ApplicationKit
import ApplicationTestKit
import DroneDispatch
import DroneDispatchRules
import FoundationEssentials
import JSON
import StormoClient
import Testing
import Wire

@Suite("documents and ids")
struct FleetDocumentTests {
    let origin = GeoPoint(latitude: 41.90123456789, longitude: 12.47)
    let destination = GeoPoint(latitude: 41.88, longitude: 12.5)

    /// The names of a JSON object's members.
    func members(_ bytes: [UInt8]) throws -> [String] {
        struct AnyKey: CodingKey {
            var stringValue: String
            var intValue: Int? { nil }
            init?(stringValue: String) { self.stringValue = stringValue }
            init?(intValue: Int) { nil }
        }
        struct Names: Decodable {
            var names: [String]
            init(from decoder: any Decoder) throws {
                names = try decoder.container(keyedBy: AnyKey.self).allKeys.map(\.stringValue).sorted()
            }
        }
        return try JSONDecoder().decode(Names.self, from: Data(bytes)).names
    }

    @Test func aPendingDeliveryHasTheFieldsOfTheContract() throws {
        let delivery = Delivery(
            id: "D", origin: origin, destination: destination, weightKg: 1.5, timestampMs: 1_769_847_330_250,
            zone: "centro")
        let json = String(decoding: StoredJSON.encode(DeliveryDocument.shown(delivery)), as: UTF8.self)
        #expect(
            json == """
                {"assigned_at":null,"delivered_at":null,"destination":{"lat":41.88,"lon":12.5},"drone_id":null,\
                "eta":null,"id":"D","origin":{"lat":41.9012346,"lon":12.47},"picked_up_at":null,"priority":"normal",\
                "revision":1,"status":"pending","timestamp":"2026-01-31T08:15:30.250Z","weight":1.5,"zone":"centro"}
                """)
        // Commands print it through Encodable.
        #expect(try JSONDocument.encode(DeliveryDocument.shown(delivery)) == Array(json.utf8))
    }

    @Test func aDeliveryComesBackWithEverything() throws {
        var delivery = Delivery(
            id: "D", origin: destination, destination: destination, weightKg: 1.5, timestampMs: 1_000, zone: nil)
        delivery = try delivery.applying(.assign(droneID: "d1", etaMs: 9_000), nowMs: 2_000, token: "abc")
        delivery = try delivery.applying(.pickUp, nowMs: 3_000)
        delivery = try delivery.applying(.fail(reason: "drone_lost"), nowMs: 4_000)
        let bytes = StoredJSON.encode(DeliveryDocument(delivery))
        delivery.events = []
        #expect(try Delivery.decode(bytes, at: Key("k")) == delivery)
        let shown = StoredJSON.encode(DeliveryDocument.shown(delivery))
        #expect(try members(shown).contains("version") == false)
        #expect(try members(bytes).contains("version"))
        #expect(try Delivery.decode(shown, at: Key("k")).events.isEmpty)
    }

    @Test func aDroneHasTheFieldsOfTheContractAndComesBack() throws {
        let idle = Drone(
            id: "d00001", type: .medium, status: .idle, battery: 81.5, position: destination, heading: 90.5,
            isAtCharge: true, updatedAtMs: 5_000)
        let bytes = StoredJSON.encode(DroneDocument(idle))
        #expect(
            try members(bytes) == [
                "altitude", "at_charge", "battery", "delivery_id", "heading", "id", "pos", "position", "speed",
                "status",
                "type", "updated_at",
            ])
        #expect(try Drone.decode(bytes, at: Key("k")) == idle)
        let busy = idle.assigned(
            Mission(
                deliveryID: "D", origin: destination, destination: destination, weightKg: 2, stage: .toDestination),
            token: "t")
        let busyBytes = StoredJSON.encode(DroneDocument(busy))
        #expect(try Drone.decode(busyBytes, at: Key("k")) == busy)
        #expect(String(decoding: busyBytes, as: UTF8.self).contains("\"delivery_id\":\"D\""))
    }

    @Test(arguments: [
        (#"{"id":"a"}"#, "battery: is missing"),
        (
            #"{"id":"a","type":"huge","status":"idle","battery":5,"position":{"lat":1,"lon":2}}"#,
            "expected one of light, medium, heavy, found \"huge\""
        ),
        (#"{"id":"a","type":"light","status":"idle","battery":101,"position":{"lat":1,"lon":2}}"#, "expected 0 to 100"),
        (#"{"id":"a","type":"light","status":"idle","battery":5,"position":{"lat":91,"lon":2}}"#, "not on the globe"),
        (
            #"{"id":"a","type":"light","status":"idle","battery":"x","position":{"lat":1,"lon":2}}"#,
            "battery: expected a number"
        ),
        (#"nonsense"#, ""),
    ])
    func aDocumentThatCannotBeReadSaysWhy(_ text: String, _ why: String) {
        #expect {
            _ = try Drone.decode(Array(text.utf8), at: Key("drone:a"))
        } throws: { error in
            guard let error = error as? DocumentError else { return false }
            return error.key == "drone:a" && (why.isEmpty || error.problem.contains(why))
        }
    }

    @Test func theCityComesBackInTheFormThatClientsGet() throws {
        let bytes = StoredJSON.encode(StoredCity(.rome))
        #expect(try StoredCity.decode(bytes, at: FleetNames.zonesConfig).city(atMs: 0) == .rome)
        #expect(try members(bytes) == ["bounds", "charge_points", "no_fly", "zones"])
        #expect(bytes == StoredJSON.encode(ZonesConfig(.rome)))
    }

    @Test func idsSortByTheirTime() throws {
        var generator = SplitMix64(seed: 5)
        let times: [Int64] = [0, 1, 31, 32, 1_000, 1_770_000_000_000, 1_770_000_000_001, (1 << 48) - 1]
        let ids = times.map { DeliveryID.make(timeMs: $0, using: &generator) }
        #expect(ids == ids.sorted())
        for (id, time) in zip(ids, times) {
            #expect(id.utf8.count == 26)
            #expect(DeliveryID.timeMs(of: id) == time)
            #expect(DeliveryID.lowerBound(timeMs: time) <= id)
            if time < times[7] { #expect(id < DeliveryID.lowerBound(timeMs: time + 1)) }
        }
        #expect(DeliveryID.make(timeMs: 5, using: &generator) != DeliveryID.make(timeMs: 5, using: &generator))
        // The example of the ULID specification: 1469918176385 ms are 01ARYZ6S41.
        #expect(DeliveryID.lowerBound(timeMs: 1_469_918_176_385) == "01ARYZ6S41")
        #expect(DeliveryID.timeMs(of: "short") == nil)
        #expect(DeliveryID.timeMs(of: "01arYZ6S41TSV4RRFFQ69G5FAV") == nil)
    }

    @Test func eventsCarryIDVersionAndPublisher() async throws {
        let cluster = MemoryCluster()
        let store = memoryStore(cluster, publisher: "p")
        let place = GeoPoint(latitude: 41.905, longitude: 12.47)
        let placed = try await store.insert(
            Delivery(id: "D", origin: place, destination: place, weightKg: 1, timestampMs: 1_000, zone: nil))
        let cancelled = try await store.cancelDelivery("D")
        for (topic, id, stored) in [("delivery_requests", "D:1", placed), ("delivery_status", "D:2", cancelled)] {
            let record = try #require(cluster.records(topic).first)
            #expect(FleetEvent.header("event-id", of: record) == id && FleetEvent.header("by", of: record) == "p")
            #expect(try FleetEvent(record, topic: topic) == .delivery(stored.value, version: stored.version))
        }
        let stranger = Record(key: nil, value: Array("{}".utf8), timestampMs: 0)
        #expect(throws: DocumentError.self) { try FleetEvent(stranger, topic: "delivery_status") }
    }

    @Test func recentIDsForgetTheOldest() {
        var recent = RecentIDs(capacity: 2)
        let first = ["a", "b", "a", "c"].map { recent.insert($0) }
        #expect(first == [true, true, false, true])
        #expect(!recent.contains("a") && recent.contains("b") && recent.contains("c"))
        let again = recent.insert("a")
        #expect(again && !recent.contains("b"))
    }

    @Test func newestIDsStaySortedAndBounded() {
        var newest = NewestIDs(capacity: 3)
        for id in ["b", "d", "c", "d", "a", "e"] { newest.insert(id) }
        #expect(newest.takeIfChanged() == ["e", "d", "c"])
        newest.insert("d")
        newest.insert("a")
        #expect(newest.takeIfChanged() == nil)
    }
}
