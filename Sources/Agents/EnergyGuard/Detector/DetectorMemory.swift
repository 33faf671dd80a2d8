import EnergyGuardRules
import StormoClient
import Wire

/// What the detector keeps of one floor in the cluster, under `energy:p{n}:detector`.
///
/// The offset shows operators how far the state goes. It does not decide what is evaluated: the time of the last reading
/// in the state does, which also holds when the topic has been recreated and counts from zero.
struct DetectorDocument: Equatable, Sendable, Codable {
    /// Partition of the readings topic that the floor's readings are in.
    var partition: UInt32
    /// Readings before this offset are in the state, and what late ones among them say about the past is stored.
    var offset: UInt64
    /// The rules' memory.
    var state: FloorState
    /// Changes of alerts that came of the last step to this state. They are reported after it is stored, so that a detector
    /// that has lost its partition without knowing reports nothing; who loads the state reports them again, which is nothing
    /// new if they are out. Absent when there are none.
    var alerts: [AlertDocument]?
    /// What the floor's baseline has still to learn, oldest first. Everything evaluated is here or in the baseline; what
    /// is in both is not learned again. Absent when there is nothing.
    var waiting: ObservationList?
}

/// One partition's detector in memory: the states of its floors with the versions they were stored under.
///
/// Every state is written back by compare-and-set with that version. If another detector has taken the partition over
/// meanwhile, the write is refused, the memory is thrown away and the records are evaluated again.
///
/// With many floors that would be a write for each reading. States without news are then stored later, each after a number of
/// readings and while others are evaluated, and the checkpoint says from where a detector has to read again that takes the partition
/// over.
struct DetectorMemory: Sendable {
    /// The rules.
    private(set) var engine: AlertEngine

    // Nil for a floor that has no document yet.
    private var versions: [Int: Ballot?] = [:]
    private var waiting: [Int: [Observation]] = [:]
    // How far the states went when they were loaded.
    private var loaded: [Int: (end: RecordPosition, receivedMs: Int64)] = [:]
    private var unsaved = UnsavedStates()
    // Floors with enough observations for their baselines, and floors whose baselines are being written.
    private var ready: Set<Int> = []
    private var learning: Set<Int> = []
    /// Until when states were stored at their pace, in ms since 1970.
    private var storedUntilMs: Int64 = 0
    private let settings: EnergyAgentSettings

    /// The offset behind the last reading that is done with: evaluated, and stored as the past if it is late. 0 before the first.
    var end: UInt64 = 0

    /// The checkpoint that is stored, and when that was done, in ms since 1970; nil when there is none.
    var checkpoint: (offset: UInt64, writtenMs: Int64)?

    /// A memory that knows no floor.
    init(settings: EnergyAgentSettings) {
        engine = AlertEngine(settings: settings.rules)
        self.settings = settings
    }

    /// Evaluates a reading received at `receivedMs`, and keeps what it says for the floor's baseline to learn. Times are ms since
    /// 1970.
    mutating func handle(
        _ reading: Reading, receivedMs: Int64, isHistory: Bool = false, rules: BuildingRules, nowMs: Int64
    ) -> AlertEngine.Evaluation {
        // After an outage thousands of meters return at once. Overloads must not wait until the end of each alert is stored.
        let evaluation = engine.handle(
            reading, receivedMs: receivedMs, isHistory: isHistory, defersReturn: !storesAtOnce, rules: rules,
            nowMs: nowMs)
        if let observation = evaluation.observation { waiting[reading.piano, default: []].append(observation) }
        return evaluation
    }

    /// A reading with the time at which it was received, in ms since 1970.
    typealias Received = (reading: Reading, receivedMs: Int64, isHistory: Bool)

    /// What readings bring about.
    struct Findings {
        /// The distinct floors of the readings, in order of appearance.
        fileprivate(set) var floors: [Int] = []
        /// Changes of alerts by floor.
        fileprivate(set) var alerts: [Int: [AlertDocument]] = [:]
        /// Ids of alerts about late readings.
        fileprivate var late: Set<String> = []
        /// Energy used before what was known, by floor.
        fileprivate(set) var pastEnergy: [Int: [QuarterEnergy]] = [:]
        /// Observations from before a floor's first reading, by floor.
        fileprivate(set) var past: [Int: [Observation]] = [:]

