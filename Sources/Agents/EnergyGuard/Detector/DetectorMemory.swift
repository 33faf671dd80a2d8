import EnergyGuardRules
import StormoClient
import Wire

/// A reading with the facts of its record.
struct ReceivedReading: Sendable {
    let reading: Reading
    /// Milliseconds since 1970.
    let receivedMs: Int64
    let isHistory: Bool
    let offset: UInt64
    /// See ``EnergyTopics/archivedHeader``.
    var isArchived = false
    /// See ``EnergyTopics/importHeader``.
    var importRevision: String?
    /// See ``EnergyTopics/simulatedHeader``.
    var isSimulated = false
    /// See ``EnergyTopics/forwardedHeader``.
    var isForwarded = false

    /// A file tells of the past, except in its last five minutes before the import.
    var raisesAlerts: Bool { importRevision == nil || receivedMs - reading.timestampMs <= 300_000 }
}

/// A floor's document as it was read from the cluster.
struct StoredFloor: Sendable {
    let floor: Int
    /// Nil if the key is absent or unreadable.
    var document: DetectorDocument?
    let version: Ballot?
}

/// The floors of one partition in memory: their alert states, usual patterns and backlogs.
struct DetectorMemory: Sendable {
    /// The weekdays of a floor's baseline that are needed, and the observations to add to it.
    struct BaselineRequest: Sendable {
        var weekdays: Set<Int> = []
        let waiting: [Observation]
    }

    private struct Floor {
        var version: Ballot?
        var backlog: FloorBacklog
        /// See ``DetectorDocument``.
        var offset: UInt64 = 0
        var receivedMs: Int64?
        let released: RegisterSamples?
        /// What will be delivered when the store in flight has succeeded.
        var deliveries: [FloorBacklog.Delivery] = []
        var deliveriesInFlight = 0
    }

    private(set) var engine: AlertEngine
    private var floors: [Int: Floor] = [:]
    private let partition: UInt32
    private let settings: EnergyAgentSettings
    private var zone: CivilZone { settings.rules.baseline.zone }

    init(partition: UInt32, settings: EnergyAgentSettings) {
        engine = AlertEngine(settings: settings.rules)
        self.partition = partition
        self.settings = settings
    }

    var count: Int { floors.count }

    /// Whether there are so few floors that each is stored with every batch of readings.
    var isSmall: Bool { floors.count <= settings.statesStoredAtOnceMax }

    func contains(_ floor: Int) -> Bool { floors[floor] != nil }

    mutating func load(_ stored: StoredFloor) {
        let document = stored.document
        floors[stored.floor] = Floor(
            version: stored.version, backlog: FloorBacklog(document),
            offset: document?.partition == partition ? document?.offset ?? 0 : 0, receivedMs: document?.receivedMs,
            released: document?.released)
        engine.restore(document?.state, floor: stored.floor)
    }

    mutating func removeAll() {
        floors.removeAll(keepingCapacity: true)
        engine.forgetAll()
    }

    // MARK: Evaluation

    /// Whether the floor's document already had the reading when it was loaded, or the reading's import has been undone.
    func isSettled(_ received: ReceivedReading) -> Bool {
        guard let floor = floors[received.reading.piano] else { return false }
        if let revision = received.importRevision,
            engine.state(floor: received.reading.piano)?.isUndone(revision: revision) == true
        {
            return true
        }
        return received.offset < floor.offset && received.receivedMs <= floor.receivedMs ?? .min
    }

    /// Whether a floor must be stored without waiting for its turn.
    func isUrgent(_ floor: Int) -> Bool {
        floors[floor].map { !$0.backlog.alerts.isEmpty || $0.backlog.isFull(settings) } ?? false
    }

    func hasRoomForAlerts(_ floor: Int) -> Bool {
        floors[floor]?.backlog.alerts.count ?? 0 < settings.alertsStoredTogetherMax
    }

    /// Counts the leading readings that fit into their floors' backlogs. The past of a file raises no alerts, and is
    /// learned in the batches in which it was published.
    func fittingCount(of readings: ArraySlice<ReceivedReading>) -> Int {
        var counts: [Int: Int] = [:]
        return readings.prefix { received in
            let floor = received.reading.piano
            counts[floor, default: 0] += 1
            let limit = received.raisesAlerts ? settings.evaluatedAtOnceMax : settings.publishBatchMax
            return counts[floor, default: 0] <= limit
                && floors[floor]?.backlog.isFull(settings) != true
        }.count
    }

