package import ApplicationKit
import DroneDispatchRules
package import Logging
import ServiceLifecycle
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Settings of a simulator process.
package struct SimulatorConfiguration: Sendable {
    /// Its name: who holds the leases, and the `by` of its events. Unique among running simulators.
    package var name: String
    /// The fleet to register when the cluster has none.
    package var plan: FleetPlan
    /// Real time between two ticks, in ms: what a map can show.
    package var tickMs: UInt64 = 1_000
    /// Simulated seconds in one real second.
    package var speedFactor = 1.0
    /// Into how many shares the fleet is divided; the same for all simulators. Far more than processes, so that shares
    /// are even.
    package var slots = 32
    /// How long a share's lease lasts without renewal, in ms: so long a killed simulator's drones hang in the air.
    package var leaseMs: UInt64 = 6_000
    /// How far two clocks of the cluster may differ, in ms.
    package var clockDriftMaxMs: UInt64 = 500
    /// How often drones are listed again, in ms: it bounds how long a lost event is missed.
    package var rescanMs: UInt64 = 15_000
    /// Writes in flight at once: enough to fill every node's pipeline, well below what a connection queues. With fewer the disks sync more
    /// often, and orders wait for longer.
    package var concurrency = 512
    /// Tries of one drone's write within a tick when others write it too.
    package var attempts = 4
    /// Events published in one call.
    package var publishedAtOnce = 1_000
    /// Events kept while the cluster takes none.
    package var outboxCapacity = 10_000
    /// Shortest and longest pause while the cluster is out of reach, in ms.
    package var pauseMs: ClosedRange<UInt64> = 250...10_000

    /// Settings with their defaults, for a fleet of so many drones.
    package init(name: String, drones: Int) {
        self.name = name
        plan = FleetPlan(drones: drones)
    }
}

