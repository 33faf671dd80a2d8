import ApplicationKit
import ApplicationTestKit
import DroneDispatch
import DroneDispatchRules
import Logging
import StormoClient
import Testing
import Wire

/// Whole agents over a cluster in memory, far faster than real time.
@Suite("agents together", .serialized, .timeLimit(.minutes(2)))
struct FleetAgentTests {
    let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    func store(_ cluster: MemoryCluster, _ publisher: String) -> FleetStore<MemoryCluster> {
        FleetStore(cluster: cluster, publisher: publisher, logger: logger)
    }

    func dispatcher(_ cluster: MemoryCluster, _ name: String) -> Dispatcher<MemoryCluster> {
        var configuration = DispatcherConfiguration(name: name)
        configuration.roundMs = 20
        configuration.housekeepingMs = 50
        configuration.rescanMs = 200
        configuration.leaseMs = 2_000
        return Dispatcher(store: store(cluster, name), configuration: configuration, logger: logger)
    }

    func simulator(_ cluster: MemoryCluster, _ name: String, drones: Int, leaseMs: UInt64 = 1_500)
        -> DroneSimulator<MemoryCluster>
    {
        var configuration = SimulatorConfiguration(name: name, drones: drones)
        configuration.tickMs = 20
        configuration.speedFactor = 1_500
        configuration.rescanMs = 300
        configuration.leaseMs = leaseMs
        return DroneSimulator(store: store(cluster, name), configuration: configuration, logger: logger)
    }

    func demands(_ count: Int, seed: UInt64) -> [DeliveryDemand] {
        var generator = SplitMix64(seed: seed)
        let source = OrderSource(city: .rome, weights: .marketplace, maxWeightKg: 5)
        return (0..<count).map { _ in source.next(using: &generator) }
    }

    /// The revisions that a delivery's events reported, in the order of their records.
    func story(_ id: String, _ cluster: MemoryCluster) -> [String] {
        var revisions: [Int] = []
        for record in cluster.records("delivery_requests") + cluster.records("delivery_status")
        where record.key == Array(id.utf8) {
            let eventID = FleetEvent.header("event-id", of: record) ?? ""
            revisions.append(Int(eventID.split(separator: ":")[1]) ?? 0)
        }
        return revisions.map(String.init)
    }

    @Test func ordersAreDeliveredEachOnceAndTheFleetIsFreeAgain() async throws {
        let cluster = MemoryCluster()
        let dispatcher = dispatcher(cluster, "dispatcher-1")
        let simulator = simulator(cluster, "sim-1", drones: 8)
        let work = Task {
            await withDiscardingTaskGroup { group in
                group.addTask { await dispatcher.run() }
                group.addTask { await simulator.run() }
            }
        }
        let gateway = store(cluster, "gateway")
        var ids: [String] = []
        for demand in demands(20, seed: 21) { ids.append(try await gateway.createDelivery(demand).delivery.value.id) }
        let isDone = try await eventually(within: 60) {
            let page = try await gateway.deliveries(limit: 100)
            let drones = try await gateway.drones()
            return page.deliveries.allSatisfy { $0.value.status == .delivered && $0.value.events.isEmpty }
                && drones.allSatisfy { $0.value.mission == nil }
        }
        #expect(isDone)
        for id in ids {
            let delivery = try #require(try await gateway.delivery(id)).value
            #expect(delivery.status == .delivered, "\(delivery)")
            // Each change is reported, and each once.
            #expect(delivery.revision >= 4 && story(id, cluster) == (1...delivery.revision).map(String.init))
            if let assigned = delivery.assignedAtMs, let picked = delivery.pickedUpAtMs,
                let done = delivery.deliveredAtMs
            {
                #expect(delivery.timestampMs <= assigned && assigned <= picked && picked <= done)
            } else {
                Issue.record("times are missing in \(delivery)")
            }
        }
        #expect(simulator.counters[.emptied] == 0)
        #expect(await eventually { cluster.keys(prefix: "deliveries_index") == ["deliveries_index"] })
        work.cancel()
        await work.value
        // Locks were given back.
        #expect(cluster.keys(prefix: "\u{0}lock/").isEmpty)
    }