    /// Returns the baselines that must be read to evaluate `readings`. Beyond `patternsLoadedMax` floors, history and meters that
    /// report often are left out, so that limits do not wait for the patterns of all floors after a restart.
    func missingBaselines(for readings: ArraySlice<ReceivedReading>) -> [Int: BaselineRequest] {
        var missing: [Int: BaselineRequest] = [:]
        for received in readings {
            guard let atMs = timeWithoutPatterns(of: received) else { continue }
            let floor = received.reading.piano
            let isRare = engine.state(floor: floor)?.clock.intervalMs ?? 0 >= settings.rules.patterns.stepMs
            guard missing[floor] != nil || missing.count < settings.patternsLoadedMax || isRare && !received.isHistory
            else { continue }
            missing[floor, default: BaselineRequest(waiting: floors[floor]?.backlog.observations ?? [])].weekdays
                .formUnion(FloorPatterns.weekdays(atMs: atMs, zone: zone))
        }
        return missing
    }

    /// A reading that raises no alerts is compared with the patterns only to end one.
    private func needsPatterns(_ received: ReceivedReading) -> Bool {
        received.raisesAlerts || engine.state(floor: received.reading.piano)?.alertTypes.isEmpty == false
    }

    /// Returns a reading's time if it is the floor's newest and the engine lacks the patterns of that time.
    private func timeWithoutPatterns(of received: ReceivedReading) -> Int64? {
        let (floor, atMs) = (received.reading.piano, min(received.reading.timestampMs, received.receivedMs))
        guard needsPatterns(received), !engine.knowsPatterns(floor: floor, atMs: atMs) else { return nil }
        return atMs > engine.state(floor: floor)?.clock.lastMs ?? .min ? atMs : nil
    }

    /// Evaluates a reading of a loaded floor. The engine holds two hours of a baseline, and takes further ones from `baselines`.
    mutating func evaluate(
        _ received: ReceivedReading, rules: BuildingRules, baselines: inout [Int: LearnedBaseline?], nowMs: Int64
    ) {
        let floor = received.reading.piano
        guard admit(received) else { return }
        if let baseline = baselines[floor], let atMs = timeWithoutPatterns(of: received) {
            baselines.updateValue(installPatterns(floor: floor, from: baseline, atMs: atMs), forKey: floor)
        }
        if !needsPatterns(received), received.reading.timestampMs > engine.state(floor: floor)?.clock.lastMs ?? .min {
            engine.forgetPatterns(floor: floor)
        }
        noteSource(of: received)
        // After an outage thousands of meters return at once. Overloads must not wait until each return is stored.
        let evaluation = engine.handle(
            received.reading, receivedMs: received.receivedMs, isHistory: received.isHistory,
            raisesAlerts: received.raisesAlerts, defersReturn: !isSmall, mayBeOvertaken: received.isForwarded,
            rules: rules, nowMs: nowMs)
        guard let index = floors.index(forKey: floor) else { preconditionFailure("floor \(floor) was not loaded") }
        floors.values[index].backlog.add(evaluation)
        if let atMs = evaluation.sampleMs, !received.isArchived {
            floors.values[index].backlog.addSample(of: received.reading, atMs: atMs)
        }
        floors.values[index].offset = received.offset + 1
        floors.values[index].receivedMs = max(floors.values[index].receivedMs ?? .min, received.receivedMs)
    }

    /// Keeps made-up and real readings apart. Returns false for a made-up one on a floor that has real ones.
    private mutating func admit(_ received: ReceivedReading) -> Bool {
        let floor = received.reading.piano
        guard received.isSimulated != (engine.state(floor: floor)?.isSimulated == true) else { return true }
        var state = engine.state(floor: floor) ?? FloorState()
        guard !state.hasRealReadings, received.receivedMs >= state.removedMs ?? .min else { return false }
        if received.isSimulated {
            state.markSimulated()
        } else {
            state.endSimulation(receivedMs: received.receivedMs)
            floors[floor]?.backlog.discardSamples()
        }
        engine.restore(state, floor: floor)
        return true
    }