        var floorsWithAlerts: [Int] { floors.filter { alerts[$0]?.isEmpty == false } }
        var allAlerts: [AlertDocument] { floors.flatMap { alerts[$0] ?? [] } }

        /// The changes that late readings caused, which may have been reported before, or the others.
        func alerts(ofLateReadings isLate: Bool) -> [AlertDocument] {
            allAlerts.filter { late.contains($0.id) == isLate }
        }
    }

    /// Evaluates readings by the rules in force at `nowMs`. `baselines` are the stored ones of ``missingWeekdays(for:)``, nil for a floor
    /// that has none: the engine holds two hours of a baseline, and a batch may span days.
    mutating func judge(
        _ readings: [Received], by rules: BuildingRules, baselines: [Int: LearnedBaseline?], nowMs: Int64
    ) -> Findings {
        var findings = Findings()
        var baselines = baselines
        for received in readings {
            let (reading, receivedMs, isHistory) = received
            if let learned = baselines[reading.piano], let atMs = timeWithoutPatterns(of: received) {
                baselines.updateValue(load(floor: reading.piano, learned: learned, atMs: atMs), forKey: reading.piano)
            }
            if findings.alerts[reading.piano] == nil { findings.floors.append(reading.piano) }
            let found = handle(reading, receivedMs: receivedMs, isHistory: isHistory, rules: rules, nowMs: nowMs)
            findings.alerts[reading.piano, default: []] += found.alerts.map { AlertDocument($0) }
            if found.isLate { findings.late.formUnion(found.alerts.map(\.id)) }
            if let past = found.past { findings.past[reading.piano, default: []].append(past) }
            if !found.pastEnergy.isEmpty { findings.pastEnergy[reading.piano, default: []] += found.pastEnergy }
        }
        for floor in findings.pastEnergy.keys {
            findings.pastEnergy[floor]? += engine.energyBehindPast(floor: floor)
        }
        return findings
    }

    /// The state of some floors at a moment, to evaluate the readings after it a second time.
    struct Snapshot: Sendable {
        fileprivate let engine: AlertEngine.Snapshot
        /// Until when observations waited, in ms since 1970.
        fileprivate let waitedMs: [Int: Int64]
    }

    /// See ``Snapshot``.
    func snapshot(of floors: Set<Int>) -> Snapshot {
        Snapshot(
            engine: engine.snapshot(of: floors),
            waitedMs: Dictionary(uniqueKeysWithValues: floors.map { ($0, waiting[$0]?.last?.timestampMs ?? .min) }))
    }

    /// Undoes what readings have changed since a snapshot was taken.
    mutating func rollBack(to snapshot: Snapshot) {
        engine.rollBack(to: snapshot.engine)
        for (floor, untilMs) in snapshot.waitedMs { waiting[floor]?.removeAll { $0.timestampMs > untilMs } }
    }

    /// See ``AlertEngine/handleSilence(floor:rules:nowMs:watchedSinceMs:)``.
    mutating func handleSilence(floor: Int, rules: BuildingRules, nowMs: Int64, watchedSinceMs: Int64) -> [Alert] {
        engine.handleSilence(floor: floor, rules: rules, nowMs: nowMs, watchedSinceMs: watchedSinceMs)
    }

    /// Notes floors whose states have taken in readings from `offset` on, and must be stored some time.
    mutating func noteUnsaved(_ floors: [Int], from offset: UInt64) {
        for floor in floors { unsaved.note(floor: floor, offset: offset) }
    }

    /// Whether states are stored with each batch of readings, as with few floors.
    var storesAtOnce: Bool { versions.count <= settings.statesStoredAtOnceMax }

    /// Floors whose states must be stored now: all with few floors; with many those that have waited longest, as many as the time
    /// since the last ones allows.
    mutating func floorsToStore(nowMs: Int64) -> [Int] {
        guard !storesAtOnce else { return unsaved.longest(.max) }
        // A clock that was set back must not keep states from being stored.
        storedUntilMs = min(nowMs, max(storedUntilMs, nowMs - settings.statePausesSavedMs))
        let most = (nowMs - storedUntilMs) / settings.statePauseMs
        storedUntilMs += most * settings.statePauseMs
        return unsaved.longest(Int(most))
    }

