import ApplicationKit
package import EnergyGuardRules
import Logging
import ServiceLifecycle
import StormoClient
import Synchronization
import Wire

/// Settings of a detector.
package struct DetectorConfiguration: Sendable {
    /// The consumer group; its members share the partitions.
    package var group = "energyguard-detector"

    /// Says what it would raise, and writes nothing: it reads beside the group, from the newest reading on.
    package var isDryRun = false

    /// Limits that are put in force before anything is judged, unless somebody has set some.
    package var initialThresholds: Thresholds?

    package init() {}
}

/// The agent that raises alerts, learns baselines and stores register samples. It runs a ``PartitionDetector`` for each partition
/// that its consumer group assigns to it.
package final class Detector: Service, Sendable {
    /// Totals since the start.
    package struct Counters: Equatable, Sendable {
        /// Readings evaluated.
        package var evaluated = 0
        /// Readings not newer than their floor's last.
        package var ignored = 0
        /// Records that are not readings. The ingestor sends them to the dead-letter topic.
        package var unreadable = 0
        /// Changes of alerts stored and published.
        package var alerts = 0
        /// Alerts stored and not published, since a silence covers them.
        package var silenced = 0
        /// Times that a partition was started again because another writer had changed one of its floors.
        package var overtaken = 0
        /// Readings that baselines have learned.
        package var learned = 0
        /// Readings read again from a checkpoint.
        package var replayed = 0
        /// Implausible register values, and those that end a run of wrong ones.
        package var doubtfulRegisters = 0
        /// Readings published again under their floor's key.
        package var forwarded = 0

        static func += (sum: inout Self, other: Self) {
            sum = Counters(
                evaluated: sum.evaluated + other.evaluated, ignored: sum.ignored + other.ignored,
                unreadable: sum.unreadable + other.unreadable, alerts: sum.alerts + other.alerts,
                silenced: sum.silenced + other.silenced, overtaken: sum.overtaken + other.overtaken,
                learned: sum.learned + other.learned, replayed: sum.replayed + other.replayed,
                doubtfulRegisters: sum.doubtfulRegisters + other.doubtfulRegisters,
                forwarded: sum.forwarded + other.forwarded)
        }
    }

    private struct State {
        var partitions: [UInt32: PartitionShell] = [:]
        /// Partitions that have not been given their silent floors yet.
        var unlisted: Set<UInt32> = []
        var watched: WatchedTime?
    }

    private let store: EnergyStore
    private let client: StormoClient
    private let effects: DetectorEffects
    private let configuration: DetectorConfiguration
    private let logger: Logger
    private let state = Mutex(State())

    /// Creates a detector, which does nothing before ``run()``.
    init(store: EnergyStore, client: StormoClient, configuration: DetectorConfiguration, logger: Logger) {
        (self.store, self.client) = (store, client)
        self.configuration = configuration
        self.logger = logger
        effects = DetectorEffects(store: store, client: client, configuration: configuration, logger: logger)
    }

    /// The totals so far.
    package var counters: Counters { effects.counters }

    /// Runs until it is shut down gracefully or cancelled.
    package func run() async throws {
        defer { logger.logEnd(of: "detector", counters: counters) }
        try await untilEnded { try await self.configuration.isDryRun ? self.rehearse() : self.detect() }
    }

    private func detect() async throws {
        let settings = store.settings
        try await untilReachable(pausesMs: settings.pausesMs, logger) { () throws(ClientError) in
            try await store.makeTopics()
            guard let thresholds = configuration.initialThresholds else { return }
            let answer = try await store.setThresholds(thresholds, if: .absent)
            if answer.applied { logger.notice("the initial thresholds are in force") }
        }
        let consumer = GroupConsumer(
            client: client, topic: EnergyTopics.readings, group: configuration.group,
            commitMs: settings.commitMs, isStaticMember: true, logger: logger)
        let chores: [(Logger.Message, UInt64, @Sendable () async throws(ClientError) -> Void)] = [
            ("could not record that meters are watched", settings.silenceCheckMs, extendWatch),
            ("could not list the meters", settings.silenceCheckMs, listMeters),
            ("could not remove the oldest alerts", settings.trimCheckMs, effects.trimAlerts),
        ]
        try await withThrowingTaskGroup { group in
            group.addTask { try await consumer.run(perPartition: self.job) }
            for (failure, pauseMs, chore) in chores {
                group.addTask {
                    try await every(ms: pauseMs) { try await attempt(orLog: failure, self.logger, chore) }
                }
            }
            try await group.next()
            group.cancelAll()
        }
    }

    @Sendable private func job(partition: UInt32, start: Offset?) -> PartitionJob {
        let shell = PartitionShell(partition: partition, effects: effects)
        return PartitionJob(handle: shell.evaluate) { [self] in
            state.withLock {
                $0.partitions[partition] = shell
                $0.unlisted.insert(partition)
            }
            defer { state.withLock { $0.partitions[partition] = nil } }
            await shell.run(start: start ?? 0) { self.state.withLock { $0.watched } }
        }
    }

    /// Follows the topic beside the group. ``DetectorEffects`` drops the writes.
    private func rehearse() async throws {
        let tail = TopicTail(client: client, topic: EnergyTopics.readings, logger: logger)
        let detectors = Mutex<[UInt32: PartitionDetector]>([:])
        try await tail.run(start: .latest) { [effects, store] records, next in
            var detector =
                detectors.withLock { $0.removeValue(forKey: next.partition) }
                ?? PartitionDetector(
                    partition: next.partition, start: 0, checkpoint: nil, settings: store.settings,
                    nowMs: EnergyTime.nowMs())
            var outputs = detector.handle(.records(records), nowMs: EnergyTime.nowMs())
            while let output = outputs.popLast() {
                guard let input = try await effects.perform(output, partition: next.partition) else { continue }
                outputs += detector.handle(input, nowMs: EnergyTime.nowMs())
            }
            effects.count(detector.takeCounters())
            detectors.withLock { $0[next.partition] = detector }
        }
    }

    @Sendable private func extendWatch() async throws(ClientError) {
        let watched = try await store.extendWatch(state.withLock { $0.watched })
        state.withLock { $0.watched = watched }
    }

    /// Gives newly assigned partitions the floors that no reading has loaded. It waits for replays, which load most floors anyway.
    @Sendable private func listMeters() async throws(ClientError) {
        let (partitions, unlisted) = state.withLock { ($0.partitions, $0.unlisted) }
        guard !unlisted.isEmpty, partitions.values.allSatisfy(\.isCaughtUp) else { return }
        let known = Set(partitions.values.flatMap(\.watchedFloors))
        let stored = try await store.storedFloors(store.listedFloors().filter { !known.contains($0) })
        let byPartition = Dictionary(grouping: stored) { $0.document?.partition }
        state.withLock { state in
            // A partition that was assigned again meanwhile waits for the next list.
            for partition in unlisted where state.partitions[partition] === partitions[partition] {
                partitions[partition]?.send(.listed(byPartition[partition] ?? []))
                state.unlisted.remove(partition)
            }
        }
    }
}
