import EnergyGuardRules
import StormoClient
import Wire

/// Decides everything that the detector does for one partition of the readings topic.
///
/// A batch is evaluated by the rules read after it arrived. Each changed floor is then stored together with its alerts, and only
/// afterwards are its observations and samples delivered (see ``DetectorDocument``). Evaluation goes on meanwhile, so no
/// alert waits for another floor. A batch is committed once a new detector would recover its effects: its floors are written, or
/// a stored checkpoint lies before it.
///
/// There is no failure input. The shell retries an output until it succeeds, and discards the whole value when a
/// compare-and-set is refused.
struct PartitionDetector: Sendable {
    enum Input: Sendable {
        /// The consumer group's next batch. No other comes before `commit`.
        case records([PositionedRecord])
        /// Answers `fetch`; empty if the topic no longer has the offset.
        case fetched([PositionedRecord])
        case forwarded
        case loaded(BuildingRules, [StoredFloor])
        case loadedBaselines([Int: LearnedBaseline?])
        case stored(floor: Int, version: Ballot)
        /// Answers `deliver`; a lesson returns the floor's baseline.
        case delivered(floor: Int, FloorBacklog.Delivery, LearnedBaseline?)
        case checkpointed
        /// Floors that have reported in this partition at some time, and may be silent now.
        case listed([StoredFloor])
        /// Time has passed. The value is nil until it is known since when meters have been watched.
        case tick(WatchedTime?)
    }

    enum Output: Sendable {
        case fetch(offset: UInt64)
        /// Publish these copies of readings, whose records lack their floor's key.
        case forward([Record])
        /// Read the rules in force and these floors' documents.
        case load(floors: [Int])
        case loadBaselines([Int: DetectorMemory.BaselineRequest])
        case store(floor: Int, DetectorDocument, [AlertDocument], Condition)
        case deliver(floor: Int, FloorBacklog.Delivery)
        case checkpoint(offset: UInt64)
        case commit
    }

    /// Readings and silent floors that are evaluated by one reading of the rules.
    private struct Batch {
        var readings: ArraySlice<ReceivedReading> = []
        /// Copies for the partitions of other readings. They are published before anything is committed.
        var copies: [Record] = []
        var silentFloors: [Int] = []
        /// The offset after its last record.
        var end: UInt64
        /// Whether the consumer group waits for `commit`.
        var needsCommit = false
    }

    private enum Stage {
        case idle
        case fetching
        case forwarding(Batch)
        /// The batch's floors are loaded when there is room for them in memory.
        case admitting(Batch)
        case loading(Batch)
        /// The next readings are evaluated when there is room in their floors' backlogs.
        case evaluating(Batch, BuildingRules)
        case loadingBaselines(Batch, BuildingRules, readings: Int)
    }

    private let settings: EnergyAgentSettings
    private var stage = Stage.idle
    private var memory: DetectorMemory
    private var schedule = WriteSchedule()
    private var watch = MeterWatch()
    private var pace: TokenBucket
    private var outputs: [Output] = []
    private var counters = Detector.Counters()

    /// The group's position when this detector began. Readings from `end` up to it are fetched again.
    private let start: UInt64
    /// All readings before this offset have been evaluated.
    private var end: UInt64
    private var nextRecords: [PositionedRecord]?
    private var owesCommit = false
    /// The stored checkpoint. It never exceeds the first offset whose effects are not durable.
    private var checkpoint: UInt64?
    private var checkpointInFlight: UInt64?
    private var checkpointedMs: Int64

    private var watched: WatchedTime?
    private var silentFloors: ArraySlice<Int> = []
    private var silenceCheckedMs = Int64.min / 2

    /// Begins at the group's position `start`, or at a stored `checkpoint` before it.
    init(partition: UInt32, start: UInt64, checkpoint: UInt64?, settings: EnergyAgentSettings, nowMs: Int64) {
        self.settings = settings
        self.start = start
        // A later checkpoint belongs to an earlier life of the topic, or to a commit that was lost.
        self.checkpoint = checkpoint.flatMap { $0 <= start ? $0 : nil }
        end = self.checkpoint ?? start
        checkpointedMs = nowMs
        memory = DetectorMemory(partition: partition, settings: settings)
        let perSecond = 1_000 / Double(settings.statePauseMs)
        pace = TokenBucket(perSecond: perSecond, capacity: max(1, perSecond), nowMs: nowMs)
    }

    /// Whether readings that an earlier detector committed are still being evaluated again.
    var isReplaying: Bool { end < start }

    var watchedFloors: some Collection<Int> { watch.floors }

    /// Returns what was counted since the previous call.
    mutating func takeCounters() -> Detector.Counters {
        defer { counters = Detector.Counters() }
        return counters
    }