    @Test func aFailedAssignmentLeavesNothingAndAStandbyTakesOver() async throws {
        let cluster = MemoryCluster()
        let gateway = store(cluster, "gateway")
        let simulator = simulator(cluster, "sim-1", drones: 6)
        let first = dispatcher(cluster, "dispatcher-1")
        let second = dispatcher(cluster, "dispatcher-2")
        let flying = Task { await simulator.run() }
        let leader = Task { await first.run() }
        #expect(await eventually { first.isLeading })
        let standby = Task { await second.run() }
        let order = Delivery(
            id: gateway.makeDeliveryID(), origin: City.rome.chargePoints[0].position,
            destination: City.rome.chargePoints[1].position, weightKg: 0.5, timestampMs: gateway.nowMs(), zone: nil)
        // Once it knows of the order the leader can write drones but no deliveries.
        cluster.setFault { operation in
            guard case .write(let key) = operation, key.hasPrefix("delivery:"), first.openDeliveries > 0 else {
                return nil
            }
            return .fails(.unreachable("test"))
        }
        _ = try await gateway.insert(order)
        #expect(await eventually { first.counters[.clusterErrors] > 0 })
        #expect(try await gateway.drones().allSatisfy { $0.value.mission == nil })
        #expect(try await gateway.delivery(order.id)?.value.status == .pending)
        leader.cancel()
        await leader.value
        cluster.setFault(nil)
        #expect(await eventually { second.isLeading })
        let isDelivered = try await eventually(within: 60) {
            try await gateway.delivery(order.id)?.value.status == .delivered
        }
        #expect(isDelivered)
        #expect(first.counters[.assigned] == 0 && second.counters[.assigned] >= 1)
        flying.cancel()
        standby.cancel()
        await flying.value
        await standby.value
    }

    @Test func aDispatcherFinishesWhatAReleaseLeft() async throws {
        let cluster = MemoryCluster()
        let gateway = store(cluster, "gateway")
        let (origin, destination) = (City.rome.chargePoints[0].position, City.rome.chargePoints[1].position)
        for (id, status, revision) in [("A", DeliveryStatus.pending, 1), ("B", .cancelled, 2)] {
            var order = Delivery(
                id: id, origin: origin, destination: destination, weightKg: 1, timestampMs: gateway.nowMs(), zone: nil)
            (order.status, order.revision) = (status, revision)
            let mark = #","unpublished":[{"at":"2026-01-01T00:00:00Z","revision":\#(revision),"status":"\#(status)"}]}"#
            let bytes = Array(order.storedBytes().dropLast()) + mark.utf8
            try await cluster.put(FleetNames.delivery(id), bytes, ttlMs: nil, consistency: .quorum)
        }
        let drone = Drone(id: "d", type: .medium, status: .idle, battery: 100, position: origin)
        let mission = Mission(deliveryID: "A", origin: origin, destination: destination, weightKg: 1)
        _ = try await gateway.registerDrone(drone.assigned(mission, token: nil))
        let dispatcher = dispatcher(cluster, "dispatcher-1")
        let work = Task { await dispatcher.run() }
        #expect(try await eventually { try await gateway.delivery("A")?.value.droneID == "d" })
        work.cancel()
        await work.value
        #expect(try await gateway.drone("d")?.value.deliveryID == "A")
        #expect(story("A", cluster).starts(with: ["1", "2"]) && story("B", cluster) == ["2"])
        #expect(try await gateway.delivery("B")?.value.events == [])
    }

    @Test func aDispatcherWhoseRenewalComesLateLeadsOn() async throws {
        let cluster = MemoryCluster()
        let gateway = store(cluster, "gateway")
        let simulator = simulator(cluster, "sim-1", drones: 5)
        let dispatcher = dispatcher(cluster, "dispatcher-1")
        let work = Task {
            await withDiscardingTaskGroup { group in
                group.addTask { await dispatcher.run() }
                group.addTask { await simulator.run() }
            }
        }
        #expect(await eventually { dispatcher.isLeading })
        // Longer than the lease, which nobody else takes meanwhile.
        cluster.delayRenewals(of: FleetNames.dispatcherLock, ms: 2_500)
        #expect(await eventually { !dispatcher.isLeading })
        let id = try await gateway.createDelivery(demands(1, seed: 1)[0]).delivery.value.id
        cluster.delayRenewals(of: FleetNames.dispatcherLock, ms: 0)
        #expect(try await eventually { try await gateway.delivery(id)?.value.status == .delivered })
        work.cancel()
        await work.value
    }

    @Test func aSimulatorWhoseRenewalsComeLateFliesOn() async throws {
        let cluster = MemoryCluster()
        let simulator = simulator(cluster, "sim-1", drones: 5)
        let work = Task { await simulator.run() }
        #expect(await eventually { simulator.dronesFlown == 5 })
        cluster.setFault { _ in .fails(.unreachable("test")) }
        #expect(await eventually { simulator.dronesFlown == 0 })
        cluster.setFault(nil)
        #expect(await eventually { simulator.dronesFlown == 5 })
        work.cancel()
        await work.value
        #expect(cluster.keys(prefix: "\u{0}lock/").isEmpty)
    }

