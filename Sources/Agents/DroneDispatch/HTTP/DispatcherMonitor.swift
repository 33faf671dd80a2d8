import ApplicationKit
import Gateway
import Logging
import StormoClient
import Synchronization
import Telemetry
import Wire

/// Polls the dispatchers' lock and the airspace's problem, for the gateway's health, statistics and metrics.
final class DispatcherMonitor<Cluster: ApplicationCluster>: Sendable {
    private static var pollMs: UInt64 { 2_000 }
    /// A standby takes a free lock sooner than this many polls, so a takeover is not reported as a problem.
    private static var missesMax: Int { 3 }

    private struct State {
        var hasDispatcher: Bool?
        var misses = 0
        var problem: ApplicationProblem?
        var airspaceProblem: String?
    }

    private let fleet: FleetStore<Cluster>
    private let state = Mutex(State())

    init(_ fleet: FleetStore<Cluster>) { self.fleet = fleet }

    /// Nil while that is unknown.
    var hasDispatcher: Bool? { state.withLock { $0.hasDispatcher } }
    var airspaceProblem: String? { state.withLock { $0.airspaceProblem } }
    /// The airspace comes first, because no dispatcher starts without one.
    var problem: ApplicationProblem? {
        airspaceProblem.map { ApplicationProblem(kind: "unusable_airspace", text: $0, isDegrading: true) }
            ?? state.withLock { $0.problem }
    }

    /// Without a dispatcher, the fleet's prefixes may hold another program's keys. Only an order's id then proves the owner.
    func isFleetKey(_ key: Key) -> Bool {
        hasDispatcher == true
            || DeliveryID.timeMs(of: String(key.description.trimmingPrefix(FleetNames.deliveryPrefix))) != nil
    }

    func write(to text: inout PrometheusText) {
        guard let hasDispatcher else { return }
        let name = "stormo_fleet_has_dispatcher"
        text.begin(name, .gauge, "1 while a dispatcher leads, otherwise 0.")
        text.sample(name, [], hasDispatcher ? 1 : 0)
    }

    func run() async { await every(ms: Self.pollMs) { await poll() } }

    func poll() async {
        let old = state.withLock { $0 }
        var new = (try? await next(after: old)) ?? State()
        new.airspaceProblem = await fleet.airspaceProblem()
        state.withLock { $0 = new }
        if let problem = new.problem, problem.isDegrading, old.problem == nil {
            fleet.logger.warning("\(problem.text)")
        }
    }

    private func next(after old: State) async throws -> State {
        if try await fleet.hasDispatcher() { return State(hasDispatcher: true) }
        var new = old
        new.misses += 1
        guard new.misses >= Self.missesMax else { return new }
        new.hasDispatcher = false
        // Many gateways serve the fleet's routes in clusters that have never run a dispatcher.
        let hadDispatcher = try await exists(FleetNames.openDeliveries.description)
        var isUsed = hadDispatcher
        for prefix in [FleetNames.dronePrefix, FleetNames.deliveryPrefix] where !isUsed {
            isUsed = try await exists(prefix)
        }
        let text = "the fleet has no dispatcher, so no order is assigned and no flight is cleared"
        new.problem = isUsed ? ApplicationProblem(kind: "no_dispatcher", text: text, isDegrading: hadDispatcher) : nil
        return new
    }

    private func exists(_ prefix: String) async throws -> Bool {
        var pages = KeyPages(fleet.cluster, prefix: prefix, keysOnly: true, isDescending: true)
        return try await pages.next(limit: 1)?.isEmpty == false
    }
}

extension FleetStore {
    /// Whether a dispatcher of any release holds the lease.
    func hasDispatcher() async throws(FleetStoreError) -> Bool {
        try await get(StormoClient.lockKey(FleetNames.dispatcherLock)) != nil
    }
}
