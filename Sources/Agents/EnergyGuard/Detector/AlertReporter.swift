import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Synchronization
import Wire

/// Reports a detector's alerts, also while it evaluates further readings. Of each floor one report is under way at a time, so that its
/// changes come in order, and its state with the alerts stays stored until they are out.
final class AlertReporter: Sendable {
    /// What it has reported since its start.
    struct Counters: Sendable {
        /// Changes of alerts stored and published.
        var published = 0
        /// Alerts stored and not published, since a silence covers them.
        var silenced = 0
    }

    private struct Waiter {
        /// Floors of which nothing may be under way; nil for those who need room.
        let floors: [Int]?
        /// Gets whether reports go on.
        let continuation: CheckedContinuation<Bool, Never>
    }

    /// What waits to be reported.
    private struct Report {
        let alerts: [AlertDocument]
        /// The trace of the readings that led to them.
        let trace: TraceContext?
    }

    private struct State {
        /// Floors of which something is under way, with the position of the readings that led to it.
        var floors: [Int: RecordPosition] = [:]
        var waiters: [Waiter] = []
        var hasEnded = false
        var counters = Counters()
        /// Alerts stored since the oldest were removed.
        var storedAlerts = 0
        /// Alerts whose events are out, and whose documents do not say so yet.
        var published: [AlertDocument] = []

        /// Whether nothing is under way of any of `floors`; for nil, whether there is room.
        func isFree(_ wanted: [Int]?, reportedAtOnceMax: Int) -> Bool {
            guard let wanted else { return floors.count < reportedAtOnceMax }
            return !wanted.contains { floors[$0] != nil }
        }

        /// Removes those who need not wait any longer.
        mutating func takeReady(reportedAtOnceMax: Int) -> [Waiter] {
            var ready: [Waiter] = []
            var others: [Waiter] = []
            for waiter in waiters {
                if isFree(waiter.floors, reportedAtOnceMax: reportedAtOnceMax) {
                    ready.append(waiter)
                } else {
                    others.append(waiter)
                }
            }
            waiters = others
            return ready
        }
    }

    private let store: EnergyStore
    private let logger: Logger
    private let state = Mutex(State())
    private let reports = AsyncStream.makeStream(of: Report.self)

    /// A reporter of a detector.
    init(store: EnergyStore, logger: Logger) {
        self.store = store
        self.logger = logger
    }

    /// What it has reported.
    var counters: Counters { state.withLock { $0.counters } }

    /// Reports alerts, and returns when they are out. See ``EnergyStore/report(_:isFirstReport:)``.
    func report(_ alerts: [AlertDocument], isFirstReport: Bool = false) async throws(ClientError) {
        guard !alerts.isEmpty else { return }
        let raised = try await store.report(alerts, isFirstReport: isFirstReport)
        state.withLock { state in
            state.counters.published += raised.published.count
            state.counters.silenced += raised.silenced
            state.storedAlerts += raised.stored
            state.published += raised.published
        }
        for alert in raised.published { log(alert.state == .resolved ? "alert resolved" : "alert", alert) }
    }

    /// Says what would be reported, and writes nothing.
    func rehearse(_ alerts: [AlertDocument]) {
        let events = alerts.filter(\.cause.isEvent)
        state.withLock { state in
            state.counters.published += events.count
            state.counters.silenced += alerts.count { $0.cause == .silenced }
        }
        for alert in events { log("would report an alert", alert) }
    }

    private func log(_ message: Logger.Message, _ alert: AlertDocument) {
        logger.notice(
            message,
            metadata: [
                "id": "\(alert.id)", "value": "\(alert.value)",
                "threshold": "\(alert.threshold.map { "\($0)" } ?? "none")", "severity": "\(alert.severity.rawValue)",
                "at": "\(EnergyTime.text(alert.timestampMs))",
            ])
    }

    // MARK: What is left to do once alerts are out

    /// Marks alerts as published in their documents. If that fails, an alert may be published twice.
    func clearMarks() async throws(ClientError) {
        let published = state.withLock { state in
            defer { state.published = [] }
            return state.published
        }
        try await store.clearMarks(of: published)
    }

    /// Removes the oldest alerts whenever enough have come, until it is cancelled.
    func keepTrimming() async throws {
        while true {
            try await Task.sleep(for: .milliseconds(store.settings.trimCheckMs))
            let stored = state.withLock { state in
                defer { state.storedAlerts = 0 }
                return state.storedAlerts
            }
            try await attempt(orLog: "could not remove the oldest alerts", logger) { () throws(ClientError) in
                try await store.trimNotifications(afterStoring: stored, isInBackground: true)
            }
        }
    }

    // MARK: Reports beside the evaluation

    /// Reports what comes until it is cancelled. What is not out then is reported by the detector that takes over.
    func run() async throws {
        defer {
            let waiters = state.withLock { state in
                state.hasEnded = true
                defer { state.waiters = [] }
                return state.waiters
            }
            for waiter in waiters { waiter.continuation.resume(returning: false) }
        }
        try await withThrowingDiscardingTaskGroup { group in
            for await report in reports.stream {
                group.addTask { try await Tracing.with(report.trace) { try await self.send(report.alerts) } }
            }
        }
    }

    /// Queues alerts for a first report. They must be stored with their floors' states, and come from readings at or after `position`.
    /// Waits while the queue is full. Throws ``ClientError/closed`` after ``run()`` has ended.
    func report(_ alerts: [AlertDocument], from position: RecordPosition) async throws(ClientError) {
        guard !alerts.isEmpty else { return }
        try await wait(for: nil)
        state.withLock { state in for alert in alerts { state.floors[alert.piano] = position } }
        reports.continuation.yield(Report(alerts: alerts, trace: Tracing.context))
    }

    /// Whether something is under way of a floor.
    func isReporting(floor: Int) -> Bool { state.withLock { $0.floors[floor] != nil } }

    /// Waits until nothing is under way of any of `floors`. Throws ``ClientError/closed`` when that will not be.
    func finish(_ floors: [Int]) async throws(ClientError) { try await wait(for: floors) }

    /// The first reading of a partition with alerts that may not be out yet; nil when all are.
    func firstOffset(partition: UInt32) -> UInt64? {
        state.withLock { $0.floors.values.filter { $0.partition == partition }.map(\.offset).min() }
    }

    private func send(_ alerts: [AlertDocument]) async throws {
        do throws(ClientError) {
            try await report(alerts, isFirstReport: true)
        } catch {
            if case .closed = error { throw error }
            logger.debug("could not report alerts; trying again", metadata: ["error": "\(error)"])
            // Some may be out.
            try await untilReachable(pausesMs: store.settings.pausesMs, logger) { () throws(ClientError) in
                try await self.report(alerts)
            }
        }
        let ready = state.withLock { state in
            for alert in alerts { state.floors[alert.piano] = nil }
            return state.takeReady(reportedAtOnceMax: store.settings.reportedAtOnceMax)
        }
        for waiter in ready { waiter.continuation.resume(returning: true) }
    }

    private func wait(for floors: [Int]?) async throws(ClientError) {
        let goesOn = await withCheckedContinuation { continuation in
            let isNow: Bool? = state.withLock { state in
                if state.isFree(floors, reportedAtOnceMax: store.settings.reportedAtOnceMax) { return true }
                if state.hasEnded { return false }
                state.waiters.append(Waiter(floors: floors, continuation: continuation))
                return nil
            }
            if let isNow { continuation.resume(returning: isNow) }
        }
        guard goesOn else { throw .closed }
    }
}