    @Test func twoDispatchersThatBothBelieveToLeadDoNoHarm() async throws {
        let cluster = MemoryCluster()
        let gateway = store(cluster, "gateway")
        let simulator = simulator(cluster, "sim-1", drones: 5)
        let first = dispatcher(cluster, "dispatcher-1")
        let second = dispatcher(cluster, "dispatcher-2")
        let work = Task {
            await withDiscardingTaskGroup { group in
                group.addTask { await first.run() }
                group.addTask { await second.run() }
                group.addTask { await simulator.run() }
            }
        }
        var ids: [String] = []
        for (number, demand) in demands(16, seed: 4).enumerated() {
            // Whoever leads loses the lock without knowing, so that both decide until it renews.
            if number % 3 == 0 { cluster.expireLock(FleetNames.dispatcherLock) }
            ids.append(try await gateway.createDelivery(demand).delivery.value.id)
            try await Task.sleep(for: .milliseconds(40))
        }
        let isDone = try await eventually(within: 80) {
            try await gateway.deliveries(limit: 100).deliveries.allSatisfy { $0.value.status.isClosed }
        }
        #expect(isDone)
        for id in ids {
            let delivery = try #require(try await gateway.delivery(id)).value
            #expect(delivery.status == .delivered, "\(delivery)")
        }
        let isFree = try await eventually { try await gateway.drones().allSatisfy { $0.value.mission == nil } }
        #expect(isFree)
        work.cancel()
        await work.value
    }

    @Test func ofTwoDronesWithOneMissionOnlyThatOfTheDeliveryPicksUp() async throws {
        let cluster = MemoryCluster()
        let gateway = store(cluster, "gateway")
        _ = try await gateway.registerFleet(FleetPlan(drones: 2))
        let placed = try await gateway.createDelivery(demands(1, seed: 3)[0]).delivery
        let drones = try await gateway.drones()
        let value = placed.value
        let mission = Mission(
            deliveryID: value.id, origin: value.origin, destination: value.destination, weightKg: value.weightKg)
        // As a dispatcher leaves them that comes back after another has taken over.
        for drone in drones { _ = try await gateway.updateDrone(drone) { $0.assigned(mission, token: "1") } }
        _ = try await gateway.updateDelivery(placed) { delivery throws(DeliveryRefusal) in
            try delivery.applying(.assign(droneID: drones[1].value.id, etaMs: 1), nowMs: 1)
        }
        let simulator = simulator(cluster, "sim-1", drones: 2)
        let work = Task { await simulator.run() }
        let isOver = try await eventually(within: 60) {
            try await gateway.drone(drones[1].value.id)?.value.mission?.stage == .arrived
                && simulator.counters[.withoutParcel] > 2
        }
        #expect(isOver)
        let other = try #require(try await gateway.drone(drones[0].value.id)).value
        #expect(other.mission?.stage == .toOrigin && other.altitudeM == 0)
        work.cancel()
        await work.value
    }

