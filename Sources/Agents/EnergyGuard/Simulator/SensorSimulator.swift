import ApplicationKit
import EnergyGuardRules
package import Logging
import ServiceLifecycle
import StormoClient
import Synchronization
import Wire

/// Settings of a sensor simulator. Interval, anomaly rate and the rest of the building are in the store's settings.
package struct SensorSimulatorConfiguration: Sendable {
    /// The floors that report. A replay of a file of readings takes all floors in the file when this is empty.
    package var floors = [1, 2, 3]

    /// Where the readings come from.
    package var source: SensorSource = .synthetic

    /// Whether synthetic meters go on when a file has ended.
    package var goesOnLive = false

    /// The floors that it would write to.
    fileprivate var reportingFloors: [Int] { floors.isEmpty ? source.floors : floors }

    /// A file that is replayed at its own times is the user's real history, which a meter may continue.
    fileprivate var isMadeUp: Bool {
        if case .replay(_, _, .original) = source { goesOnLive } else { true }
    }

    package init() {}
}

/// Publishes the readings of a building's meters.
///
/// Registers go on where the floors' `latest` stands, so that a restarted simulator's kWh only grow. While the cluster
/// is out of reach synthetic meters go on measuring into a bounded buffer, a replay waits.
package final class SensorSimulator: Service, Sendable {
    /// What it has done since its start.
    package struct Counters: Equatable, Sendable {
        /// Readings published.
        package var published = 0
        /// Readings dropped because the buffer was full.
        package var dropped = 0
        /// Times a batch had to be published again.
        package var retries = 0
    }

    private struct State {
        var buffer: OutgoingBuffer
        var hasEnded = false
        var counters = Counters()
    }

    /// Longest sleep, ms: a clock that was set is noticed within it.
    private static let longestSleepMs: Int64 = 1_000
    /// Time between two readings of a floor after a file or the sample building's past, ms, and the share of them with an anomaly.
    static let liveIntervalMs: Int64 = 5_000
    private static let liveAnomalyRate = 0.01
    /// How much of the sample building's past the detector sees, ms: pattern alerts need two weeks.
    private static let publishedPastMs = 15 * CivilTime.dayMs
    /// How often a replay that waits for room in the buffer looks again, ms.
    private static let handOverMs: Int64 = 5

    private let store: EnergyStore
    private let configuration: SensorSimulatorConfiguration
    private let logger: Logger
    private let state: Mutex<State>
    private let taken: TakenFloors
    /// Wakes the publishing loop when there are readings, or none will come.
    private let news = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    /// A simulator; nothing happens before ``run()``.
    package init(store: EnergyStore, configuration: SensorSimulatorConfiguration, logger: Logger) {
        self.store = store
        self.configuration = configuration
        self.logger = logger
        taken = TakenFloors(
            among: configuration.isMadeUp ? configuration.reportingFloors : [], store: store, logger: logger)
        state = Mutex(State(buffer: OutgoingBuffer(most: store.settings.bufferMax)))
    }

    /// What it has done.
    package var counters: Counters {
        state.withLock { state in
            var counters = state.counters
            counters.dropped = state.buffer.dropped
            return counters
        }
    }

    /// Publishes until it is shut down gracefully or cancelled, or until the end of the file. Throws
    /// ``MeterReplayError`` when the replay cannot begin.
    package func run() async throws {
        defer { logger.logEnd(of: "sensor simulator", counters: counters) }
        try await untilEnded { try await self.simulate() }
    }

    private func simulate() async throws {
        try await untilReachable(pausesMs: store.settings.pausesMs, logger) { () throws(ClientError) in
            try await self.store.makeTopics()
        }
        let watch = Task { try await taken.watch() }
        defer { watch.cancel() }
        let source = try await start()
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.generate(source) }
            group.addTask { try await self.publish() }
            try await group.waitForAll()
        }
    }

    private func start() async throws -> RunningSource {
        let floors = configuration.floors
        let reporting = configuration.reportingFloors
        let latest = try await untilReachable(pausesMs: store.settings.pausesMs, logger) { () throws(ClientError) in
            try await self.store.latest(floors: reporting)
        }
        try await untilReachable(pausesMs: store.settings.pausesMs, logger) {
            try await taken.load(latest: latest.compactMap { $0?.reading })
        }
        var registers: [Int: Double] = [:]
        var newestMs: Int64?
        for case let document? in latest {
            registers[document.reading.piano] = document.reading.kwh
            newestMs = max(newestMs ?? .min, document.reading.timestampMs)
        }
        let nowMs = EnergyTime.nowMs()
        switch configuration.source {
        case .synthetic:
            return .synthetic(
                MeterSimulator(
                    floors: floors, registersKwh: registers, startMs: nowMs, settings: store.settings.rules.simulator,
                    generator: SystemRandomNumberGenerator()))
        case .replay(let series, let speed, let stamps):
            let replay = try MeterReplay(
                series: series, floors: floors, registersKwh: registers, newestMs: newestMs, startMs: nowMs,
                speed: speed, stamps: stamps, settings: store.settings.rules.replay)
            report(series, replay, newestMs: newestMs)
            return .replay(replay)
        case .building:
            var building = SampleBuilding(
                latest: latest.compactMap { $0?.reading }, nowMs: nowMs, settings: store.settings.rules.simulator)
            // All of the past is stored as consumption at once. Only its end is also published, which takes much longer.
            let early = building.quarterlyReadings(untilMs: nowMs - Self.publishedPastMs)
            var ahead = building
            let past = early + ahead.quarterlyReadings(untilMs: nowMs)
            try await untilReachable(pausesMs: store.settings.pausesMs, logger) { () throws(ClientError) in
                try await self.store.storeSampleBuilding(past: past, taken: self.taken.all)
            }
            return .building(building)
        }
    }

    private func report(_ series: MeterSeries, _ replay: MeterReplay, newestMs: Int64?) {
        logger.info(
            "replaying a meter file",
            metadata: [
                "format": "\(series.format?.rawValue ?? "inferred")", "rows": "\(series.samples.count)",
                "readings": "\(replay.total)", "bad_lines": "\(series.lines.bad)",
                "missing_lines": "\(series.lines.missing)",
            ])
        for line in series.lines.reported { logger.warning("\(line)") }
        for warning in series.warnings { logger.warning("\(warning)") }
        if let newestMs, newestMs >= replay.firstStampMs {
            logger.warning(
                "there are newer readings than the replay's first: until it has passed them, it only fills history",
                metadata: [
                    "first": "\(EnergyTime.text(replay.firstStampMs))", "newest": "\(EnergyTime.text(newestMs))",
                ])
        }
    }

    private func generate(_ start: RunningSource) async throws {
        var source = start
        var registers: [Int: Double] = [:]
        let roomNeeded = store.settings.rules.replay.maxBatch
        while let dueMs = source.nextDueMs {
            let sleepMs: Int64
            let nowMs = EnergyTime.nowMs()
            if dueMs > nowMs {
                sleepMs = min(Self.longestSleepMs, dueMs - nowMs)
            } else if source.waitsForRoom, state.withLock({ $0.buffer.room }) < roomNeeded {
                sleepMs = Self.handOverMs
            } else {
                let readings = source.handle(nowMs: nowMs)
                state.withLock { $0.buffer.append(readings) }
                news.continuation.yield()
                for reading in readings { registers[reading.piano] = reading.kwh }
                continue
            }
            try await Task.sleep(for: .milliseconds(sleepMs))
        }
        if configuration.goesOnLive, case .replay = source {
            logger.info("the meter file has ended; synthetic meters go on")
            var simulator = store.settings.rules.simulator
            // Often enough to look alive, and calm enough to be believed.
            simulator.intervalMs = Self.liveIntervalMs
            simulator.anomalyRate = min(simulator.anomalyRate, Self.liveAnomalyRate)
            let live = MeterSimulator(
                floors: registers.keys.sorted(), registersKwh: registers, startMs: EnergyTime.nowMs(),
                settings: simulator, generator: SystemRandomNumberGenerator())
            return try await generate(.synthetic(live))
        }
        state.withLock { $0.hasEnded = true }
        news.continuation.yield()
    }

    private func publish() async throws {
        for await _ in news.stream {
            // A reading published twice does no harm: it has the same time, and everyone drops it.
            while try await untilReachable(
                pausesMs: store.settings.pausesMs, logger, onFailure: { state.withLock { $0.counters.retries += 1 } },
                publishBatch)
            {}
            if state.withLock({ $0.hasEnded && $0.buffer.first(1).isEmpty }) { return }
        }
        throw CancellationError()
    }

    /// Publishes the oldest readings of the buffer. Returns false when it is empty.
    private func publishBatch() async throws -> Bool {
        let (batch, droppedBefore) = state.withLock {
            ($0.buffer.first(store.settings.publishBatchMax), $0.buffer.dropped)
        }
        guard !batch.isEmpty else { return false }
        let others = taken.all
        let own = batch.filter { !others.contains($0.piano) }
        // What live readings follow is the past, and not something to watch.
        if !own.isEmpty {
            try await store.publish(own, isReplay: !configuration.goesOnLive, isSimulated: configuration.isMadeUp)
        }
        state.withLock { state in
            state.buffer.remove(batch, droppedBefore: droppedBefore)
            state.counters.published += own.count
        }
        return true
    }
}
