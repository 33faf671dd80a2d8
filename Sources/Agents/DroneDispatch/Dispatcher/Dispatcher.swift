package import ApplicationKit
import DroneDispatchRules
package import Logging
import ServiceLifecycle
import StormoClient
import Synchronization
import Wire

/// Settings of a dispatcher process.
package struct DispatcherConfiguration: Sendable {
    /// Its name: who holds the lease, and the `by` of its events. Unique among running dispatchers.
    package var name: String
    /// The decisions' bounds.
    package var limits = DispatcherLimits()
    /// How often waiting deliveries are looked at, in ms.
    package var roundMs: UInt64 = 250
    /// How often flights are cleared, in ms, unless rounds are more frequent.
    package var trafficMs: UInt64 = 100
    /// How often charging, fleet size and disagreements are looked at, in ms.
    package var housekeepingMs: UInt64 = 1_000
    /// How often drones and open deliveries are listed again, in ms: it bounds how long a lost event is missed.
    package var rescanMs: UInt64 = 15_000
    /// How long the lease lasts without renewal, in ms; it is renewed three times as often. A standby takes over within
    /// it.
    package var leaseMs: UInt64 = 5_000
    /// How far two clocks of the cluster may differ, in ms.
    package var clockDriftMaxMs: UInt64 = 500
    /// Shortest and longest pause after an action that the cluster did not take, in ms.
    package var pauseMs: ClosedRange<UInt64> = 100...5_000

    /// Settings with their defaults.
    package init(name: String) {
        self.name = name
    }
}