    @Test func aDroneThatIsThereSoonerTakesOverAndTheOtherIsFree() async throws {
        let cluster = MemoryCluster()
        let gateway = store(cluster, "gateway")
        let (near, far) = (City.rome.chargePoints[0].position, City.rome.chargePoints[2].position)
        var drone = Drone(id: "far", type: .medium, status: .idle, battery: 100, position: far)
        _ = try await gateway.putVehicle(drone)
        let dispatcher = dispatcher(cluster, "dispatcher-1")
        let work = Task { await dispatcher.run() }
        let demand = DeliveryDemand(origin: near, destination: City.rome.chargePoints[1].position, weightKg: 1)
        let id = try await gateway.createDelivery(demand).delivery.value.id
        #expect(try await eventually { try await gateway.delivery(id)?.value.droneID == "far" })
        (drone.id, drone.position) = ("near", near)
        let joined = try await gateway.putVehicle(drone).vehicle
        #expect(joined.value.isVehicle)
        #expect(try await eventually { try await gateway.delivery(id)?.value.droneID == "near" })
        let isSettled = try await eventually {
            let old = try await gateway.drone("far")?.value
            let new = try await gateway.drone("near")?.value
            return old?.mission == nil && old?.status == .idle && new?.deliveryID == id
        }
        #expect(isSettled)
        #expect(await eventually { dispatcher.counters[.reassigned] == 1 })
        await #expect(throws: FleetStoreError.missionGone(id)) {
            try await gateway.advance("far", deliveryID: id, .pickedUp, reason: nil)
        }
        #expect(try await gateway.advance("near", deliveryID: id, .pickedUp, reason: nil).value.deliveryID == id)
        work.cancel()
        await work.value
    }

    @Test func aDeliveryWhoseDroneIsDamagedGoesToAnother() async throws {
        let cluster = MemoryCluster()
        let gateway = store(cluster, "gateway")
        _ = try await gateway.registerFleet(FleetPlan(drones: 4))
        let dispatcher = dispatcher(cluster, "dispatcher-1")
        let work = Task { await dispatcher.run() }
        let id = try await gateway.createDelivery(demands(1, seed: 5)[0]).delivery.value.id
        #expect(try await eventually { try await gateway.delivery(id)?.value.status == .assigned })
        let first = try #require(try await gateway.delivery(id)?.value.droneID)
        _ = try await cluster.put(FleetNames.drone(first), Array("{\"id\": 7".utf8), ttlMs: nil, consistency: .quorum)
        let isMoved = try await eventually {
            let delivery = try await gateway.delivery(id)?.value
            return delivery?.status == .assigned && delivery?.droneID != first
        }
        #expect(isMoved)
        work.cancel()
        await work.value
    }

    @Test func simulatorsShareTheFleetAndTakeOverFromOneAnother() async throws {
        let cluster = MemoryCluster()
        let first = simulator(cluster, "sim-1", drones: 40)
        let second = simulator(cluster, "sim-2", drones: 40)
        let one = Task { await first.run() }
        #expect(await eventually { first.dronesFlown == 40 })
        let two = Task { await second.run() }
        #expect(await eventually { second.dronesFlown > 0 && first.dronesFlown + second.dronesFlown == 40 })
        one.cancel()
        await one.value
        #expect(await eventually { second.dronesFlown == 40 })
        two.cancel()
        await two.value
    }

    @Test func aGeneratorPlacesItsOrdersThroughAnOutage() async throws {
        let cluster = MemoryCluster()
        cluster.setFault { if case .write = $0 { .fails(.noQuorum("test")) } else { nil } }
        var configuration = OrderGeneratorConfiguration(source: .random(.poisson(perMinute: 60_000)))
        configuration.count = 30
        configuration.pauseMs = 5...20
        let generator = OrderGenerator(store: store(cluster, "orders"), configuration: configuration, logger: logger)
        let work = Task { try await generator.run() }
        #expect(await eventually { generator.counters[.clusterErrors] > 3 })
        cluster.setFault(nil)
        try await work.value
        #expect(generator.counters[.placed] == 30)
        #expect(cluster.keys(prefix: "delivery:").count == 30)
        #expect(cluster.records("delivery_requests").count == 30)
    }

    @Test func aPlaybackThatIsStartedAgainPlacesNoOrderTwice() async throws {
        let cluster = MemoryCluster()
        let orders = demands(40, seed: 9).enumerated().map {
            RecordedOrder(timeMs: Int64($0.offset) * 50, demand: $0.element)
        }
        func generator() -> OrderGenerator<MemoryCluster> {
            OrderGenerator(
                store: store(cluster, "orders"),
                configuration: OrderGeneratorConfiguration(source: .replay(orders, speedFactor: 1, repeats: false)),
                logger: logger)
        }
        let first = generator()
        let work = Task { try await first.run() }
        #expect(await eventually { first.counters[.placed] >= 10 })
        work.cancel()
        try await work.value
        let second = generator()
        try await second.run()
        #expect(first.counters[.placed] < 40 && cluster.keys(prefix: "delivery:").count == 40)
        // Played to its end it is played again.
        let third = generator()
        try await third.run()
        #expect(third.counters[.placed] == 40)
    }

    @Test func aFileWithoutOrdersForTheCityEndsTheGenerator() async throws {
        var configuration = OrderGeneratorConfiguration(source: .replay([], speedFactor: 1, repeats: true))
        configuration.file = try OrderFile(
            bytes: Array(
                "time,origin_lat,origin_lon,destination_lat,destination_lon,weight_kg\n1,0,0,0,1,1\n".utf8),
            path: "orders.csv")
        let generator = OrderGenerator(
            store: store(MemoryCluster(), "orders"), configuration: configuration, logger: logger)
        await #expect(throws: OrderFileError.self) { try await generator.run() }
    }
}
