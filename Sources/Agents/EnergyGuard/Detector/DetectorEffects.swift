import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Synchronization
import Wire

/// Carries out the outputs of ``PartitionDetector`` on the cluster. A dry run performs the reads and drops the writes.
final class DetectorEffects: Sendable {
    /// Another writer has changed a floor: a detector that took the partition over, or the floor's removal.
    struct Overtaken: Error {}

    private struct State {
        var counters = Detector.Counters()
        /// Alerts stored since the oldest were removed.
        var storedAlerts = 0
    }

    let store: EnergyStore
    private let client: StormoClient
    private let rules: RulesInForce
    private let isDryRun: Bool
    private let logger: Logger
    private let state = Mutex(State())

    init(store: EnergyStore, client: StormoClient, configuration: DetectorConfiguration, logger: Logger) {
        (self.store, self.client) = (store, client)
        self.logger = logger
        rules = RulesInForce(store: store, initialThresholds: configuration.initialThresholds, logger: logger)
        isDryRun = configuration.isDryRun
    }

    var counters: Detector.Counters { state.withLock { $0.counters } }

    func count(_ counters: Detector.Counters) { state.withLock { $0.counters += counters } }

    func readCheckpoint(partition: UInt32) async throws -> UInt64? {
        let key = EnergyKeys.detectorCheckpoint(partition: partition)
        return try await untilReachable(pausesMs: store.settings.pausesMs, logger) { () throws(ClientError) in
            try await store.documents.read(DetectorCheckpoint.self, at: key)?.offset
        }
    }

    /// Retries an output until it succeeds, and returns the input that answers it; nil for `commit`. Throws ``Overtaken``.
    func perform(_ output: PartitionDetector.Output, partition: UInt32) async throws -> PartitionDetector.Input? {
        if case .commit = output { return nil }
        let input = try await untilReachable(pausesMs: store.settings.pausesMs, logger) { () throws(ClientError) in
            try await answer(output, partition: partition)
        }
        if let input { return input }
        count(Detector.Counters(overtaken: 1))
        logger.info("another writer has changed a floor; starting again", metadata: ["partition": "\(partition)"])
        throw Overtaken()
    }

    /// Returns nil if a compare-and-set is refused.
    private func answer(
        _ output: PartitionDetector.Output, partition: UInt32
    ) async throws(ClientError) -> PartitionDetector.Input? {
        switch output {
        case .fetch(let offset):
            do throws(ClientError) {
                return .fetched(
                    try await client.fetch(EnergyTopics.readings, partition: partition, offset: offset).records)
            } catch {
                guard case .refused(.offsetOutOfRange, _) = error else { throw error }
                return .fetched([])
            }
        case .forward(let copies):
            if !isDryRun { try await store.cluster.publish(EnergyTopics.readings, copies) }
            return .forwarded
        case .load(let floors):
            let inForce = try await rules.read()
            let stored = try await store.storedFloors(floors)
            let unreported = isDryRun ? [] : stored.compactMap(\.document?.alerts)
            _ = try await pipelined(unreported, inFlightMax: store.settings.inFlightMax) { alerts throws(ClientError) in
                try await self.store.report(alerts)
            }
            return .loaded(inForce, stored)
        case .loadBaselines(let requests):
            return .loadedBaselines(try await store.baselines(requests))
        case .store(let floor, _, let alerts, _) where isDryRun:
            let events = alerts.filter(\.cause.isEvent)
            count(Detector.Counters(alerts: events.count, silenced: alerts.count { $0.cause == .silenced }))
            for alert in events { log("would report an alert", alert) }
            return .stored(floor: floor, version: .zero)
        case .store(let floor, let document, let alerts, let condition):
            guard let (version, raised) = try await store.store(document, floor: floor, alerts: alerts, if: condition)
            else { return nil }
            count(Detector.Counters(alerts: raised.published.count, silenced: raised.silenced))
            state.withLock { $0.storedAlerts += raised.stored }
            for alert in raised.published { log(alert.state == .resolved ? "alert resolved" : "alert", alert) }
            return .stored(floor: floor, version: version)
        case .deliver(let floor, let delivery):
            let baseline = try await deliver(delivery, floor: floor)
            return .delivered(floor: floor, delivery, baseline)
        case .checkpoint(let offset):
            if !isDryRun {
                try await store.documents.overwrite(
                    EnergyKeys.detectorCheckpoint(partition: partition), with: DetectorCheckpoint(offset: offset))
            }
            return .checkpointed
        case .commit:
            preconditionFailure("a commit has no effect on the cluster")
        }
    }

    /// Returns the floor's baseline after a lesson.
    private func deliver(
        _ delivery: FloorBacklog.Delivery, floor: Int
    ) async throws(ClientError) -> LearnedBaseline? {
        switch delivery {
        case .learn(let observations, _, let weekdays) where isDryRun:
            return try await store.baselines([floor: .init(weekdays: weekdays, waiting: observations)])[floor] ?? nil
        case .learn(let observations, let past, let weekdays):
            return try await store.learn(observations, past: past, floor: floor, weekdays: weekdays)
        case .archive(let samples, let generation):
            if !isDryRun { try await store.archive(samples, floor: floor, generation: generation) }
        }
        return nil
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

    // MARK: Chores

    /// Removes the oldest alerts once enough new ones have been stored.
    @Sendable func trimAlerts() async throws(ClientError) {
        let stored = state.withLock { state in
            defer { state.storedAlerts = 0 }
            return state.storedAlerts
        }
        try await store.trimNotifications(afterStoring: stored, isInBackground: true)
    }
}
