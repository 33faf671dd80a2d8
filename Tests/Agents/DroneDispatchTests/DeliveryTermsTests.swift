import ApplicationKit
import ApplicationTestKit
import DroneDispatch
import DroneDispatchRules
import JSON
import StormoClient
import Testing
import Wire

/// References, priorities and windows, and what is made of a delivery: events, tracking and the export.
@Suite struct DeliveryTermsTests {
    let cluster = MemoryCluster()
    let clock = TestClock()
    /// About 3.3 km, for which the fastest class needs about four minutes.
    let demand = DeliveryDemand(
        origin: .init(latitude: 41.905, longitude: 12.470), destination: .init(latitude: 41.885, longitude: 12.500),
        weightKg: 0.5)
    var store: FleetStore<MemoryCluster> { memoryStore(cluster, clock: clock) }

    func change(_ id: String, _ changes: DeliveryChange...) async throws {
        let now = clock.next()
        var stored = try #require(try await store.delivery(id))
        for change in changes {
            stored = try await store.updateDelivery(stored) { (delivery) throws(DeliveryRefusal) in
                try delivery.applying(change, nowMs: now)
            }
        }
    }

    @Test func `stored documents of both versions open`() throws {
        func read(_ more: String) throws -> Delivery {
            let text = """
                {"assigned_at":null,"delivered_at":null,"destination":{"lat":41.88,"lon":12.5},"drone_id":null,"eta":null,\
                "id":"D","origin":{"lat":41.9,"lon":12.47},"picked_up_at":null,"revision":1,"status":"pending",\
                "timestamp":"1970-01-01T00:00:01.000Z","weight":1.5,"zone":null,\
                "unpublished":[{"at":"1970-01-01T00:00:01.000Z","revision":1,"status":"pending"}]\(more)}
                """
            return try Delivery.decode(Array(text.utf8), at: Key("k"))
        }
        let first = try read("")
        #expect(first.terms == DeliveryTerms() && !first.isLate && first.events.map(\.kind) == [.created])
        var second = try read(
            """
            ,"version":2,"reference":"A","priority":"high","earliest":"1970-01-01T00:00:02.000Z",\
            "latest":"1970-01-01T00:00:03.000Z","late":true,"tracking_path":"/track/D"
            """)
        #expect(second.terms == DeliveryTerms(reference: "A", priority: .high, earliestMs: 2_000, latestMs: 3_000))
        #expect(second.isLate && second.trackingPath == "/track/D")
        second.events = []
        #expect(
            try Delivery.decode(DeliveryDocument(second).bytes, at: Key("k"))
                == second)
        #expect(throws: DocumentError.self) { try read(#","version":3"#) }
    }

    @Test(
        arguments: [
            (nil, -1, "latest: is in the past"), (20, 10, "latest: is not after earliest"),
            (nil, 3, "latest: cannot be met"), (60, 63, "latest: cannot be met"),
            (50_000, nil, "earliest: is more than 30 days"),
        ] as [(Int64?, Int64?, String)])
    func `a window that cannot be met is refused with the cause`(earliest: Int64?, latest: Int64?, cause: String) async
    {
        let now = clock.next()
        let terms = DeliveryTerms(earliestMs: earliest, latestMs: latest).mappingWindow { now + $0 * 60_000 }
        let error = await #expect(throws: FleetStoreError.self) { try await store.createDelivery(demand, terms: terms) }
        #expect(error?.description.hasPrefix(cause) == true, "\(String(describing: error))")
    }

    @Test func `a temporary area refuses only a window that it outlasts`() {
        let area = NoFlyArea(
            id: "fire", name: "Fire", shapes: [.circle(center: demand.destination, radiusM: 200)],
            validity: Validity(periods: [.init(endMs: 3_600_000)]))
        let entrance = OrderEntrance(city: City.rome.with(areas: [area], atMs: 0), rules: FleetSettings(), nowMs: 0)
        #expect(entrance.problems(of: demand, terms: DeliveryTerms()) == [])
        #expect(entrance.problems(of: demand, terms: DeliveryTerms(latestMs: 7_200_000)) == [])
        let problems = entrance.problems(of: demand, terms: DeliveryTerms(latestMs: 1_800_000))
        #expect(problems.first?.detail.contains("Fire is closed until 1970-01-01T01:00") == true)
    }

    @Test func `a retry gets its delivery after the window has passed`() async throws {
        var terms = DeliveryTerms(earliestMs: clock.next() + 60_000, latestMs: clock.next() + 600_000)
        let first = try await store.createDelivery(demand, terms: terms, idempotencyKey: "k").delivery.value
        #expect(first.reason == "scheduled" && first.readyMs == terms.earliestMs)
        var other = terms
        other.priority = .low
        await #expect(throws: FleetStoreError.idempotencyKeyReused("k")) {
            try await store.createDelivery(demand, terms: other, idempotencyKey: "k")
        }
        clock.advance(3_600_000)
        #expect(try await store.createDelivery(demand, terms: terms, idempotencyKey: "k").delivery.value == first)
        terms.reference = "new"
        await #expect(throws: FleetStoreError.self) {
            try await store.createDelivery(demand, terms: terms, idempotencyKey: "k")
        }
    }

    @Test func `an idempotency record of the release is honoured`() async throws {
        let id = store.makeDeliveryID()
        let record = """
            {"destination":{"lat":41.885,"lon":12.5},"id":"\(id)","origin":{"lat":41.905,"lon":12.47},\
            "timestampMs":\(DeliveryID.timeMs(of: id) ?? 0),"weight":0.5}
            """
        try await cluster.put(FleetNames.idempotency("k"), Array(record.utf8), ttlMs: nil, consistency: .quorum)
        let placed = try await store.createDelivery(demand, idempotencyKey: "k")
        #expect(placed.delivery.value.id == id && !placed.isNew)
    }

    @Test func `a reference finds all its deliveries regardless of case`() async throws {
        var ids: [String] = []
        for reference in ["A-1", "A-10", "a-1", "A-1"] {
            ids.append(
                try await store.createDelivery(demand, terms: DeliveryTerms(reference: reference)).delivery.value.id)
        }
        let page = try await store.deliveries(limit: 2, reference: "A-1")
        let next = try await store.deliveries(cursor: page.nextCursor, limit: 2, reference: "A-1")
        #expect(
            (page.deliveries + next.deliveries).map(\.value.id) == [ids[3], ids[2], ids[0]] && next.nextCursor == nil)
        #expect(try await store.deliveries(reference: "A").deliveries.isEmpty)
    }

    @Test func `a missed window is marked, alerted and reported in order`() async throws {
        let terms = DeliveryTerms(latestMs: clock.next() + 600_000)
        let placed = try await store.createDelivery(demand, terms: terms).delivery.value
        #expect(!placed.isOverdue(nowMs: clock.next()))
        clock.advance(600_000)
        #expect(placed.isOverdue(nowMs: clock.next()))
        var levels = ServiceLevels(deliveriesMax: 10)
        levels.handle(placed, nowMs: clock.next())
        #expect(levels.alerts(nowMs: clock.next()).map(\.kind) == [.windowMissed])
        try await change(placed.id, .assign(droneID: "a", etaMs: 1), .markLate)
        try await change(placed.id, .reassign(droneID: "b", etaMs: 1), .pickUp, .deliver)
        struct Event: Decodable {
            let id: String
            let type: String
        }
        let events = try cluster.records("delivery_events").map {
            try StoredJSON.decode(Event.self, from: $0.value, key: "")
        }
        let kinds = ["created", "assigned", "late", "reassigned", "picked_up", "delivered"]
        #expect(events.map(\.type) == kinds.map { "delivery.\($0)" })
        #expect(events.map(\.id) == (1...6).map { "\(placed.id):\($0)" })
        #expect(try await store.delivery(placed.id)?.value.isLate == true)
    }

    @Test func `a tracking link shows the drone only while it carries the parcel`() async throws {
        let placed = try await store.createDelivery(demand).delivery.value
        let other = try await store.createDelivery(demand).delivery.value
        let token = String(try #require(placed.trackingPath).dropFirst("/track/".count))
        func shown(_ token: String) async throws -> String? {
            try await store.tracking(token: token).map { String(decoding: $0, as: UTF8.self) }
        }
        for wrong in ["", placed.id, String(token.dropLast()) + "x", other.id + token.suffix(32)] {
            #expect(try await shown(wrong) == nil)
        }
        func fly(_ droneID: String, for id: String, _ stage: MissionStage) async throws {
            let drone = Drone(
                id: droneID, type: .light, status: .idle, battery: 90,
                position: .init(latitude: 41.8977, longitude: 12.48))
            let mission = Mission(
                deliveryID: id, origin: demand.origin, destination: demand.destination, weightKg: 0.5, stage: stage)
            _ = try await store.registerDrone(drone.assigned(mission, token: nil))
        }
        try await fly("wasp-1", for: placed.id, .toOrigin)
        try await change(placed.id, .assign(droneID: "wasp-1", etaMs: 1))
        #expect(try await shown(token)?.contains("41.8977") == false)
        try await fly("wasp-2", for: placed.id, .toDestination)
        try await change(placed.id, .reassign(droneID: "wasp-2", etaMs: 1), .pickUp)
        let flying = try #require(try await shown(token))
        #expect(flying.contains("41.8977") && !flying.contains("wasp"))
        try await change(placed.id, .deliver)
        #expect(try await shown(token)?.contains("41.8977") == false)
        // This drone has gone on to another parcel, while the delivery still names it.
        try await change(other.id, .assign(droneID: "wasp-2", etaMs: 1), .pickUp)
        #expect(try await shown(String(other.trackingPath?.dropFirst(7) ?? ""))?.contains("41.8977") == false)
    }

    @Test func `an export keeps text as text and reads back as an order file`() async throws {
        let now = clock.next()
        let all = [
            DeliveryTerms(reference: #"=HYPERLINK("x";1)"#, priority: .urgent), DeliveryTerms(),
            DeliveryTerms(reference: "'-ü, 2", earliestMs: now + 60_000, latestMs: now + 900_000),
        ]
        for terms in all { _ = try await store.createDelivery(demand, terms: terms) }
        var bytes: [UInt8] = []
        try await store.exportDeliveries { bytes += $0 }
        #expect(String(decoding: bytes, as: UTF8.self).contains(#","'=HYPERLINK(""x"";1)","#))
        let entrance = OrderEntrance(city: .rome, rules: FleetSettings(), nowMs: now)
        let orders = try OrderFile(bytes: bytes, path: "export.csv").orders(admittedBy: entrance).orders
        #expect(orders.map(\.terms) == all.reversed() && orders.allSatisfy { $0.demand == demand })
    }
}
