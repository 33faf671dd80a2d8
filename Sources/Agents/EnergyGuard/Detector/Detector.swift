import ApplicationKit
package import EnergyGuardRules
package import Logging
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

/// Evaluates readings, and reports which alerts began, became worse and are over.
///
/// For each batch of a partition: read thresholds and silences (so a change is in force for every reading published after it),
/// evaluate, store the states of floors with news together with the alerts that changed, report those, store the other states, and
/// only then commit the offset. With many floors alerts are reported, and the other states stored, while further readings are evaluated:
/// no alert waits for those of other floors (see ``AlertReporter`` and ``DetectorMemory``). A detector that has lost its partition is
/// refused at the second step and reports nothing; one that dies after it leaves the changes in the states, and the next one reports them.
/// A change that is out is not reported again.
///
/// It also learns each floor's baseline. What a reading says waits in the floor's state until there is enough of it,
/// and is then taken into the baseline by one compare-and-set, after the alerts are out. A baseline takes nothing that
/// is not newer than what it has, so whatever is left of a detector that died between those two writes, the next one
/// makes the same of it: nothing is learned twice, nothing is missed.
///
/// Between the batches it looks at floors that have not reported, and at alerts that wait for a silence to end.
package final class Detector: Service, Sendable {
    /// What it has done since its start.
    package struct Counters: Equatable, Sendable {
        /// Readings evaluated.
        package var evaluated = 0
        /// Readings not newer than their floor's last.
        package var ignored = 0
        /// Records that are no readings (the ingestor sends them to the dead topic).
        package var unreadable = 0
        /// Changes of alerts stored and published.
        package var alerts = 0
        /// Alerts stored and not published, since a silence covers them.
        package var silenced = 0
        /// Batches evaluated again because another detector had the floor.
        package var overtaken = 0
        /// Readings that baselines have learned.
        package var learned = 0
        /// Readings that were learned before their state was stored, because too many waited.
        package var learnedEarly = 0
        /// Readings read again from a checkpoint.
        package var replayed = 0
        /// Implausible register values, and those that end a run of wrong ones.
        package var doubtfulRegisters = 0
    }

    private struct State {
        var memories: [UInt32: DetectorMemory] = [:]
        /// Partitions whose memories are being made from what is stored.
        var loading = 0
        /// What has been written beside the evaluation, and the memory does not know yet.
        var written: [UInt32: Result<DetectorWrites.Done, ClientError>] = [:]
        var watch = MeterWatch()
        var counters = Counters()
    }

    private let store: EnergyStore
    private let rules: RulesInForce
    private let configuration: DetectorConfiguration
    private let logger: Logger
    private let state = Mutex(State())
    private let reporter: AlertReporter
    private let turns = PartitionTurns()
    /// Held while something of a partition is written beside its evaluation.
    private let writing = PartitionTurns()

    /// A detector; nothing happens before ``run()``.
    package init(store: EnergyStore, configuration: DetectorConfiguration = DetectorConfiguration(), logger: Logger) {
        self.store = store
        rules = RulesInForce(store: store, initialThresholds: configuration.initialThresholds, logger: logger)
        self.configuration = configuration
        self.logger = logger
        reporter = AlertReporter(store: store, logger: logger)
    }

    /// What it has done.
    package var counters: Counters {
        var counters = state.withLock { $0.counters }
        let reported = reporter.counters
        (counters.alerts, counters.silenced) = (reported.published, reported.silenced)
        return counters
    }

    /// Detects until it is shut down gracefully or cancelled.
    package func run() async throws {
        defer { logger.logEnd(of: "detector", counters: counters) }
        try await untilEnded { try await self.detect() }
    }

    private func detect() async throws {
        if configuration.isDryRun {
            let tail = TopicTail(client: store.client, topic: EnergyTopics.readings, logger: logger)
            try await tail.run(start: .latest) { records, _ in try await self.judge(records) }
        } else {
            try await untilReachable(pausesMs: store.settings.pausesMs, logger) { () throws(ClientError) in
                try await self.store.makeTopics()
                guard let thresholds = self.configuration.initialThresholds else { return }
                let answer = try await self.store.setThresholds(thresholds, if: .absent)
                if answer.applied { self.logger.notice("the initial thresholds are in force") }
            }
            let consumer = GroupConsumer(
                client: store.client, topic: EnergyTopics.readings, group: configuration.group,
                commitMs: store.settings.commitMs, isStaticMember: true, logger: logger)
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await consumer.run { records in try await self.judge(records) } }
                group.addTask { try await self.lookAtSilentMeters() }
                group.addTask { try await self.writeBesideEvaluation() }
                group.addTask { try await self.reporter.run() }
                group.addTask { try await self.reporter.keepTrimming() }
                try await group.next()
                group.cancelAll()
            }
        }
    }

    /// Evaluates one batch of one partition; it is done when this returns. After an error the partition's memory is
    /// gone, and the next batch begins from what is stored.
    func judge(_ records: [PositionedRecord]) async throws(ClientError) {
        guard let first = records.first else { return }
        let partition = first.position.partition
        await turns.take(partition)
        defer { turns.give(partition) }
        var memory = try await memory(of: partition, before: first.position.offset)
        try await evaluate(records, &memory)
        state.withLock { $0.memories[partition] = memory }
    }

    /// Evaluates records in parts that have few of each floor: all alerts of a part are stored with the state of their floor, and a value
    /// has its limit. Somebody may bring in a month of a floor that was over its limit each day.
    private func evaluate(_ records: [PositionedRecord], _ memory: inout DetectorMemory) async throws(ClientError) {
        let ofOneFloorMax = store.settings.evaluatedAtOnceMax
        guard records.count > ofOneFloorMax else { return try await evaluate(part: records, &memory) }
        var counts: [[UInt8]: Int] = [:]
        var start = records.startIndex
        for (index, record) in records.enumerated() {
            let floor = record.record.key ?? []
            counts[floor, default: 0] += 1
            guard counts[floor] == ofOneFloorMax else { continue }
            try await evaluate(part: Array(records[start...index]), &memory)
            counts.removeAll(keepingCapacity: true)
            start = index + 1
        }
        if start < records.endIndex { try await evaluate(part: Array(records[start...]), &memory) }
    }

    private func evaluate(
        part records: [PositionedRecord], _ memory: inout DetectorMemory
    ) async throws(ClientError) {
        guard let first = records.first?.position, let last = records.last?.position else { return }
        let end = RecordPosition(partition: last.partition, offset: last.offset + 1)
        memory.end = first.offset
        let nowMs = EnergyTime.nowMs()
        let readable = readable(records, nowMs: nowMs)
        let floors = Array(Set(readable.map(\.received.reading.piano)))
        let left = try await load(floors, into: &memory, end)
        let readings = readable.filter { !memory.hasLoaded($0.received, at: $0.position) }.map(\.received)
        // Before the states that have them are stored again.
        if !configuration.isDryRun { try await reporter.report(left) }
        let before = memory.engine.counters
        let found = try await judge(readings, from: first.offset, nowMs: nowMs, &memory, end)
        if configuration.isDryRun {
            reporter.rehearse(found.allAlerts)
            for floor in found.floors { memory.learned(floor: floor) }
            memory.end = end.offset
        } else {
            try await reporter.report(found.alerts(ofLateReadings: true))
            let alerts = found.alerts(ofLateReadings: false)
            if memory.storesAtOnce || memory.checkpoint == nil {
                try await reporter.report(alerts, isFirstReport: true)
            } else {
                // The next readings need not wait: who takes over begins where the checkpoint says.
                try await reporter.report(alerts, from: first)
            }
            try await storePast(of: found, &memory, end)
            memory.end = end.offset
            if memory.storesAtOnce { try await keep(memory.floorsToStore(nowMs: nowMs), [:], of: &memory, end) }
            // The first one must be there before the group commits what no state has; the others have time.
            if memory.checkpoint == nil { try await storeCheckpoint(of: &memory, end) }
        }
        let after = memory.engine.counters
        state.withLock { state in
            state.counters.evaluated += after.evaluated - before.evaluated
            state.counters.ignored += after.late + after.duplicates - before.late - before.duplicates
            state.counters.doubtfulRegisters += after.doubtfulRegisters - before.doubtfulRegisters
            state.counters.unreadable += records.count - readable.count
            watch(floors, of: memory, end.partition, &state)
        }
        if configuration.isDryRun { return }
        if memory.storesAtOnce {
            _ = try await learn(memory.floorsToLearn(of: found.floors), of: &memory, end)
        } else {
            memory.noteReady(found.floors)
        }
    }

    /// Judges readings, the first of which is at `offset`, and stores the states of floors whose alerts have changed.
    ///
    /// Rules hardly ever change: those of before are taken while it is looked whether they still hold. Where they do not, the readings
    /// are judged again before anybody hears of anything.
    private func judge(
        _ readings: [DetectorMemory.Received], from offset: UInt64, nowMs: Int64, _ memory: inout DetectorMemory,
        _ end: RecordPosition
    ) async throws(ClientError) -> DetectorMemory.Findings {
        async let reading = rules.read()
        let known: RulesInForce.Found
        if let last = rules.known { known = last } else { known = try await reading.get() }
        let baselines = try await store.baselines(weekdays: memory.missingWeekdays(for: readings))
        let earlier = memory.snapshot(of: Set(readings.map(\.reading.piano)))
        var found = memory.judge(readings, by: known.rules, baselines: baselines, nowMs: nowMs)
        if !configuration.isDryRun {
            memory.noteUnsaved(found.floors, from: offset)
            let early = try await learn(memory.floorsOverfull(of: found.floors), of: &memory, end)
            state.withLock { $0.counters.learnedEarly += early }
            try await keep(found.floorsWithAlerts, found.alerts, of: &memory, end)
        }
        let present = try await reading.get()
        if present.isSame(as: known) { return found }
        memory.rollBack(to: earlier)
        let stored = found.floorsWithAlerts
        found = memory.judge(readings, by: present.rules, baselines: baselines, nowMs: nowMs)
        if !configuration.isDryRun {
            try await keep(Set(stored + found.floorsWithAlerts).sorted(), found.alerts, of: &memory, end)
        }
        return found
    }

    // MARK: What is remembered of a partition

    /// The memory of a partition, which then has everything before an offset; nil for everything there is. One that is not there
    /// is made from the stored states and the readings that they lack.
    private func memory(of partition: UInt32, before end: UInt64?) async throws(ClientError) -> DetectorMemory {
        if let known = state.withLock({ $0.memories.removeValue(forKey: partition) }) { return known }
        // What is still being written of the memory before this one is found in the cluster.
        await writing.take(partition)
        writing.give(partition)
        state.withLock { $0.written[partition] = nil }
        var memory = DetectorMemory(settings: store.settings)
        guard !configuration.isDryRun else { return memory }
        let key = EnergyKeys.detectorCheckpoint(partition: partition)
        guard let checkpoint = store.decode(DetectorCheckpoint.self, try await store.client.get(key)?.value, key) else {
            return memory
        }
        memory.checkpoint = (checkpoint.offset, EnergyTime.nowMs())
        state.withLock { $0.loading += 1 }
        defer { state.withLock { $0.loading -= 1 } }
        var next = checkpoint.offset
        while next < end ?? .max {
            let fetched: FetchedRecords
            do throws(ClientError) {
                fetched = try await store.client.fetch(EnergyTopics.readings, partition: partition, offset: next)
            } catch {
                // The topic was made again, or keeps too little: what is left of it comes by itself.
                if case .refused(.offsetOutOfRange, _) = error { break }
                throw error
            }
            let lacking = fetched.records.filter { $0.position.offset < end ?? .max }
            guard !lacking.isEmpty else { break }
            try await evaluate(lacking, &memory)
            next = fetched.nextOffset
        }
        if next > checkpoint.offset {
            state.withLock { $0.counters.replayed += Int(clamping: next - checkpoint.offset) }
            logger.info(
                "evaluated readings again that stored states lacked",
                metadata: ["partition": "\(partition)", "readings": "\(next - checkpoint.offset)"])
        }
        return memory
    }

    /// Stores from where to read again, when states were not stored with their readings.
    private func storeCheckpoint(of memory: inout DetectorMemory, _ end: RecordPosition) async throws(ClientError) {
        let nowMs = EnergyTime.nowMs()
        guard let offset = memory.checkpointToStore(end: end.offset, nowMs: nowMs) else { return }
        var writes = DetectorWrites(end: end, inFlightMax: 1)
        writes.checkpoint = offset
        _ = try await writes.run(on: store).get()
        memory.checkpoint = (offset, nowMs)
    }

    /// Notes when floors must be looked at again without a reading.
    private func watch(_ floors: [Int], of memory: DetectorMemory, _ partition: UInt32, _ state: inout State) {
        for floor in floors {
            state.watch.note(
                memory.engine.state(floor: floor), floor: floor, partition: partition,
                settings: store.settings.rules)
        }
    }

    // MARK: Meters that do not report

    private func lookAtSilentMeters() async throws {
        var isListed = false
        var watched: WatchedTime?
        while true {
            try await Task.sleep(for: .milliseconds(store.settings.silenceCheckMs))
            try await attempt(orLog: "could not look at silent meters", logger) { () throws(ClientError) in
                // Those that were silent before this process began have sent it nothing. Most of the others are read for their partitions.
                if !isListed, state.withLock({ $0.loading > 0 }) { return }
                if !isListed { try await listMeters() }
                isListed = true
                let watchedSinceMs = try await store.extendWatch(&watched)
                let due = state.withLock {
                    $0.watch.due(
                        atMs: EnergyTime.nowMs(), watchedSinceMs: watchedSinceMs,
                        returnedMax: store.settings.returnedTogetherMax)
                }
                for (partition, floors) in due {
                    for start in stride(from: 0, to: floors.count, by: store.settings.silentTogetherMax) {
                        let some = Array(floors[start...].prefix(store.settings.silentTogetherMax))
                        try await lookAt(some, of: partition, watchedSinceMs: watchedSinceMs)
                    }
                }
            }
        }
    }

    private func listMeters() async throws(ClientError) {
        let floors = try await store.listedFloors()
        let known = state.withLock { $0.watch }
        let unknown = floors.filter { !known.contains($0) }
        let documents = try await pipelined(unknown, inFlightMax: store.settings.inFlightMax) {
            floor throws(ClientError) in try await self.store.detectorDocument(floor: floor)
        }
        // No reading will have them reported when a detector has died before it did so.
        let silent = documents.compactMap { $0?.alerts }.joined()
            .filter { $0.type == AlertType.noData.rawValue && $0.state == .firing }
        try await reporter.report(silent)
        state.withLock { state in
            for (floor, document) in zip(unknown, documents) where !state.watch.contains(floor) {
                state.watch.note(
                    document?.state, floor: floor, partition: document?.partition ?? 0,
                    settings: store.settings.rules)
            }
        }
    }

    private func lookAt(
        _ floors: [Int], of partition: UInt32, watchedSinceMs: Int64
    ) async throws(ClientError) {
        await turns.take(partition)
        defer { turns.give(partition) }
        var memory = try await memory(of: partition, before: nil)
        let rules = try await rules.read().get().rules
        let end = RecordPosition(partition: partition, offset: memory.end)
        try await reporter.report(try await load(floors, into: &memory, end))
        let nowMs = EnergyTime.nowMs()
        var alerts: [Int: [AlertDocument]] = [:]
        for floor in floors {
            let changes = memory.handleSilence(
                floor: floor, rules: rules, nowMs: nowMs, watchedSinceMs: watchedSinceMs)
            if !changes.isEmpty { alerts[floor] = changes.map { AlertDocument($0) } }
        }
        let changed = alerts.keys.sorted()
        try await keep(changed, alerts, of: &memory, end)
        try await reporter.report(changed.flatMap { alerts[$0] ?? [] }, isFirstReport: true)
        state.withLock { state in
            watch(floors, of: memory, partition, &state)
            state.memories[partition] = memory
        }
    }

    // MARK: Writing beside the evaluation

    private func writeBesideEvaluation() async throws {
        while true {
            try await attempt(orLog: "could not note that alerts are published", logger, reporter.clearMarks)
            let partitions = state.withLock { $0.memories.keys.sorted() }
            if partitions.isEmpty { try await Task.sleep(for: .milliseconds(store.settings.statesEveryMs)) }
            for partition in partitions {
                // One after the other, so that an alert does not find the writes of all of them before it.
                try await Task.sleep(for: .milliseconds(store.settings.statesEveryMs / UInt64(partitions.count)))
                try await attempt(orLog: "could not store states", logger) { () throws(ClientError) in
                    guard let writes = try await beginWriting(of: partition) else { return }
                    defer { writing.give(partition) }
                    let outcome = await writes.run(on: store)
                    state.withLock { $0.written[partition] = outcome }
                }
            }
        }
    }

    /// Collects the writes of a partition that are due, also when no further readings come; nil when there are none. Otherwise the
    /// caller has the turn of `writing`, and gives it back after the writes.
    private func beginWriting(of partition: UInt32) async throws(ClientError) -> DetectorWrites? {
        await turns.take(partition)
        defer { turns.give(partition) }
        guard var memory = state.withLock({ $0.memories.removeValue(forKey: partition) }) else { return nil }
        try takeWritten(&memory, partition)
        let nowMs = EnergyTime.nowMs()
        let end = RecordPosition(partition: partition, offset: memory.end)
        let due = memory.floorsToStore(nowMs: nowMs).filter { !reporter.isReporting(floor: $0) }
        var writes = DetectorWrites(end: end, inFlightMax: store.settings.unhurriedInFlight(due.count))
        writes.states = states(of: due, [:], memory, end)
        memory.beginStoring(writes.states.map(\.floor))
        writes.lessons = lessons(of: memory.beginLearning(most: store.settings.lessonsAtOnceMax), memory)
        let unreported = reporter.firstOffset(partition: partition)
        if let offset = memory.checkpointToStore(end: unreported ?? end.offset, nowMs: nowMs) {
            writes.checkpoint = offset
            memory.checkpoint = (offset, nowMs)
        }
        state.withLock { $0.memories[partition] = memory }
        if writes.isEmpty { return nil }
        await writing.take(partition)
        return writes
    }

    /// Waits until nothing is being written of some floors; nil for all.
    private func settle(
        _ floors: [Int]? = nil, of memory: inout DetectorMemory, _ partition: UInt32
    ) async throws(ClientError) {
        guard memory.isWriting(anyOf: floors) else { return }
        await writing.take(partition)
        writing.give(partition)
        try takeWritten(&memory, partition)
    }

    /// Has a memory know what was written beside the evaluation. When that failed nobody knows what is stored: the memory is of no use
    /// any more.
    private func takeWritten(_ memory: inout DetectorMemory, _ partition: UInt32) throws(ClientError) {
        guard let outcome = state.withLock({ $0.written.removeValue(forKey: partition) }) else { return }
        let done = try outcome.get()
        for answer in done.states {
            // Without a version somebody has written it since.
            guard answer.isStored, let version = answer.version else { throw overtaken(floor: answer.floor) }
            memory.endStoring(floor: answer.floor, version: version)
        }
        _ = try take(done.lessons, &memory)
    }

    // MARK: Reading and writing

    /// The readings in records, with the time at which each was received.
    private func readable(
        _ records: [PositionedRecord], nowMs: Int64
    ) -> [(received: DetectorMemory.Received, position: RecordPosition)] {
        var readings: [(received: DetectorMemory.Received, position: RecordPosition)] = []
        readings.reserveCapacity(records.count)
        for record in records {
            do throws(EnergyInputError) {
                let reading = try IngestPlan.reading(
                    record.record.value, nowMs: nowMs, limits: store.settings.rules.reading)
                let isHistory = record.record.headers.contains { $0.name == EnergyTopics.historyHeader }
                readings.append(((reading, Int64(clamping: record.record.timestampMs), isHistory), record.position))
            } catch {
                logger.debug(
                    "not a reading",
                    metadata: [
                        "partition": "\(record.position.partition)", "offset": "\(record.position.offset)",
                        "error": "\(error)",
                    ])
            }
        }
        return readings
    }

    /// Loads the states of those floors that are not in memory, and gives the alerts that may not have been raised yet.
    private func load(
        _ floors: [Int], into memory: inout DetectorMemory, _ end: RecordPosition
    ) async throws(ClientError) -> [AlertDocument] {
        if memory.isFull(for: floors) {
            try await settle(of: &memory, end.partition)
            try await keep(memory.unsavedFloors, [:], of: &memory, end)
            memory.forgetAll()
        }
        let floors = memory.unknownFloors(in: floors)
        guard !floors.isEmpty else { return [] }
        // Of a memory that was given up, whose alerts are not to be reported twice.
        try await reporter.finish(floors)
        let stored = try await pipelined(floors, inFlightMax: store.settings.inFlightMax) {
            floor throws(ClientError) in try await self.store.client.get(EnergyKeys.detector(floor: floor))
        }
        var left: [AlertDocument] = []
        for (floor, value) in zip(floors, stored) {
            let document = store.decode(DetectorDocument.self, value?.value, EnergyKeys.detector(floor: floor))
            memory.load(floor: floor, document, version: value?.version)
            left += document?.alerts ?? []
        }
        return left
    }

    /// Stores the floors' states with their alerts. When another detector has changed one, this batch is not ours any
    /// more.
    private func keep(
        _ floors: [Int], _ alerts: [Int: [AlertDocument]], of memory: inout DetectorMemory,
        _ end: RecordPosition
    ) async throws(ClientError) {
        try await reporter.finish(floors)
        try await settle(floors, of: &memory, end.partition)
        var writes = DetectorWrites(end: end, inFlightMax: store.settings.inFlightMax)
        writes.states = states(of: floors, alerts, memory, end)
        for answer in try await writes.run(on: store).get().states {
            guard answer.isStored else { throw overtaken(floor: answer.floor) }
            memory.stored(floor: answer.floor, version: answer.version)
        }
    }

    private func states(
        of floors: [Int], _ alerts: [Int: [AlertDocument]], _ memory: DetectorMemory, _ end: RecordPosition
    ) -> [DetectorWrites.State] {
        floors.compactMap { floor in
            guard let state = memory.engine.state(floor: floor) else { return nil }
            let found = alerts[floor].flatMap { $0.isEmpty ? nil : $0 }
            let document = DetectorDocument(
                partition: end.partition, offset: memory.end, state: state, alerts: found,
                waiting: ObservationList(memory.waiting(floor: floor)))
            guard let value = store.bytes(of: document) else { return nil }
            return DetectorWrites.State(floor: floor, value: value, condition: memory.condition(floor: floor))
        }
    }

    /// Has floors' baselines learn what waits, and says how many readings that were. When another detector has changed
    /// one, this batch is not ours any more.
    private func learn(
        _ floors: [Int], of memory: inout DetectorMemory, _ end: RecordPosition
    ) async throws(ClientError) -> Int {
        guard !floors.isEmpty else { return 0 }
        try await settle(floors, of: &memory, end.partition)
        var writes = DetectorWrites(end: end, inFlightMax: store.settings.inFlightMax)
        writes.lessons = lessons(of: floors, memory)
        return try take(try await writes.run(on: store).get().lessons, &memory)
    }

    /// Adds late readings to the consumption, and those from before a floor's first one to its baseline.
    private func storePast(of found: DetectorMemory.Findings, _ memory: inout DetectorMemory, _ end: RecordPosition)
        async throws(ClientError)
    {
        guard !found.pastEnergy.isEmpty || !found.past.isEmpty else { return }
        let floors = Set(found.pastEnergy.keys).union(found.past.keys).sorted()
        try await settle(Array(found.past.keys), of: &memory, end.partition)
        _ = try await pipelined(floors, inFlightMax: store.settings.inFlightMax) { floor throws(ClientError) in
            try await self.store.add(found.pastEnergy[floor] ?? [], areLate: true, floor: floor)
            guard let past = found.past[floor] else { return }
            guard try await self.store.learn(past: past, floor: floor) else { throw self.overtaken(floor: floor) }
        }
        for floor in found.past.keys { memory.forgetPatterns(floor: floor) }
    }

    private func lessons(of floors: [Int], _ memory: DetectorMemory) -> [DetectorWrites.Lesson] {
        floors.compactMap { floor in
            let observations = memory.waiting(floor: floor)
            guard let last = observations.last else { return nil }
            return DetectorWrites.Lesson(
                floor: floor, observations: observations,
                weekdays: memory.weekdaysToLoad(floor: floor, atMs: last.timestampMs))
        }
    }

    /// Has a memory know what baselines have learned, and says how many readings that were.
    private func take(
        _ answers: [DetectorWrites.Learned], _ memory: inout DetectorMemory
    ) throws(ClientError) -> Int {
        var learned = 0
        for answer in answers {
            guard answer.isLearned else { throw overtaken(floor: answer.floor) }
            memory.learned(floor: answer.floor, untilMs: answer.untilMs)
            if let present = answer.present {
                memory.load(floor: answer.floor, learned: present, atMs: answer.untilMs)
            }
            learned += answer.count
        }
        state.withLock { $0.counters.learned += learned }
        return learned
    }

    private func overtaken(floor: Int) -> ClientError {
        state.withLock { $0.counters.overtaken += 1 }
        return .overloaded("another detector has evaluated floor \(floor); evaluating again from its state")
    }
}