    mutating func handle(_ input: Input, nowMs: Int64) -> [Output] {
        apply(input, nowMs: nowMs)
        repeat { startWrites() } while advance(nowMs: nowMs)
        if checkpoint == nil, schedule.hasDeferred { storeCheckpoint(nowMs: nowMs) }
        if owesCommit, checkpoint != nil || schedule.isIdle {
            owesCommit = false
            outputs.append(.commit)
        }
        defer { outputs = [] }
        return outputs
    }

    private mutating func apply(_ input: Input, nowMs: Int64) {
        switch (input, stage) {
        case (.records(let records), _):
            nextRecords = records
        case (.fetched(let records), .fetching):
            let lacking = records.filter { $0.position.offset < start }
            counters.replayed += lacking.count
            if lacking.isEmpty { end = start }
            stage = lacking.isEmpty ? .idle : .admitting(batch(of: lacking, nowMs: nowMs))
        case (.forwarded, .forwarding(var batch)):
            counters.forwarded += batch.copies.count
            batch.copies = []
            stage = .admitting(batch)
        case (.loaded(let rules, let floors), .loading(var batch)):
            for stored in floors {
                memory.load(stored)
                noteChange(of: stored.floor, isUnsaved: memory.isUrgent(stored.floor))
            }
            batch.readings.removeAll(where: memory.isSettled)
            stage = .evaluating(batch, rules)
        case (.loadedBaselines(let baselines), .loadingBaselines(let batch, let rules, let count)):
            evaluate(count, of: batch, rules: rules, baselines: baselines, nowMs: nowMs)
        case (.stored(let floor, let version), _):
            let deliveries = memory.finishStore(floor, version: version)
            outputs += deliveries.map { .deliver(floor: floor, $0) }
            if deliveries.isEmpty { schedule.finishWrite(floor) }
        case (.delivered(let floor, let delivery, let baseline), _):
            if case .learn(let observations, _, _) = delivery { counters.learned += observations.count }
            if memory.finishDelivery(delivery, floor: floor, baseline: baseline) { schedule.finishWrite(floor) }
        case (.checkpointed, _):
            checkpoint = checkpointInFlight.take()
        case (.listed(let floors), _):
            for stored in floors { watch.adopt(stored, settings: settings.rules) }
        case (.tick(let watched), _):
            self.watched = watched
            tick(nowMs: nowMs)
        case (.fetched, _), (.forwarded, _), (.loaded, _), (.loadedBaselines, _):
            preconditionFailure("the shell answered a read that is not in flight")
        }
    }

    // MARK: Evaluation

    /// Takes the next step with the current batch. Returns false when that has to wait for an input.
    private mutating func advance(nowMs: Int64) -> Bool {
        switch stage {
        case .fetching, .forwarding, .loading, .loadingBaselines:
            return false
        case .idle where isReplaying:
            outputs.append(.fetch(offset: end))
            stage = .fetching
        case .idle:
            guard let batch = nextBatch(nowMs: nowMs) else { return false }
            stage = .admitting(batch)
        case .admitting(let batch) where !batch.copies.isEmpty:
            outputs.append(.forward(batch.copies))
            stage = .forwarding(batch)
        case .admitting(let batch):
            return admit(batch)
        case .evaluating(let batch, let rules) where batch.readings.isEmpty:
            finish(batch, rules: rules, nowMs: nowMs)
        case .evaluating(let batch, let rules):
            let count = schedule.isCongested ? 0 : memory.fittingCount(of: batch.readings)
            guard count > 0 else { return false }
            let missing = memory.missingBaselines(for: batch.readings.prefix(count))
            if missing.isEmpty {
                evaluate(count, of: batch, rules: rules, baselines: [:], nowMs: nowMs)
            } else {
                outputs.append(.loadBaselines(missing))
                stage = .loadingBaselines(batch, rules, readings: count)
            }
        }
        return true
    }

    /// Combines the group's records with a few silent floors. Thousands of meters fall silent together when a network fails, and
    /// the readings of the others must not wait for all of them.
    private mutating func nextBatch(nowMs: Int64) -> Batch? {
        let silent =
            schedule.inFlightCount < settings.silentTogetherMax ? silentFloors.prefix(settings.silentTogetherMax) : []
        guard nextRecords != nil || !silent.isEmpty else { return nil }
        var batch = batch(of: nextRecords ?? [], nowMs: nowMs)
        batch.needsCommit = nextRecords.take() != nil
        batch.silentFloors = Array(silent)
        silentFloors.removeFirst(silent.count)
        return batch
    }