    /// Where a detector that takes over has to begin, before `end`, when it has to read again at all: nothing was stored later than
    /// evaluated, or what is stored is new enough.
    func checkpointToStore(end: UInt64, nowMs: Int64) -> UInt64? {
        guard let checkpoint else { return unsaved.firstOffset }
        let offset = min(unsaved.firstOffset ?? end, end)
        guard offset > checkpoint.offset, nowMs - checkpoint.writtenMs >= settings.checkpointEveryMs else { return nil }
        return offset
    }

    /// What a floor's baseline has still to learn, oldest first.
    func waiting(floor: Int) -> [Observation] { waiting[floor] ?? [] }

    /// Those of `floors` whose baselines should learn now what waits.
    func floorsToLearn(of floors: [Int]) -> [Int] {
        let half = settings.baselineEvery / 2
        let spread = settings.baselineEvery - half
        return floors.filter { floor in
            waiting(floor: floor).count >= max(1, half + Int(floor.magnitude % UInt(spread + 1)))
        }
    }

    /// Those of `floors` of which more waits than may be stored with their state.
    func floorsOverfull(of floors: [Int]) -> [Int] {
        floors.filter { waiting(floor: $0).count > settings.baselineWaitingMax }
    }

    /// Notes that a floor's baseline has learned what was waiting, up to a time in ms since 1970.
    mutating func learned(floor: Int, untilMs: Int64 = .max) {
        learning.remove(floor)
        waiting[floor]?.removeAll { $0.timestampMs <= untilMs }
        if waiting[floor]?.isEmpty == true { waiting.removeValue(forKey: floor) }
    }

    // MARK: Writes beside the evaluation

    /// Queues those of `floors` that have enough observations for their baselines; ``beginLearning(most:)`` takes them.
    mutating func noteReady(_ floors: [Int]) { ready.formUnion(floorsToLearn(of: floors)) }

    /// Floors whose baselines are to learn now what waits, `most` at most. Nothing else may be learned of them before
    /// ``learned(floor:untilMs:)``.
    mutating func beginLearning(most: Int) -> [Int] {
        let floors = Array(ready.subtracting(learning).sorted().prefix(most))
        ready.subtract(floors)
        let due = floorsToLearn(of: floors)
        learning.formUnion(due)
        return due
    }

    /// Notes that states are being stored as they are now; none of them may be written before ``endStoring(floor:version:)``.
    mutating func beginStoring(_ floors: [Int]) { unsaved.beginStoring(floors) }

    /// Notes that a state that was being stored is stored, under a version.
    mutating func endStoring(floor: Int, version: Ballot) {
        unsaved.endStoring(floor: floor)
        versions.updateValue(version, forKey: floor)
    }

    /// Whether anything is being written of one of `floors`, nil for all.
    func isWriting(anyOf floors: [Int]?) -> Bool {
        guard let floors else { return !learning.isEmpty || unsaved.isAnyBeingStored }
        return floors.contains { learning.contains($0) || unsaved.isBeingStored(floor: $0) }
    }

    // MARK: Room

    /// Whether all floors must be forgotten so that there is room for a batch.
    func isFull(for floors: [Int]) -> Bool {
        versions.count + floors.count > settings.floorsInMemoryMax && floors.contains { versions[$0] == nil }
    }

    /// Floors whose states must be stored before they are forgotten.
    var unsavedFloors: [Int] { unsaved.floors }

    /// Forgets all floors, whose states are stored.
    mutating func forgetAll() {
        ready.removeAll()
        versions.removeAll(keepingCapacity: true)
        waiting.removeAll(keepingCapacity: true)
        loaded.removeAll()
        engine.forgetAll()
    }

    /// Those floors of a batch whose state must be loaded first, each once, in the order they come.
    func unknownFloors(in floors: [Int]) -> [Int] {
        var seen: Set<Int> = []
        return floors.filter { versions[$0] == nil && seen.insert($0).inserted }
    }

