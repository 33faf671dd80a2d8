import ApplicationKit
import ApplicationTestKit
import DroneDispatchRules
import Gateway
import Logging
import StormoClient
import Testing
import Wire

@testable import DroneDispatch

/// Open orders are found without reading the finished ones.
@Suite(.timeLimit(.minutes(2)))
struct OrderHistoryTests {
    private let cluster = MemoryCluster()
    private let clock = TestClock()
    private let store: FleetStore<MemoryCluster>
    private let demand = DeliveryDemand(
        origin: City.rome.chargePoints[0].position, destination: City.rome.chargePoints[1].position, weightKg: 0.5)

    init() { store = memoryStore(cluster, clock: clock) }

    private func place() async throws -> String { try await store.createDelivery(demand).delivery.value.id }

    /// Stores an order without its event.
    @discardableResult
    private func importOrder(_ status: DeliveryStatus) async throws -> String {
        var order = Delivery(
            id: store.makeDeliveryID(), origin: demand.origin, destination: demand.destination, weightKg: 1,
            timestampMs: store.nowMs(), zone: nil)
        order.status = status
        try await cluster.put(order.key, order.storedBytes(), ttlMs: nil, consistency: .quorum)
        return order.id
    }

    private func lead(until condition: (Dispatcher<MemoryCluster>) async throws -> Bool) async throws {
        var configuration = DispatcherConfiguration(name: "dispatcher")
        (configuration.housekeepingMs, configuration.rescanMs) = (20, 50)
        let dispatcher = Dispatcher(
            store: memoryStore(cluster, publisher: "dispatcher", clock: clock), configuration: configuration,
            logger: store.logger)
        let work = Task { await dispatcher.run() }
        let isMet = try? await eventually(within: 60) { try await condition(dispatcher) }
        work.cancel()
        await work.value
        #expect(isMet == true)
    }

    private func leadUntilCheckpoint(has ids: [String]) async throws {
        try await lead { _ in try await store.storedCheckpoint()?.ids == ids }
    }

    private func pending() async throws -> [String] {
        var (ids, cursor) = ([String](), String?.none)
        repeat {
            let page = try await store.deliveries(cursor: cursor, limit: 16, statuses: [.pending])
            ids += page.deliveries.map(\.value.id)
            cursor = page.nextCursor
        } while cursor != nil
        return ids.reversed()
    }

    @Test func `after one scan, takeovers and lists need no other`() async throws {
        let buried = try await importOrder(.pending)
        for _ in 0..<1_010 { try await importOrder(.cancelled) }
        try await leadUntilCheckpoint(has: [buried])
        clock.advance(-3_600_000)
        let open = [try await place(), buried]
        cluster.setFault { $0 == .scan("delivery:") ? .fails(.unreachable("the history was read")) : nil }
        #expect(try await pending() == open)
        try await lead { $0.isLeading && $0.openDeliveryIDs == open }
        #expect(try await store.closeOpenDeliveries() == 2)
    }

    @Test func `lists are complete whenever dispatchers come and go`() async throws {
        var random = SplitMix64(seed: 66)
        var open: Set<String> = []
        for _ in 0..<12 {
            for _ in 0..<7 {
                clock.advance(.random(in: -120_000...120_000, using: &random))
                open.insert(try await place())
            }
            for id in open.sorted().shuffled(using: &random).prefix(3) {
                open.remove(try await store.cancelDelivery(id).value.id)
            }
            if Bool.random(using: &random) {
                open.insert(try await importOrder(.pending))
                try await leadUntilCheckpoint(has: open.sorted())
            }
            #expect(try await pending() == open.sorted())
        }
    }

    @Test(arguments: [
        (#"{"ids":[],"mark":{"incarnation":"1","offsets":[0]},"version":1}"#, true), ("?", false),
        (#"{"ids":[],"mark":{"incarnation":"2","offsets":[1]},"version":1}"#, false),
        (#"{"ids":[],"mark":{"incarnation":"1","offsets":[9]},"version":1}"#, false),
    ])
    func `a checkpoint counts only for its own log`(stored: String, isValid: Bool) async throws {
        let id = try await place()
        try await cluster.put(Key("deliveries_open"), Array(stored.utf8), ttlMs: nil, consistency: .quorum)
        #expect(try await store.openCandidates() == (isValid ? [id] : nil))
        #expect(try await pending() == [id])
        try await leadUntilCheckpoint(has: [id])
    }

    @Test(arguments: [ClientError.refused(.offsetOutOfRange, "retention"), .unreachable("no primary")])
    func `orders are found without their topic`(error: ClientError) async throws {
        try await leadUntilCheckpoint(has: [])
        let id = try await place()
        cluster.setFault { $0 == .scan("delivery_requests") ? .fails(error) : nil }
        #expect(try await pending() == [id])
        try await lead { $0.isLeading && $0.openDeliveryIDs == [id] }
    }

    @Test func `a list goes on after an empty page`() async throws {
        let ids = [try await place(), try await place(), try await place()]
        try await leadUntilCheckpoint(has: ids)
        for id in ids.dropFirst() { _ = try await store.cancelDelivery(id) }
        var settings = FleetStoreSettings()
        settings.deliveriesLookedAtMax = 1
        let narrow = FleetStore(cluster: cluster, publisher: "test", logger: store.logger, settings: settings)
        #expect(try await narrow.newestDeliveries(limit: 5, status: .pending, reference: nil).map(\.id) == [ids[0]])
    }

    @Test func `a restart counts an order by the time at which it closed`() async throws {
        let ids = [try await place(), try await place(), try await place()]
        _ = try await store.cancelDelivery(ids[0])
        clock.advance(360_000)
        _ = try await store.cancelDelivery(ids[1])
        var levels = try await store.serviceLevels(spanMs: ServiceLevels.minutesMs, deliveriesMax: 10)
        let counts = Dictionary(uniqueKeysWithValues: levels.summary(nowMs: store.nowMs()).byStatus.map { ($0, $1) })
        #expect(counts[.cancelled] == 1 && counts[.pending] == 1)
        #expect(levels.lastHour.map(\.placed) == [3])
    }

    @Test func `a young fleet's rate counts the time that has passed`() async throws {
        var order = try await store.createDelivery(demand).delivery.value
        (order.status, order.deliveredAtMs) = (.delivered, order.timestampMs + 5_000)
        var levels = ServiceLevels(deliveriesMax: 10)
        levels.handle(order, nowMs: order.timestampMs + 5_000)
        let rates = [6_000, 120_000, 304_000].map { levels.summary(nowMs: order.timestampMs + $0).deliveriesPerMinute }
        #expect(rates == [1, 0.5, 0.2])
    }

    @Test func `a missing dispatcher is a problem only for a fleet that is used`() async throws {
        let monitor = DispatcherMonitor(store)
        for _ in 0..<3 { await monitor.poll() }
        #expect(monitor.hasDispatcher == false && monitor.problem == nil)
        let id = try await place()
        await monitor.poll()
        #expect(monitor.problem?.isDegrading == false)
        try await lead { _ in
            await monitor.poll()
            return try await store.storedCheckpoint()?.ids == [id] && monitor.hasDispatcher == true
        }
        await monitor.poll()
        #expect(monitor.problem == nil)
        for _ in 0..<2 { await monitor.poll() }
        #expect(monitor.problem?.isDegrading == true)
        cluster.setFault { _ in .fails(.unreachable("test")) }
        await monitor.poll()
        #expect(monitor.hasDispatcher == nil)
    }
}
