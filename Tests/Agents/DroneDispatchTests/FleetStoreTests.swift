import ApplicationTestKit
import DroneDispatch
import DroneDispatchRules
import JSON
import StormoClient
import Testing
import Wire

@Suite("store")
struct FleetStoreTests {
    let cluster = MemoryCluster()
    let demand = DeliveryDemand(
        origin: .init(latitude: 41.905, longitude: 12.470), destination: .init(latitude: 41.885, longitude: 12.500),
        weightKg: 0.5)

    @Test func theCityIsMadeOnceForAllCallers() async throws {
        let store = memoryStore(cluster)
        let cities = try await withThrowingTaskGroup(of: City.self) { group in
            for _ in 0..<8 { group.addTask { try await store.zones() } }
            return try await group.reduce(into: []) { $0.append($1) }
        }
        #expect(cities.allSatisfy { $0 == .rome })
        try await cluster.put(FleetNames.zonesConfig, Array("[]".utf8), ttlMs: nil, consistency: .quorum)
        // A process that has read a good one does not go on with it.
        await #expect(throws: FleetStoreError.self) { try await store.zones() }
        await #expect(throws: FleetStoreError.self) { try await memoryStore(cluster).zones() }
    }

    @Test func anOrderIsStoredAndReported() async throws {
        let store = memoryStore(cluster)
        let (delivery, isNew) = try await store.createDelivery(demand)
        #expect(isNew)
        #expect(delivery.value.status == .pending && delivery.value.zone == "centro")
        #expect(delivery.value.events.isEmpty)
        #expect(cluster.records("delivery_requests").count == 1)
        #expect(try await store.delivery(delivery.value.id) == delivery)
        #expect(DeliveryID.timeMs(of: delivery.value.id) == delivery.value.timestampMs)
    }

