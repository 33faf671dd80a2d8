import ApplicationKit
import DroneDispatchRules
import Gateway
import Logging
import StormoClient
import Synchronization
import Telemetry
import Wire
import WireTransport

/// Follows the fleet's deliveries for `/fleet/stats`: reads the open ones and the last hour's events, then the new events.
final class FleetStatistics: Sendable {
    /// Drones by status and class.
    struct Drones: Sendable {
        /// All of them.
        var total = 0
        /// By status, in the order of the statuses.
        var byStatus: [(status: DroneStatus, count: Int)] = []
        /// By class, in the order of the classes.
        var byType: [(type: DroneClass, count: Int)] = []
        /// Their open alerts, newest first.
        var alerts: [AlertDocument] = []
    }

    /// Deliveries that are remembered at most: an hour of the busiest fleet that is foreseen.
    private static let deliveriesMax = 200_000
    /// Open deliveries of which nothing was heard for this time, in ms, are read again, some at a time: somebody may have deleted them,
    /// which is no event.
    private static let quietMs: Int64 = 30_000
    private static let quietPauseMs: UInt64 = 10_000
    private static let quietAtOnceMax = 100
    /// Pauses after a failure, in ms.
    private static let pauseMs: ClosedRange<UInt64> = 500...10_000
    private static let firstReadingWaitMs: UInt64 = 2_000
    private static let firstReadingPollMs: UInt64 = 50

    private struct State {
        var levels: ServiceLevels?
        var drones: (value: Drones, atMs: Int64)?
    }

    private let fleet: FleetStore<StormoClient>
    private let client: StormoClient
    private let maxAgeMs: UInt64
    private let logger: Logger
    private let state = Mutex(State())

    init(fleet: FleetStore<StormoClient>, client: StormoClient, maxAgeMs: UInt64, logger: Logger) {
        self.fleet = fleet
        self.client = client
        self.maxAgeMs = maxAgeMs
        self.logger = logger
    }

    /// Waits a moment unless the deliveries have been read. A balancer uses a gateway as soon as it is ready, which can be earlier.
    func waitForFirstReading() async {
        let endMs = SystemClock.monotonicMs + Self.firstReadingWaitMs
        while state.withLock({ $0.levels == nil }), SystemClock.monotonicMs < endMs, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(Self.firstReadingPollMs))
        }
    }

    /// The deliveries' statistics; nil before they have been read.
    func deliveries() -> ServiceLevels.Summary? {
        state.withLock { $0.levels?.summary(nowMs: Int64(ApplicationClock.nowMs)) }
    }

    /// The last hour by minutes, and what somebody should look at; nil before the deliveries have been read.
    func details() -> (minutes: [ServiceLevels.Minute], alerts: [ServiceLevels.Alert])? {
        state.withLock { state in
            state.levels.map { ($0.lastHour, $0.alerts(nowMs: Int64(ApplicationClock.nowMs))) }
        }
    }

    /// Appends the deliveries by status; nothing before they have been read.
    func write(to text: inout PrometheusText) {
        guard let deliveries = deliveries() else { return }
        let name = "stormo_fleet_deliveries"
        text.begin(name, .gauge, "Deliveries by status: open ones, and those closed in the last 5 minutes.")
        for (status, count) in deliveries.byStatus { text.sample(name, [("status", status.rawValue)], count) }
    }

    /// The drones' statistics, at most a moment old.
    func drones() async throws(FleetStoreError) -> Drones {
        let readMs = Int64(SystemClock.monotonicMs)
        if let known = state.withLock({ $0.drones }), readMs - known.atMs < Int64(maxAgeMs) { return known.value }
        var byStatus: [DroneStatus: Int] = [:]
        var byType: [DroneClass: Int] = [:]
        let all = try await fleet.drones()
        var drones = Drones(total: all.count, alerts: fleet.openAlerts(of: all))
        for drone in all {
            byStatus[drone.value.status, default: 0] += 1
            byType[drone.value.type, default: 0] += 1
        }
        drones.byStatus = DroneStatus.allCases.map { ($0, byStatus[$0] ?? 0) }
        drones.byType = DroneClass.allCases.map { ($0, byType[$0] ?? 0) }
        state.withLock { $0.drones = (drones, Int64(SystemClock.monotonicMs)) }
        return drones
    }

    /// Follows the deliveries until the task is cancelled.
    func run() async {
        try? await every(ms: Self.pauseMs.lowerBound) {
            try await untilReachable(pausesMs: Self.pauseMs, logger, level: .debug) {
                let requests = try await TopicEnds.of(FleetNames.deliveryRequests, by: client)
                let changes = try await TopicEnds.of(FleetNames.deliveryStatus, by: client)
                // What happened between the ends and the reading comes twice, which changes nothing.
                let levels = try await fleet.serviceLevels(
                    spanMs: ServiceLevels.minutesMs, deliveriesMax: Self.deliveriesMax)
                state.withLock { $0.levels = levels }
                await follow(requests, changes)
            }
        }
    }

    private func follow(_ requests: TopicEnds, _ changes: TopicEnds) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { [self] in await tail(FleetNames.deliveryRequests, requests) }
            group.addTask { [self] in await tail(FleetNames.deliveryStatus, changes) }
            group.addTask { [self] in await readQuiet() }
            await group.next()
            group.cancelAll()
        }
    }

    private func readQuiet() async {
        await every(ms: Self.quietPauseMs) {
            let quietSinceMs = Int64(ApplicationClock.nowMs) - Self.quietMs
            let quiet = state.withLock { $0.levels?.quiet(sinceMs: quietSinceMs, most: Self.quietAtOnceMax) } ?? []
            for id in quiet {
                let found: Delivery?
                do throws(FleetStoreError) { found = try await fleet.delivery(id)?.value } catch {
                    guard case .damaged = error else { break }
                    found = nil
                }
                state.withLock { $0.levels?.refresh(id, found, nowMs: Int64(ApplicationClock.nowMs)) }
            }
        }
    }

    private func tail(_ topic: String, _ ends: TopicEnds) async {
        do {
            try await TopicTail(client: client, topic: topic, logger: logger).run(
                from: ends.positions, start: .earliest
            ) {
                [self] records, _ in
                let now = Int64(ApplicationClock.nowMs)
                for record in records {
                    guard case .delivery(let delivery, _)? = try? FleetEvent(record.record, topic: topic) else {
                        continue
                    }
                    state.withLock { $0.levels?.handle(delivery, nowMs: now) }
                }
            }
        } catch {
            if !Task.isCancelled {
                logger.warning("a topic cannot be followed", metadata: ["topic": "\(topic)", "error": "\(error)"])
                try? await Task.sleep(for: .milliseconds(Self.pauseMs.upperBound))
            }
        }
    }
}