/// Assigns deliveries to drones and follows them to their end.
///
/// Several may run: one holds the lease and decides, the others keep their picture of the fleet up to date and take
/// over within the lease. Safety does not rest on the lease: every decision is conditional on the versions it was
/// made on.
package final class Dispatcher<Cluster: ApplicationCluster>: Service {
    let store: FleetStore<Cluster>
    let configuration: DispatcherConfiguration
    let logger: Logger
    private let holder: LeaseHolder<Cluster>
    private let lease = Mutex<HeldLease?>(nil)
    private let state: Mutex<DispatcherState?> = Mutex(nil)
    let backoff: SharedBackoff
    let traces = Mutex(OrderTraces())
    private let outputs: AsyncStream<DispatcherState.Output>
    private let outputsWriter: AsyncStream<DispatcherState.Output>.Continuation

    /// What it has done so far.
    package let counters = AgentCounters<DispatcherCounter>()

    /// A dispatcher over a store; nothing happens before ``run()``.
    package init(store: FleetStore<Cluster>, configuration: DispatcherConfiguration, logger: Logger) {
        self.store = store
        self.configuration = configuration
        self.logger = logger
        holder = LeaseHolder(
            cluster: store.cluster, owner: configuration.name, ttlMs: configuration.leaseMs,
            driftMaxMs: configuration.clockDriftMaxMs)
        backoff = SharedBackoff(pausesMs: configuration.pauseMs)
        // Not bounded here: the state gives out at most `limits.actionsMax` actions before one of them is finished.
        (outputs, outputsWriter) = AsyncStream.makeStream(bufferingPolicy: .unbounded)
    }

    /// Whether this process decides.
    package var isLeading: Bool { lease.withLock { $0.map(holder.isValid) ?? false } }

    /// How many deliveries it knows that are not settled.
    package var openDeliveries: Int { state.withLock { $0?.openDeliveryIDs.count ?? 0 } }

    var reconcile: Reconcile { state.withLock { $0?.reconcile } ?? Reconcile(store.rules) }

    var openDeliveryIDs: [String] { state.withLock { $0?.openDeliveryIDs ?? [] } }

    func knows(delivery id: String) -> Bool { state.withLock { $0?.delivery(id) != nil } }

    /// Works until the task is cancelled or the process is shut down; then gives the lease back.
    package func run() async {
        try? await untilEnded { try await self.work() }
        guard let held = lease.withLock({ $0.take() }) else { return }
        // A task of its own: this one may have been cancelled, and a lock not given back delays the next dispatcher.
        await Task { await holder.release(held) }.value
    }

    private func work() async throws {
        let city = try await store.waitUntilReady(pausesMs: configuration.pauseMs) { counters.add(.clusterErrors) }
        state.withLock {
            $0 = DispatcherState(settings: store.rules, city: city, limits: configuration.limits)
        }
        // The mark precedes the first listing, so each order is in one or the other. Without it, some wait for the next listing.
        let orders = try? await store.endOfOrders()
        await withDiscardingTaskGroup { group in
            for topic in [FleetNames.deliveryRequests, FleetNames.droneUpdates, FleetNames.deliveryStatus] {
                group.addTask {
                    let mark = topic == FleetNames.deliveryRequests ? orders : nil
                    await self.store.follow(topic, from: mark, pausesMs: self.configuration.pauseMs) {
                        self.take($0, topic: topic)
                    }
                }
            }
            group.addTask { await self.keepLease() }
            group.addTask { await self.findOrders() }
            group.addTask { await self.store.followCity(from: city, self.adopt) }
            group.addTask {
                await every(ms: UInt64(self.store.settings.cityRememberedMs / 2)) {
                    self.feed(.airspace(isKnown: await self.store.airspaceProblem() == nil))
                }
            }
            group.addTask { await every(ms: self.configuration.housekeepingMs) { await self.clearEndedClosures() } }
            group.addTask { await every(ms: self.configuration.roundMs) { self.feed(.round) } }
            group.addTask {
                await every(ms: min(self.configuration.trafficMs, self.configuration.roundMs)) { self.feed(.traffic) }
            }
            group.addTask { await every(ms: self.configuration.housekeepingMs) { self.feed(.housekeeping) } }
            group.addTask {
                await every(ms: self.configuration.rescanMs) { await self.rescan(isFirst: false) }
            }
            group.addTask {
                await withDiscardingTaskGroup { actions in
                    for await output in self.outputs { actions.addTask { await self.carryOut(output) } }
                }
            }
        }
    }

    // MARK: The city

    /// Decides by a changed city from now on, and announces the change. Pages also poll, so a lost event is not repeated.
    private func adopt(_ city: City) async {
        feed(.city(city))
        guard isLeading else { return }
        do { try await store.announceCity() } catch { counters.add(.clusterErrors) }
    }

    private func clearEndedClosures() async {
        guard isLeading else { return }
        do { try await store.clearEndedClosures() } catch { counters.add(.clusterErrors) }
    }

    // MARK: Inputs

    /// Passes an input to the state; the actions that it returns are queued.
    func feed(_ input: DispatcherState.Input) {
        let isValid = isLeading
        let wanted = state.withLock { state -> [DispatcherState.Output] in
            guard state != nil else { return [] }
            let now = store.nowMs()
            // A lease that has run out ends the leading before anything else is decided.
            if state?.isLeading == true && !isValid { _ = state?.handle(.leads(token: nil), nowMs: now) }
            return state?.handle(input, nowMs: now) ?? []
        }
        for output in wanted { outputsWriter.yield(output) }
    }

    private func take(_ record: Record, topic: String) {
        // Most of all events: thousands a second that change nothing here but where a drone is.
        if topic == FleetNames.droneUpdates,
            let moved = record.headers.first(where: { $0.name == FleetEvent.movedHeader }),
            let movement = FleetEvent.Movement(moved.value),
            state.withLock({ state in
                state?.handle(
                    movement, of: String(decoding: record.key ?? [], as: UTF8.self),
                    nowMs: Int64(clamping: record.timestampMs))
            }) == true
        {
            return
        }
        do {
            switch try FleetEvent(record, topic: topic) {
            case .drone(let drone, let version): feed(.drone(Versioned(drone, version: version)))
            case .delivery(let delivery, let version):
                if delivery.status == .pending { traces.withLock { $0.insert(record.trace, of: delivery.id) } }
                feed(.delivery(Versioned(delivery, version: version)))
            }
        } catch {
            counters.add(.recordsDropped)
            logger.warning("skipped an unreadable record", metadata: ["topic": "\(topic)", "problem": "\(error)"])
        }
    }

    /// Lists what there is; returns false when the cluster did not answer.
    @discardableResult
    private func rescan(isFirst: Bool) async -> Bool {
        let known = state.withLock { $0?.droneIDs ?? [] }
        do {
            let drones = try await store.drones(isPaced: !isFirst)
            for drone in drones { feed(.drone(drone)) }
            let present = Set(drones.map(\.value.id))
            for id in known where !present.contains(id) { feed(.droneGone(id)) }
            if isFirst { try await loadOpenOrders() } else { try await load(Set(openDeliveryIDs), isPaced: true) }
            return true
        } catch {
            counters.add(.clusterErrors)
            logger.warning("cannot list the fleet", metadata: ["reason": "\(error)"])
            return false
        }
    }

    // MARK: The lease

    private var renewalMs: UInt64 { max(100, configuration.leaseMs / 3) }

    private func keepLease() async {
        await every(ms: renewalMs) {
            guard let held = self.lease.withLock({ $0 }) else { return await self.tryToLead() }
            do {
                guard let renewed = try await self.holder.renew(held) else { return self.stopLeading("it was lost") }
                self.lease.withLock { if $0?.token == renewed.token { $0 = renewed } }
                self.leadOn(renewed)
            } catch {
                self.counters.add(.clusterErrors)
                if !self.holder.isValid(held) { self.stopLeading("it ran out: \(error)") }
            }
        }
    }

    private func tryToLead() async {
        do {
            guard let held = try await holder.acquire(FleetNames.dispatcherLock) else { return }
            guard await loadFleet(renewing: held), let renewed = try await holder.renew(held) else {
                logger.warning("gave up a takeover, because the fleet could not be read or the lease was lost")
                return await holder.release(held)
            }
            lease.withLock { $0 = renewed }
            counters.add(.takeovers)
            logger.info("leading", metadata: ["token": "\(held.token)"])
            feed(.leads(token: held.token.description))
            feed(.housekeeping)
        } catch {
            counters.add(.clusterErrors)
            logger.debug("cannot request the lease", metadata: ["reason": "\(error)"])
        }
    }

    /// Reading a large fleet may take longer than a lease. Returns false when the cluster did not answer.
    private func loadFleet(renewing held: HeldLease) async -> Bool {
        await withDiscardingTaskGroup { group in
            group.addTask {
                while (try? await Task.sleep(for: .milliseconds(self.renewalMs))) != nil {
                    _ = try? await self.holder.renew(held)
                }
            }
            defer { group.cancelAll() }
            return await rescan(isFirst: true)
        }
    }

    /// A renewal that came late found the lock still ours, while the state had stopped to decide when the lease ran out.
    private func leadOn(_ held: HeldLease) {
        guard state.withLock({ $0?.isLeading == false }), isLeading else { return }
        logger.notice("leading again after a late renewal", metadata: ["token": "\(held.token)"])
        feed(.leads(token: held.token.description))
    }

    func stopLeading(_ reason: String) {
        lease.withLock { $0 = nil }
        feed(.leads(token: nil))
        logger.notice("standing by", metadata: ["lease": "\(reason)"])
    }

    /// The token to write into documents; nil when the lease has run out since the decision.
    var token: String? {
        lease.withLock { $0.flatMap { holder.isValid($0) ? $0.token.description : nil } }
    }
}