    /// The weekdays of floors' baselines that must be read to evaluate a batch. Beyond `patternsLoadedMax` floors, history and meters that
    /// will soon report again are left out: limits must not wait for the patterns of all floors after a restart.
    func missingWeekdays(for readings: [Received]) -> [Int: Set<Int>] {
        var missing: [Int: Set<Int>] = [:]
        for received in readings {
            guard let atMs = timeWithoutPatterns(of: received) else { continue }
            let floor = received.reading.piano
            let isRare = engine.state(floor: floor)?.clock.intervalMs ?? 0 >= settings.rules.patterns.stepMs
            guard missing[floor] != nil || missing.count < settings.patternsLoadedMax || isRare && !received.isHistory
            else { continue }
            missing[floor, default: []].formUnion(
                FloorPatterns.weekdays(atMs: atMs, zone: settings.rules.baseline.zone))
        }
        return missing
    }

    /// The time of a reading, ms since 1970, unless it is late or the engine knows what is usual then.
    private func timeWithoutPatterns(of received: Received) -> Int64? {
        let (floor, atMs) = (received.reading.piano, min(received.reading.timestampMs, received.receivedMs))
        guard !engine.knowsPatterns(floor: floor, atMs: atMs) else { return nil }
        return atMs > engine.state(floor: floor)?.clock.lastMs ?? .min ? atMs : nil
    }

    /// Has a floor's baseline read again with its next reading.
    mutating func forgetPatterns(floor: Int) { engine.forgetPatterns(floor: floor) }

    /// Weekdays of which it should be read what is usual on a floor when something is learned at `atMs`, ms since 1970: what is known must
    /// not run out before the next time, or a reading would have to wait for it. Empty when enough is known.
    func weekdaysToLoad(floor: Int, atMs: Int64) -> Set<Int> {
        engine.knowsPatterns(floor: floor, atMs: atMs + settings.patternsAheadMs)
            ? [] : FloorPatterns.weekdays(atMs: atMs, zone: settings.rules.baseline.zone)
    }

    /// Takes over a floor's document, nil for none.
    mutating func load(floor: Int, _ document: DetectorDocument?, version: Ballot?) {
        load(floor: floor, state: document?.state, waiting: document?.waiting?.observations ?? [], version: version)
        loaded[floor] = document.flatMap { stored in
            stored.state.clock.receivedMs.map {
                (RecordPosition(partition: stored.partition, offset: stored.offset), $0)
            }
        }
    }

    /// Whether a reading was in its floor's state when that was loaded, as half of those behind a checkpoint are. Evaluated again, each
    /// would count as late, and cost a write of the floor's consumption.
    func hasLoaded(_ received: Received, at position: RecordPosition) -> Bool {
        guard let (end, newestMs) = loaded[received.reading.piano] else { return false }
        // Offsets alone would do, but a topic that was made again counts from zero.
        return position.partition == end.partition && position.offset < end.offset && received.receivedMs <= newestMs
    }

    /// Takes over a floor's stored state, nil for none, and what was waiting to be learned.
    mutating func load(floor: Int, state: FloorState?, waiting: [Observation] = [], version: Ballot?) {
        self.waiting[floor] = waiting.isEmpty ? nil : waiting
        versions.updateValue(version, forKey: floor)
        engine.restore(state, floor: floor)
    }

    /// Takes over what has been learned of a floor, for readings from `atMs` on; what still waits is added to it, and the sum returned.
    @discardableResult
    mutating func load(floor: Int, learned: LearnedBaseline?, atMs: Int64) -> LearnedBaseline? {
        let whole =
            LearnedBaseline.learning(
                waiting(floor: floor), stored: learned, partition: 0, offset: 0, settings: settings.rules) ?? learned
        engine.restore(
            FloorPatterns(
                baseline: whole?.baseline, series: whole?.series, atMs: atMs, zone: settings.rules.baseline.zone),
            floor: floor)
        return whole
    }

    /// What must hold of a floor's document for its state to be written.
    func condition(floor: Int) -> Condition {
        guard let known = versions[floor], let version = known else { return .absent }
        return .version(version)
    }

    /// Notes that a floor's state was stored; without a version, somebody has replaced it since and it must be
    /// loaded again.
    mutating func stored(floor: Int, version: Ballot?) {
        unsaved.forget(floor: floor)
        if let version {
            versions.updateValue(version, forKey: floor)
        } else {
            versions.removeValue(forKey: floor)
            waiting.removeValue(forKey: floor)
            engine.restore(nil as FloorState?, floor: floor)
        }
    }
}