    /// Tells the floor's state when its newest reading is about to come from another file, or from the meter again.
    private mutating func noteSource(of received: ReceivedReading) {
        let floor = received.reading.piano
        guard engine.state(floor: floor)?.importRevision != received.importRevision else { return }
        var state = engine.state(floor: floor) ?? FloorState()
        guard received.reading.timestampMs > state.clock.lastMs ?? .min else { return }
        state.changeSource(to: received.importRevision)
        engine.restore(state, floor: floor)
    }

    /// Evaluates a loaded floor that has sent no reading.
    mutating func evaluateSilence(floor: Int, rules: BuildingRules, nowMs: Int64, watchedSinceMs: Int64) {
        // No reading is expected after the end of a file, so its floor has not been waited for.
        let sinceMs = engine.state(floor: floor)?.importRevision == nil ? watchedSinceMs : nowMs
        let alerts = engine.handleSilence(floor: floor, rules: rules, nowMs: nowMs, watchedSinceMs: sinceMs)
        floors[floor]?.backlog.add(AlertEngine.Evaluation(alerts: alerts))
    }

    /// Gives the engine the patterns from `atMs` on, and returns the baseline with the floor's waiting observations.
    private mutating func installPatterns(floor: Int, from stored: LearnedBaseline?, atMs: Int64) -> LearnedBaseline? {
        let whole = LearnedBaseline.adding(floors[floor]?.backlog.observations ?? [], to: stored, settings.rules)
        engine.restore(
            FloorPatterns(baseline: whole?.baseline, series: whole?.series, atMs: atMs, zone: zone), floor: floor)
        return whole
    }

    // MARK: Writing a floor

    /// Returns the document and the alerts to store and the condition of that write, and fixes what will be delivered after it.
    mutating func beginStore(_ number: Int) -> (
        document: DetectorDocument, alerts: [AlertDocument], condition: Condition
    ) {
        guard let floor = floors[number] else { preconditionFailure("floor \(number) was not loaded") }
        let state = engine.state(floor: number) ?? FloorState()
        var document = DetectorDocument(partition: partition, offset: floor.offset, state: state)
        (document.receivedMs, document.released) = (floor.receivedMs, floor.released)
        document.waiting = ObservationList(floor.backlog.observations)
        document.past = ObservationList(floor.backlog.past)
        document.meterSamples = floor.backlog.samples
        // With many floors, a lesson renews patterns that would run out before the next one, so that no reading waits for them.
        let deliveries = floor.backlog.deliveries(floor: number, generation: state.removedMs, settings: settings) {
            atMs in
            isSmall || engine.knowsPatterns(floor: number, atMs: atMs + settings.patternsAheadMs)
                ? [] : FloorPatterns.weekdays(atMs: atMs, zone: zone)
        }
        floors[number]?.deliveries = deliveries
        return (document, floors[number]?.backlog.takeAlerts() ?? [], floor.version.map { .version($0) } ?? .absent)
    }

    /// Returns what may be delivered now that the floor's document is durable.
    mutating func finishStore(_ floor: Int, version: Ballot) -> [FloorBacklog.Delivery] {
        let deliveries = floors[floor]?.deliveries ?? []
        floors[floor]?.version = version
        floors[floor]?.deliveries = []
        floors[floor]?.deliveriesInFlight = deliveries.count
        return deliveries
    }

    /// Returns whether this was the floor's last delivery in flight. `baseline` is the result of a lesson.
    mutating func finishDelivery(_ delivery: FloorBacklog.Delivery, floor: Int, baseline: LearnedBaseline?) -> Bool {
        floors[floor]?.backlog.remove(delivery)
        floors[floor]?.deliveriesInFlight -= 1
        if case .learn(let observations, let past, let weekdays) = delivery {
            if let atMs = observations.last?.timestampMs, !weekdays.isEmpty {
                _ = installPatterns(floor: floor, from: baseline, atMs: atMs)
            } else if !past.isEmpty {
                engine.forgetPatterns(floor: floor)
            }
        }
        return floors[floor]?.deliveriesInFlight == 0
    }
}
