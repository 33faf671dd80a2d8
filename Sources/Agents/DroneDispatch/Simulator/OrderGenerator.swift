package import ApplicationKit
package import DroneDispatchRules
package import Logging
import ServiceLifecycle
import StormoClient
import Synchronization
import Wire

/// Settings of an order generator.
package struct OrderGeneratorConfiguration: Sendable {
    /// Where orders come from.
    package enum Source: Sendable {
        /// Random places of the city's zones at random moments.
        case random(OrderArrivals.Pattern)
        /// A recorded day at so many recorded seconds a second; `repeats` begins it again at its end.
        case replay([RecordedOrder], speedFactor: Double, repeats: Bool)
    }

    /// Where orders come from.
    package var source: Source
    /// A file whose orders are those of a replay: which of them the city takes is known with the city.
    package var file: OrderFile?
    /// Weights of random orders.
    package var weights = WeightTable.marketplace
    /// The same seed draws the same orders.
    package var seed: UInt64 = 1
    /// Random orders that are due at the start.
    package var atOnce = 0
    /// Stop after so many orders; nil never.
    package var count: Int?
    /// Orders being placed at once; the next waits. A cluster that cannot keep up is not overloaded.
    package var concurrency = 64
    /// Shortest and longest pause while the cluster is out of reach, in ms.
    package var pauseMs: ClosedRange<UInt64> = 100...5_000

    /// Settings with their defaults.
    package init(source: Source) {
        self.source = source
    }
}

/// Places orders.
package final class OrderGenerator<Cluster: ApplicationCluster>: Service {
    private let store: FleetStore<Cluster>
    private let configuration: OrderGeneratorConfiguration
    private let logger: Logger
    /// The city when it has changed since orders were placed last.
    private let newCity = Mutex<City?>(nil)

    /// What it has done so far.
    package let counters = AgentCounters<OrderCounter>()

    /// A generator over a store; nothing happens before ``run()``.
    package init(store: FleetStore<Cluster>, configuration: OrderGeneratorConfiguration, logger: Logger) {
        self.store = store
        self.configuration = configuration
        self.logger = logger
    }

    /// Places orders until all are placed, the task is cancelled or the process is shut down. Throws ``OrderFileError`` when a file
    /// has none that the city takes.
    package func run() async throws {
        try await untilEnded { try await self.work() }
        logger.info("orders placed", metadata: ["count": "\(counters[.placed])"])
    }

    private func work() async throws {
        let city = try await store.waitUntilReady(pausesMs: configuration.pauseMs) { counters.add(.clusterErrors) }
        let source = try source(over: city)
        let progress = try await progress(of: source)
        let schedule = OrderSchedule(
            source, city: city, weights: configuration.weights,
            maxWeightKg: store.rules.heaviestPayloadKg, seed: configuration.seed, atOnce: configuration.atOnce)
        await withDiscardingTaskGroup { group in
            group.addTask { await self.store.followCity(from: city) { city in self.newCity.withLock { $0 = city } } }
            await self.place(schedule, over: city, progress)
            group.cancelAll()
        }
    }

    /// Where a playback begins: where it was when somebody ended it. Nil for random orders.
    private func progress(of source: OrderGeneratorConfiguration.Source) async throws -> ReplayProgress? {
        guard case .replay(let orders, _, _) = source else { return nil }
        let begun = ReplayProgress(of: orders)
        let known = try await retrying {
            try await store.documents.read(ReplayProgress.self, at: FleetNames.orderReplay)
        }
        guard let known, known.recording == begun.recording else { return begun }
        logger.info("going on with the replay", metadata: ["after_s": "\(known.elapsedMs / 1_000)"])
        return known
    }

    /// Keeps where a playback is. When that fails, the next one begins a little earlier and finds its orders there.
    private func keep(_ progress: ReplayProgress?) async {
        let key = FleetNames.orderReplay
        if let progress {
            try? await store.put(key, progress)
        } else {
            _ = try? await store.cluster.delete(key, if: .none)
        }
    }

    /// Orders that were due so long before a playback was ended have been placed, ms; of later ones that is found out.
    private static var placedAfterMs: Double { 60_000 }
    /// How often it is kept where a playback is, ms.
    private static var keptEveryMs: Int64 { 1_000 }

    /// Places the orders of a schedule.
    private func place(_ schedule: OrderSchedule, over city: City, _ begun: ReplayProgress?) async {
        var (schedule, city, progress, number) = (schedule, city, begun, 0)
        let begunMs = Double(begun?.elapsedMs ?? 0)
        if let begun { await keep(begun) }
        let clock = ContinuousClock()
        let start = clock.now
        var left = configuration.count ?? .max
        await withTaskGroup(of: Void.self) { group in
            var running = 0
            while left > 0, !Task.isCancelled, let (dueMs, order) = schedule.next(), dueMs.isFinite {
                number += 1
                guard dueMs >= begunMs - Self.placedAfterMs else { continue }
                try? await Task.sleep(until: start + .milliseconds(Int64(dueMs - begunMs)), clock: clock)
                if Task.isCancelled { return }
                if let changed = newCity.withLock({ $0.take() }) {
                    city = changed
                    // The order that is due was made for the city before.
                    if schedule.change(to: city) { continue }
                }
                if running >= configuration.concurrency {
                    await group.next()
                    running -= 1
                }
                let key = begun.map { "replay-\($0.playback)-\(number)" }
                group.addTask { [city] in await self.place(order, in: city, key: key) }
                running += 1
                left -= 1
                if let known = progress, Int64(dueMs) >= known.elapsedMs + Self.keptEveryMs {
                    progress?.elapsedMs = Int64(dueMs)
                    await keep(progress)
                }
            }
        }
        // One that was played to its end is played again the next time.
        if begun != nil, !Task.isCancelled { await keep(nil) }
    }

    /// Where orders come from over a city.
    private func source(over city: City) throws(OrderFileError) -> OrderGeneratorConfiguration.Source {
        guard let file = configuration.file, case .replay(_, let speedFactor, let repeats) = configuration.source else {
            return configuration.source
        }
        for line in file.summary { logger.info("\(line)") }
        let contents = try file.orders(
            over: city, rules: store.rules, weights: configuration.weights, seed: 1, nowMs: store.nowMs())
        for complaint in contents.complaints { logger.warning("\(complaint)") }
        logger.info(
            "replaying orders", metadata: ["orders": "\(contents.orders.count)", "skipped": "\(contents.skipped)"])
        return .replay(contents.orders, speedFactor: speedFactor, repeats: repeats)
    }

    /// Stores one order, however long the cluster is out of reach; its id is made once, so that it is one order. With a key it is one however
    /// many generators place it.
    private func place(_ order: RecordedOrder, in city: City, key: String?) async {
        let terms = order.terms(placedAtMs: store.nowMs(), speedFactor: store.rules.flightSpeed)
        let delivery = store.makeDelivery(store.makeDeliveryID(), OrderContent(order.demand, terms), in: city)
        try? await retrying(level: .debug) {
            do throws(FleetStoreError) {
                if let key {
                    guard try await store.createDelivery(order.demand, terms: terms, idempotencyKey: key).isNew else {
                        return
                    }
                } else {
                    _ = try await store.insert(delivery)
                }
                counters.add(.placed)
            } catch {
                if case .cluster(let reason) = error { throw reason }
                // It was placed before a restart, with the window of that moment.
                if case .idempotencyKeyReused = error { return }
                counters.add(.refused)
                logger.warning("order refused", metadata: ["reason": "\(error)"])
            }
        }
    }

    private func retrying<Value: Sendable>(
        level: Logger.Level = .warning, _ operation: () async throws -> Value
    ) async throws -> Value {
        try await untilReachable(
            pausesMs: configuration.pauseMs, logger, level: level, onFailure: { counters.add(.clusterErrors) },
            operation)
    }
}