    private mutating func batch(of records: [PositionedRecord], nowMs: Int64) -> Batch {
        var batch = Batch(end: records.last.map { $0.position.offset + 1 } ?? end)
        for found in records {
            let record = found.record
            guard let reading = try? IngestPlan.reading(record.value, nowMs: nowMs, limits: settings.rules.reading)
            else {
                counters.unreadable += 1
                continue
            }
            guard record.hasKey(ofFloor: reading.piano) else {
                // A replayed record may have been forwarded before. Without the mark, a second copy counts as a repetition.
                batch.copies.append(ReadingKey.copy(of: record, reading, isMarked: !isReplaying))
                continue
            }
            batch.readings.append(
                ReceivedReading(
                    reading: reading, receivedMs: Int64(clamping: record.timestampMs),
                    isHistory: record.headers.contains { $0.name == EnergyTopics.historyHeader },
                    offset: found.position.offset,
                    isArchived: record.headers.contains { $0.name == EnergyTopics.archivedHeader },
                    importRevision: found.importRevision, isSimulated: record.isSimulated,
                    isForwarded: record.headers.contains { $0.name == EnergyTopics.forwardedHeader }))
        }
        return batch
    }

    /// Requests the batch's unknown floors. A memory without room for them is first stored and emptied.
    private mutating func admit(_ batch: Batch) -> Bool {
        var seen: Set<Int> = []
        let unknown = (batch.readings.map(\.reading.piano) + batch.silentFloors).filter {
            !memory.contains($0) && seen.insert($0).inserted
        }
        guard memory.count > 0, !unknown.isEmpty, memory.count + unknown.count > settings.floorsInMemoryMax else {
            outputs.append(.load(floors: unknown))
            stage = .loading(batch)
            return true
        }
        guard schedule.isIdle else {
            while schedule.promoteOldest() {}
            startWrites()
            return false
        }
        memory.removeAll()
        return true
    }

    private mutating func evaluate(
        _ count: Int, of batch: Batch, rules: BuildingRules, baselines: [Int: LearnedBaseline?], nowMs: Int64
    ) {
        var (batch, baselines, before) = (batch, baselines, memory.engine.counters)
        for received in batch.readings.prefix(count) {
            guard memory.hasRoomForAlerts(received.reading.piano) else { break }
            batch.readings.removeFirst()
            end = received.offset
            memory.evaluate(received, rules: rules, baselines: &baselines, nowMs: nowMs)
            noteChange(of: received.reading.piano, isUnsaved: true)
        }
        let after = memory.engine.counters
        counters.evaluated += after.evaluated - before.evaluated
        counters.ignored += after.late + after.duplicates - before.late - before.duplicates
        counters.doubtfulRegisters += after.doubtfulRegisters - before.doubtfulRegisters
        stage = .evaluating(batch, rules)
    }

    private mutating func finish(_ batch: Batch, rules: BuildingRules, nowMs: Int64) {
        end = batch.end
        // A meter is not silent while the cluster is unreachable, and the rules may have taken that long to read.
        if let watched, nowMs - watched.untilMs <= settings.watchBreakMaxMs {
            for floor in batch.silentFloors {
                memory.evaluateSilence(floor: floor, rules: rules, nowMs: nowMs, watchedSinceMs: watched.sinceMs)
                noteChange(of: floor, isUnsaved: memory.isUrgent(floor))
            }
        }
        if batch.needsCommit { owesCommit = true }
        stage = .idle
    }

    private mutating func noteChange(of floor: Int, isUnsaved: Bool) {
        watch.update(floor: floor, memory.engine.state(floor: floor), settings: settings.rules)
        if isUnsaved { schedule.markUnsaved(floor, offset: end, isUrgent: memory.isUrgent(floor)) }
    }

    // MARK: Writes

    private mutating func startWrites() {
        if memory.isSmall { while schedule.promoteOldest() {} }
        while let floor = schedule.startWrite(inFlightMax: settings.inFlightMax) {
            let (document, alerts, condition) = memory.beginStore(floor)
            outputs.append(.store(floor: floor, document, alerts, condition))
        }
    }

    private mutating func storeCheckpoint(nowMs: Int64) {
        let offset = min(schedule.firstOffset ?? end, end)
        guard checkpointInFlight == nil, offset != checkpoint else { return }
        (checkpointInFlight, checkpointedMs) = (offset, nowMs)
        outputs.append(.checkpoint(offset: offset))
    }

    /// Stores deferred floors at their pace, advances the checkpoint, and finds silent floors.
    private mutating func tick(nowMs: Int64) {
        pace.refill(nowMs: nowMs)
        while pace.tokens >= 1, schedule.promoteOldest() { pace.spend(1) }
        if checkpoint != nil, abs(nowMs - checkpointedMs) >= settings.checkpointEveryMs {
            storeCheckpoint(nowMs: nowMs)
        }
        guard let watched, silentFloors.isEmpty, !isReplaying, abs(nowMs - silenceCheckedMs) >= settings.silenceCheckMs
        else { return }
        silenceCheckedMs = nowMs
        silentFloors =
            watch.dueFloors(atMs: nowMs, watchedSinceMs: watched.sinceMs, returnedMax: settings.returnedTogetherMax)[
                ...]
    }
}