    @Test func anOrderThatFailsLeavesNothing() async throws {
        cluster.setFault { $0 == .publish("delivery_requests") ? .fails(.noQuorum("test")) : nil }
        await #expect(throws: FleetStoreError.cluster(.noQuorum("test"))) {
            try await memoryStore(cluster).createDelivery(demand, terms: .init(reference: "A"), idempotencyKey: "k")
        }
        #expect(cluster.keys(prefix: "delivery").isEmpty && cluster.records("delivery_events").isEmpty)
    }

    @Test func badOrdersAreRefusedWithEveryField() async throws {
        let store = memoryStore(cluster)
        let bad = DeliveryDemand(
            origin: .init(latitude: 91, longitude: 0), destination: .init(latitude: 0, longitude: 181), weightKg: -1)
        do {
            _ = try await store.createDelivery(bad, idempotencyKey: "")
            Issue.record("accepted")
        } catch {
            guard case .invalid(let fields) = error else {
                Issue.record("\(error)")
                return
            }
            #expect(fields.map(\.field) == ["origin", "destination", "weight", "Idempotency-Key"])
        }
        #expect(cluster.keys(prefix: "delivery").isEmpty)
    }

    @Test func oneIdempotencyKeyMakesOneDeliveryHoweverManyAsk() async throws {
        let stores = (0..<8).map { memoryStore(cluster, publisher: "g\($0)") }
        let demand = demand
        let answers = try await withThrowingTaskGroup(of: (String, Bool).self) { group in
            for store in stores {
                for _ in 0..<4 {
                    group.addTask {
                        let answer = try await store.createDelivery(demand, idempotencyKey: "k")
                        return (answer.delivery.value.id, answer.isNew)
                    }
                }
            }
            return try await group.reduce(into: []) { $0.append($1) }
        }
        #expect(Set(answers.map(\.0)).count == 1)
        #expect(answers.filter(\.1).count == 1)
        #expect(cluster.keys(prefix: "delivery:").count == 1)
        var other = demand
        other.weightKg = 0.6
        await #expect(throws: FleetStoreError.idempotencyKeyReused("k")) {
            _ = try await stores[0].createDelivery(other, idempotencyKey: "k")
        }
    }

    @Test func anOrderThatWasRefusedStaysRefusedUnderItsKey() async throws {
        let store = memoryStore(cluster)
        // By the second store's clock, the order's deadline has passed.
        let refusing = memoryStore(cluster, clock: TestClock(1_770_010_000_000))
        let (demand, terms) = (demand, DeliveryTerms(latestMs: 1_770_007_200_000))
        func order(_ store: FleetStore<MemoryCluster>, _ demand: DeliveryDemand) async throws -> (
            id: String, isNew: Bool
        ) {
            let placed = try await store.createDelivery(demand, terms: terms, idempotencyKey: "k", storesRefusal: true)
            return (placed.delivery.value.id, placed.isNew)
        }
        let first = await #expect(throws: FleetStoreError.self) { _ = try await order(refusing, demand) }
        let late = await #expect(throws: FleetStoreError.self) { _ = try await order(store, demand) }
        #expect([first, late].map { $0?.description.contains("send a new key") } == [false, true])
        #expect(cluster.keys(prefix: "delivery:").isEmpty)
        var corrected = demand
        corrected.weightKg += 0.1
        let placed = try await order(store, corrected)
        let repeated = try await order(refusing, corrected)
        #expect(placed.isNew && !repeated.isNew && repeated.id == placed.id)
    }

    @Test func aRequestThatItsRetryOvertakesGetsTheSameDelivery() async throws {
        let (first, second, demand) = (memoryStore(cluster), memoryStore(cluster, publisher: "other"), demand)
        cluster.holdNextWrite(of: "delivery:")
        let claimed = SideTask { try await first.createDelivery(demand, idempotencyKey: "k") }
        #expect(await eventually { cluster.isHolding })
        let stored = try await second.createDelivery(demand, idempotencyKey: "k")
        cluster.letGo()
        let made = try await claimed.value
        #expect(!made.isNew && stored.isNew && made.delivery.value.id == stored.delivery.value.id)
    }

    @Test func aClaimThatAReleaseLeftWithoutItsDeliveryIsCarriedOut() async throws {
        let (store, other, key) = (memoryStore(cluster), MemoryCluster(), FleetNames.idempotency("k"))
        let id = try await memoryStore(other).createDelivery(demand, idempotencyKey: "k").delivery.value.id
        let claim = try #require(try await other.get(key, consistency: .quorum))
        try await cluster.put(key, claim.value, ttlMs: nil, consistency: .quorum)
        for _ in 0..<2 { #expect(try await !store.createDelivery(demand, idempotencyKey: "k").isNew) }
        #expect(try await store.delivery(id)?.value.status == .pending)
        #expect(cluster.records("delivery_requests").count == 1)
    }

    @Test func lostAnswersDoNotDuplicate() async throws {
        let store = memoryStore(cluster)
        let lost = LossEveryOther()
        cluster.setFault { operation in
            if case .write(let key) = operation, !key.hasPrefix("delivery_request:"), lost.next() {
                .losesAnswer
            } else {
                nil
            }
        }
        for number in 0..<10 {
            let (delivery, _) = try await store.createDelivery(demand, idempotencyKey: "k\(number)")
            let cancelled = try await store.cancelDelivery(delivery.value.id)
            #expect(cancelled.value.status == .cancelled)
        }
        cluster.setFault(nil)
        let page = try await store.deliveries(limit: 100)
        #expect(page.deliveries.count == 10)
        #expect(page.deliveries.allSatisfy { $0.value.revision == 2 })
        #expect(cluster.records("delivery_events").count == 20)
    }

    @Test func aParcelIsPickedUpByTheDroneThatItsDeliveryNames() async throws {
        let store = memoryStore(cluster)
        let placed = try await store.createDelivery(demand).delivery
        let id = placed.value.id
        func pickUp(_ droneID: String, _ deliveryID: String) async throws -> Bool {
            let drone = Drone(id: droneID, type: .light, status: .idle, battery: 90, position: demand.origin)
            let mission = Mission(
                deliveryID: deliveryID, origin: demand.origin, destination: demand.destination, weightKg: 0.5,
                stage: .toDestination)
            return try await store.advanceDelivery(deliveryID, by: drone.assigned(mission, token: nil))
        }
        #expect(try await !pickUp("a", id))
        _ = try await store.updateDelivery(placed) { delivery throws(DeliveryRefusal) in
            try delivery.applying(.assign(droneID: "a", etaMs: 1), nowMs: 1)
        }
        #expect(try await !pickUp("b", id))
        for _ in 0..<2 { #expect(try await pickUp("a", id)) }
        #expect(try await !pickUp("b", id))
        #expect(try await !pickUp("a", store.makeDeliveryID()))
        let delivery = try #require(try await store.delivery(id)).value
        #expect(delivery.status == .inFlight && delivery.revision == 3 && delivery.events.isEmpty)
        await #expect(throws: FleetStoreError.self) { try await store.cancelDelivery(id) }
    }

    @Test func cancellingReportsItsRefusals() async throws {
        let store = memoryStore(cluster)
        await #expect(throws: FleetStoreError.notFound("delivery:nope")) { try await store.cancelDelivery("nope") }
        let (delivery, _) = try await store.createDelivery(demand)
        let cancelled = try await store.cancelDelivery(delivery.value.id)
        #expect(cancelled.value.status == .cancelled && cancelled.value.reason == "cancelled_by_client")
        #expect(try await store.cancelDelivery(delivery.value.id).value == cancelled.value)
        #expect(cluster.records("delivery_status").count == 1)
        let (other, _) = try await store.createDelivery(demand)
        let flying = try await store.updateDelivery(other) { delivery throws(DeliveryRefusal) in
            try delivery.applying(.assign(droneID: "d", etaMs: 1), nowMs: 1).applying(.pickUp, nowMs: 2)
        }
        #expect(flying.value.status == .inFlight)
        do {
            _ = try await store.cancelDelivery(other.value.id)
            Issue.record("cancelled in flight")
        } catch {
            guard case .refused(let refusal) = error else {
                Issue.record("\(error)")
                return
            }
            #expect(refusal.status == .inFlight)
        }
    }

    @Test func scansAreNewestFirstAndPageWithoutGapsOrRepeats() async throws {
        let clock = TestClock()
        let store = memoryStore(cluster, clock: clock)
        #expect(try await store.deliveries().deliveries.isEmpty)
        var ids: [String] = []
        // Bursts far apart: a month of silence, then many in a few milliseconds.
        for burst in [3, 450, 1, 20] {
            for _ in 0..<burst {
                let (delivery, _) = try await store.createDelivery(demand)
                ids.append(delivery.value.id)
            }
            clock.advance(burst == 3 ? 30 * 86_400_000 : 3_600_000)
        }
        for limit in [1_000, 100, 23] {
            var listed: [String] = []
            var cursor: String?
            var pages = 0
            repeat {
                let page = try await store.deliveries(cursor: cursor, limit: limit)
                #expect(page.deliveries.count <= limit)
                listed += page.deliveries.map(\.value.id)
                cursor = page.nextCursor
                pages += 1
            } while cursor != nil && pages < 1_000
            #expect(listed == ids.reversed(), "limit \(limit): \(listed.count) in \(pages) pages")
        }
        await #expect(throws: FleetStoreError.self) { try await store.deliveries(cursor: "nonsense") }
        _ = try await store.cancelDelivery(ids[1])
        let cancelled = try await store.deliveries(limit: 5, statuses: [.cancelled])
        #expect(cancelled.deliveries.map(\.value.id) == [ids[1]])
    }

    @Test func documentsThatCannotBeReadDoNotHideTheOthers() async throws {
        let store = memoryStore(cluster)
        let (delivery, _) = try await store.createDelivery(demand)
        try await cluster.put(
            FleetNames.delivery("01ARYZ6S41TSV4RRFFQ69G5FAV"), Array("?".utf8), ttlMs: nil, consistency: .quorum)
        try await cluster.put(FleetNames.drone("x"), Array("{}".utf8), ttlMs: nil, consistency: .quorum)
        #expect(try await store.deliveries().deliveries.map(\.value.id) == [delivery.value.id])
        #expect(try await store.drones().isEmpty)
        await #expect(throws: FleetStoreError.self) { try await store.drone("x") }
    }

    @Test func aFleetIsRegisteredOnceAndCarriedOnAfterACrash() async throws {
        let store = memoryStore(cluster)
        cluster.setFault { operation in
            if case .write(let key) = operation, key == "drone:d00015" { .fails(.unreachable("test")) } else { nil }
        }
        await #expect(throws: FleetStoreError.self) {
            try await store.registerFleet(FleetPlan(drones: 20), concurrency: 1)
        }
        #expect(cluster.keys(prefix: "drone:").count == 14)
        cluster.setFault(nil)
        // The plan that was begun counts, not the one of whoever carries it on.
        #expect(try await store.registerFleet(FleetPlan(drones: 5)) == 6)
        #expect(try await store.registerFleet(FleetPlan(drones: 50)) == 0)
        let drones = try await store.drones().map(\.value)
        #expect(drones.count == 20)
        #expect(drones.map(\.id) == drones.map(\.id).sorted())
        #expect(drones.filter { $0.type == .light }.count == 10)
        #expect(drones.filter { $0.type == .heavy }.count == 4)
        #expect(drones.allSatisfy { $0.status == .idle && $0.battery == 100 && City.rome.zone(at: $0.position) != nil })
    }

    @Test func aFleetThatIsThereIsTakenOver() async throws {
        let store = memoryStore(cluster)
        _ = try await store.registerDrone(
            Drone(id: "mine", type: .light, status: .idle, battery: 50, position: demand.origin))
        #expect(try await store.registerFleet(FleetPlan(drones: 20)) == 0)
        #expect(try await store.drones().count == 1)
    }

    @Test(arguments: [(#""id":"a","version":2"#, "version 2"), (#""id":"b""#, "its id is b")])
    func `a drone of a later version or with another id is neither read nor changed`(
        members: String, problem: String
    ) async throws {
        let store = memoryStore(cluster)
        let drone = Drone(id: "a", type: .light, status: .idle, battery: 50, position: demand.origin)
        _ = try await store.registerDrone(drone)
        let start = try #require(await store.drone("a"))
        let text = String(decoding: drone.storedBytes(), as: UTF8.self).replacing(#""id":"a""#, with: members)
        try await cluster.put(FleetNames.drone("a"), Array(text.utf8), ttlMs: nil, consistency: .quorum)
        let error = await #expect(throws: FleetStoreError.self) { try await store.updateDrone(start) { $0.freed() } }
        #expect(error?.description.contains(problem) == true)
        await #expect(throws: FleetStoreError.self) { try await store.drone("a") }
        #expect(try await store.drones().isEmpty)
        #expect(try await cluster.get(FleetNames.drone("a"), consistency: .quorum)?.value == Array(text.utf8))
    }

    @Test func anOperatorPatchesADroneAndItsMissionGoes() async throws {
        let store = memoryStore(cluster)
        let busy = Drone(id: "a", type: .light, status: .idle, battery: 50, position: demand.origin).assigned(
            Mission(deliveryID: "D", origin: demand.origin, destination: demand.destination, weightKg: 1), token: "t")
        _ = try await store.registerDrone(busy)
        let charger = City.rome.chargePoints[2].position
        let patched = try await store.patchDrone("a", DronePatch(status: .idle, battery: 12, position: charger))
        #expect(patched.value.status == .idle && patched.value.battery == 12 && patched.value.mission == nil)
        #expect(patched.value.position == charger && patched.value.isAtCharge)
        #expect(cluster.records("drone_updates").count == 1)
        await #expect(throws: FleetStoreError.notFound("drone:b")) { try await store.patchDrone("b", DronePatch()) }
        do {
            _ = try await store.patchDrone(
                "a", DronePatch(status: .busy, battery: 101, position: .init(latitude: 99, longitude: 0)))
            Issue.record("accepted")
        } catch {
            guard case .invalid(let fields) = error else {
                Issue.record("\(error)")
                return
            }
            #expect(fields.map(\.field) == ["battery", "position", "status"])
        }
    }

    @Test func operatorsResetTheFleetAndCloseWhatIsOpen() async throws {
        let store = memoryStore(cluster)
        var ids: [String] = []
        for _ in 0..<4 { ids.append(try await store.createDelivery(demand).delivery.value.id) }
        let flying = try #require(try await store.delivery(ids[1]))
        _ = try await store.updateDelivery(flying) { delivery throws(DeliveryRefusal) in
            try delivery.applying(.assign(droneID: "a", etaMs: 1), nowMs: 1).applying(.pickUp, nowMs: 2)
        }
        _ = try await store.cancelDelivery(ids[3])
        let busy = Drone(id: "a", type: .light, status: .idle, battery: 50, position: demand.origin).assigned(
            Mission(deliveryID: ids[1], origin: demand.origin, destination: demand.destination, weightKg: 1), token: "t"
        )
        _ = try await store.registerDrone(busy)
        #expect(try await store.closeOpenDeliveries() == 3)
        var statuses: [DeliveryStatus] = []
        for id in ids { statuses.append(try #require(try await store.delivery(id)).value.status) }
        #expect(statuses == [.cancelled, .failed, .cancelled, .cancelled])
        let freed = try #require(try await store.drone("a"))
        #expect(freed.value.status == .idle && freed.value.mission == nil)
        #expect(try await store.resetFleet() == 1)
        let reset = try #require(try await store.drone("a"))
        #expect(reset.value.status == .inactive && reset.value.battery == 100)
        let far = GeoPoint(latitude: 45.46, longitude: 9.19)
        _ = try await store.registerDrone(Drone(id: "b", type: .light, status: .idle, battery: 50, position: far))
        try await store.resetFleet()
        let fetched = try #require(try await store.drone("b")).value
        #expect(City.rome.chargePoints.contains { $0.position == fetched.position })
    }
}

/// True at every other call.
final class LossEveryOther: Sendable {
    private let clock = TestClock(0)
    func next() -> Bool { clock.next() % 2 == 1 }
}