/// Which order comes when, as a value.
package struct OrderSchedule: Sendable {
    private enum Kind {
        case random(OrderArrivals, OrderSource)
        case replay(ReplayPlan, orders: [RecordedOrder], speedFactor: Double, repeats: Bool)
    }

    private var kind: Kind
    private var generator: SplitMix64
    private var atOnceLeft: Int
    /// When the last order was due, or where the present playback began, ms after the start.
    private var elapsedMs = 0.0
    private var taken: [RecordedOrder] = []
    private var takenDueMs = 0.0

    /// The schedule of a source over a city.
    package init(
        _ source: OrderGeneratorConfiguration.Source, city: City, weights: WeightTable, maxWeightKg: Double,
        seed: UInt64, atOnce: Int = 0
    ) {
        atOnceLeft = atOnce
        generator = SplitMix64(seed: seed)
        switch source {
        case .random(let pattern):
            kind = .random(
                OrderArrivals(pattern), OrderSource(city: city, weights: weights, maxWeightKg: maxWeightKg))
        case .replay(let orders, let speedFactor, let repeats):
            kind = .replay(
                ReplayPlan(orders, speedFactor: speedFactor), orders: orders, speedFactor: speedFactor,
                repeats: repeats && !orders.isEmpty)
        }
    }

    /// Random orders are over another city from now on; recorded ones stay as they are, and false is returned.
    package mutating func change(to city: City) -> Bool {
        guard case .random(let arrivals, var source) = kind else { return false }
        source.city = city
        kind = .random(arrivals, source)
        return true
    }

    /// The next order and when it is due, milliseconds after the start; nil when there is none.
    package mutating func next() -> (dueMs: Double, order: RecordedOrder)? {
        switch kind {
        case .random(var arrivals, let source):
            if atOnceLeft > 0 { atOnceLeft -= 1 } else { elapsedMs += arrivals.nextGapMs(using: &generator) }
            kind = .random(arrivals, source)
            return elapsedMs.isFinite
                ? (elapsedMs, RecordedOrder(timeMs: 0, demand: source.next(using: &generator))) : nil
        case .replay(var plan, let orders, let speedFactor, let repeats):
            if taken.isEmpty {
                if plan.nextDueMs == nil, repeats {
                    // The next day begins a second after the last order of this one.
                    elapsedMs = takenDueMs + 1_000
                    plan = ReplayPlan(orders, speedFactor: speedFactor)
                }
                guard let dueMs = plan.nextDueMs else { return nil }
                taken = plan.take(upToMs: dueMs).reversed()
                takenDueMs = elapsedMs + dueMs
                kind = .replay(plan, orders: orders, speedFactor: speedFactor, repeats: repeats)
            }
            return taken.popLast().map { (takenDueMs, $0) }
        }
    }
}