/// Flies the fleet: each tick moves every drone that flies or charges, writes it and reports it.
///
/// Several processes share the fleet by leases of its shares. A dispatcher's or an operator's write always wins a race:
/// the tick is flown again from what they wrote.
package final class DroneSimulator<Cluster: ApplicationCluster>: Service {
    private let store: FleetStore<Cluster>
    private let configuration: SimulatorConfiguration
    private let logger: Logger
    private let holder: LeaseHolder<Cluster>
    private let state: Mutex<SimulatorState?> = Mutex(nil)
    private let leases = Mutex<[Int: HeldLease]>([:])
    private let outbox: Mutex<EventOutbox>
    private let backoff: SharedBackoff
    private let wakeUps: AsyncStream<Void>
    private let publisherBell: AsyncStream<Void>.Continuation
    private let monotonicMs: @Sendable () -> Int64

    /// What it has done so far.
    package let counters = AgentCounters<SimulatorCounter>()

    /// A simulator over a store; nothing happens before ``run()``.
    package init(
        store: FleetStore<Cluster>, configuration: SimulatorConfiguration, logger: Logger,
        monotonicMs: @escaping @Sendable () -> Int64 = { Int64(SystemClock.monotonicMs) }
    ) {
        self.store = store
        self.configuration = configuration
        self.logger = logger
        self.monotonicMs = monotonicMs
        holder = LeaseHolder(
            cluster: store.cluster, owner: configuration.name, ttlMs: configuration.leaseMs,
            driftMaxMs: configuration.clockDriftMaxMs, monotonicMs: monotonicMs)
        outbox = Mutex(EventOutbox(capacity: configuration.outboxCapacity))
        backoff = SharedBackoff(pausesMs: configuration.pauseMs)
        (wakeUps, publisherBell) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    /// Drones this process flies.
    package var dronesFlown: Int { state.withLock { $0?.count ?? 0 } }
    /// Events that wait to be published.
    package var eventsWaiting: Int { outbox.withLock { $0.count } }
    /// Position updates dropped because the cluster took no events.
    package var positionsDropped: UInt64 { outbox.withLock { $0.positionsDropped } }

    /// Works until the task is cancelled or the process is shut down; then gives its shares back.
    package func run() async {
        try? await untilEnded { try await self.work() }
        let held = leases.withLock { leases in
            defer { leases = [:] }
            return leases
        }
        // A task of its own: this one may have been cancelled, and shares not given back hang in the air for a lease.
        await Task {
            for slot in held.keys.sorted() { if let lease = held[slot] { await holder.release(lease) } }
            _ = try? await store.cluster.delete(presenceKey, if: .none)
        }.value
    }

    private func work() async throws {
        let city = try await store.waitUntilReady(pausesMs: configuration.pauseMs) { counters.add(.clusterErrors) }
        let made = try await untilReachable(
            pausesMs: configuration.pauseMs, logger, onFailure: { counters.add(.clusterErrors) },
            { try await store.registerFleet(configuration.plan) })
        counters.add(.registered, UInt64(made))
        logger.info("fleet ready", metadata: ["registered": "\(made)"])
        state.withLock {
            $0 = SimulatorState(
                settings: store.rules, city: city, speedFactor: configuration.speedFactor, slots: configuration.slots)
        }
        await withDiscardingTaskGroup { group in
            group.addTask {
                await self.store.follow(FleetNames.droneUpdates, pausesMs: self.configuration.pauseMs, self.take)
            }
            group.addTask { await every(ms: max(100, self.configuration.leaseMs / 3)) { await self.keepShares() } }
            group.addTask { await every(ms: self.configuration.rescanMs) { await self.rescan(publishing: []) } }
            group.addTask { await self.publishWaiting() }
            group.addTask { await self.tickForever() }
        }
    }

    // MARK: Ticks

    /// A part of the fleet moves so often, in ms, each drone once a tick: all at once would delay everybody else's requests.
    private static var partMs: UInt64 { 100 }

    private func tickForever() async {
        let parts = max(1, Int(configuration.tickMs / Self.partMs))
        var due = monotonicMs()
        var part = 0
        while !Task.isCancelled {
            await tick(part: part, of: parts)
            part = (part + 1) % parts
            due += Int64(configuration.tickMs) / Int64(parts)
            let left = due - monotonicMs()
            if left > 0 {
                try? await Task.sleep(for: .milliseconds(left))
            } else {
                // The next one flies the time that this one took too long.
                counters.add(.ticksLate)
                due = monotonicMs()
            }
        }
    }

    /// Moves everything that moves in a part of the fleet, once.
    private func tick(part: Int, of parts: Int) async {
        let (now, wallMs) = (monotonicMs(), store.nowMs())
        // Read after the clock: no drone flies into an area that was closed before the moment to which it is moved.
        if let city = await store.refreshCity() { state.withLock { $0?.change(city: city) } }
        if part == 0 { await store.airspaceProblem(reportsOnly: true) }
        dropExpiredShares()
        let moves = state.withLock { $0?.moves(nowMs: now, wallMs: wallMs, part: part, of: parts) ?? [] }
        if part == 0 { counters.add(.ticks) }
        guard !moves.isEmpty else { return }
        let workers = max(1, min(configuration.concurrency, moves.count))
        await withDiscardingTaskGroup { group in
            for worker in 0..<workers {
                group.addTask {
                    for place in stride(from: worker, to: moves.count, by: workers) {
                        if Task.isCancelled { return }
                        guard await self.write(moves[place], now: now) else { return }
                    }
                }
            }
        }
        publisherBell.yield()
    }

    /// Writes one move, again from what somebody else wrote; false when the cluster is out of reach.
    private func write(_ first: SimulatorState.Move, now: Int64) async -> Bool {
        var move = first
        for _ in 0..<configuration.attempts {
            do throws(FleetStoreError) {
                if let drone = move.pickingUp, let deliveryID = drone.deliveryID,
                    try await !store.advanceDelivery(deliveryID, by: drone)
                {
                    counters.add(.withoutParcel)
                    let waiting = move
                    guard let shorter = state.withLock({ $0?.withoutPickUp(waiting, at: now) }) else { return true }
                    move = shorter
                }
                move.new.updatedAtMs = store.nowMs()
                if move.events.contains(where: \.isLandingAtCharge) { move.new.atChargeSinceMs = move.new.updatedAtMs }
                let (outcome, document) = try await store.replaceDrone(move.old, with: move.new)
                switch outcome {
                case .applied(let written):
                    state.withLock { $0?.written(written, at: now, plan: written.value == move.new ? move.plan : nil) }
                    publish(move, version: written, document: document)
                    backoff.reset()
                    return true
                case .refused(.some(let found)):
                    counters.add(.raced)
                    let again = state.withLock { state in
                        state?.see(found, nowMs: now)
                        return state?.move(found, milliseconds: move.milliseconds, mayCharge: move.mayCharge)
                    }
                    guard let again else { return true }
                    move = again
                case .refused(nil):
                    state.withLock { $0?.gone(move.new.id) }
                    return true
                }
            } catch {
                counters.add(.clusterErrors)
                state.withLock { $0?.unknown(move.new.id, at: now) }
                guard case .cluster(.unreachable) = error else { continue }
                await backoff.pause()
                return false
            }
        }
        counters.add(.gaveUp)
        return true
    }

    private func publish(_ move: SimulatorState.Move, version: Versioned<Drone>, document: [UInt8]) {
        counters.add(.moved)
        if move.events.contains(.emptied) {
            counters.add(.emptied)
            logger.warning("a drone is down with an empty battery", metadata: ["drone": "\(move.new.id)"])
        }
        if move.events.contains(.outOfReach) {
            logger.warning("a drone reaches no charge point and stays down", metadata: ["drone": "\(move.new.id)"])
        }
        let record = FleetEvent.record(
            droneID: move.new.id, document: document, version: version.version, publisher: configuration.name,
            nowMs: move.new.updatedAtMs, movement: move.isOnlyMovement ? FleetEvent.Movement(move.new) : nil)
        _ = outbox.withLock { $0.append(.init(record: record, isPositionOnly: move.events.isEmpty)) }
    }

    // MARK: Publishing

    private func publishWaiting() async {
        for await _ in wakeUps {
            while !Task.isCancelled {
                let taken = outbox.withLock { $0.take(max: configuration.publishedAtOnce) }
                if taken.isEmpty { break }
                let left = await publish(taken)
                counters.add(.published, UInt64(taken.count - left.count))
                if left.isEmpty {
                    backoff.reset()
                } else {
                    counters.add(.clusterErrors)
                    outbox.withLock { $0.putBack(left) }
                    await backoff.pause()
                }
            }
        }
    }

    /// Publishes events and gives those that are not in the topic, or may not be.
    private func publish(_ entries: [EventOutbox.Entry]) async -> [EventOutbox.Entry] {
        let outcome = await store.cluster.publishEach(FleetNames.droneUpdates, entries.map(\.record))
        return zip(entries, outcome.fates).compactMap { entry, fate in
            if case .stored = fate { nil } else { entry }
        }
    }

    // MARK: What others write

    private func take(_ record: Record) {
        let id = String(decoding: record.key ?? [], as: UTF8.self)
        guard state.withLock({ $0?.owns(id) ?? false }) else { return }
        do {
            guard case .drone(let drone, let version) = try FleetEvent(record, topic: FleetNames.droneUpdates) else {
                return
            }
            state.withLock { $0?.see(Versioned(drone, version: version), nowMs: monotonicMs()) }
        } catch {
            counters.add(.recordsDropped)
            logger.warning("skipped an unreadable record", metadata: ["problem": "\(error)"])
        }
    }

    /// Lists the fleet; drones of the slots in `publishing` are published, since whoever flew them may have died before.
    private func rescan(publishing slots: Set<Int>) async {
        let known = state.withLock { $0?.droneIDs ?? [] }
        do {
            let drones = try await store.drones(isPaced: slots.isEmpty)
            let now = monotonicMs()
            state.withLock { state in
                for drone in drones { state?.see(drone, nowMs: now) }
                let present = Set(drones.map(\.value.id))
                for id in known where !present.contains(id) { state?.gone(id) }
                state?.seeFleet(drones.map(\.value))
            }
            for drone in drones where slots.contains(FleetShare.slot(of: drone.value.id, slots: configuration.slots)) {
                let record = FleetEvent.record(
                    droneID: drone.value.id, document: StoredJSON.encode(DroneDocument(drone.value)),
                    version: drone.version, publisher: configuration.name, nowMs: store.nowMs())
                _ = outbox.withLock { $0.append(.init(record: record, isPositionOnly: true)) }
            }
            publisherBell.yield()
        } catch {
            counters.add(.clusterErrors)
            logger.warning("cannot list the fleet", metadata: ["reason": "\(error)"])
        }
    }

    // MARK: Shares

    private var presenceKey: Key { Key(FleetNames.simulatorPrefix + configuration.name) }

    /// Says that this process lives, renews the shares it holds, takes those that fall to it and gives up the others.
    func keepShares() async {
        do {
            try await store.cluster.put(
                presenceKey, Array("{}".utf8), ttlMs: max(1_000, 2 * configuration.leaseMs), consistency: .quorum)
            let live = try await store.cluster.names(behind: FleetNames.simulatorPrefix)
            let wanted = Set(FleetShare.slots(of: configuration.name, among: live, slots: configuration.slots))
            var gained: Set<Int> = []
            for slot in 0..<configuration.slots {
                let held = leases.withLock { $0[slot] }
                switch (held, wanted.contains(slot)) {
                case (.some(let lease), true):
                    // A lease that has run out here gains its slot again.
                    if hold(try await holder.renew(lease), slot) { gained.insert(slot) }
                    if leases.withLock({ $0[slot] == nil }) { fallthrough }
                case (nil, true):
                    if hold(try await holder.acquire(FleetNames.simulatorLock(slot: slot)), slot) {
                        gained.insert(slot)
                    }
                case (.some(let lease), false):
                    hold(nil, slot)
                    await holder.release(lease)
                case (nil, false):
                    break
                }
            }
            if !gained.isEmpty { await rescan(publishing: gained) }
        } catch {
            counters.add(.clusterErrors)
            logger.debug("shares could not be kept", metadata: ["reason": "\(error)"])
        }
    }

    /// Notes the lease of a share, nil for none. What is leased is flown, and nothing else. True when the share is new.
    @discardableResult
    private func hold(_ lease: HeldLease?, _ slot: Int) -> Bool {
        leases.withLock { leases in
            let wasHeld = state.withLock { $0?.owns(slot: slot) ?? false }
            leases[slot] = lease
            guard wasHeld != (lease != nil) else { return false }
            state.withLock { state in if wasHeld { state?.disown(slot: slot) } else { state?.own(slot: slot) } }
            return !wasHeld
        }
    }

    /// Stops flying what another process may fly by now. The tokens stay, because the cluster may still hold the locks under them.
    private func dropExpiredShares() {
        let expired = leases.withLock { leases in
            let invalid = leases.filter { !holder.isValid($0.value) }.map(\.key)
            return state.withLock { state in
                let gone = invalid.filter { state?.owns(slot: $0) == true }
                for slot in gone { state?.disown(slot: slot) }
                return gone
            }
        }
        guard !expired.isEmpty else { return }
        logger.warning("leases ran out", metadata: ["shares": "\(expired.count)"])
    }
}
