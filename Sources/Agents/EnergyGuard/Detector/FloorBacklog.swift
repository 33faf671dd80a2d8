import EnergyGuardRules

/// What a floor's readings have produced and its destination does not have yet. All but the alerts is stored in the ``DetectorDocument``.
struct FloorBacklog: Sendable {
    /// The part of a backlog that goes to one destination.
    enum Delivery: Sendable {
        /// `weekdays` are the days of the baseline to return.
        case learn([Observation], past: [Observation], weekdays: Set<Int>)
        case archive(MeterSamples, generation: Int64?)
    }

    private(set) var alerts: [AlertDocument] = []
    private(set) var observations: [Observation] = []
    private(set) var past: [Observation] = []
    private(set) var samples = MeterSamples()

    init(_ document: DetectorDocument?) {
        observations = document?.waiting?.observations ?? []
        past = document?.past?.observations ?? []
        samples = document?.meterSamples ?? MeterSamples()
    }

    mutating func add(_ evaluation: AlertEngine.Evaluation) {
        alerts += evaluation.alerts.map { AlertDocument($0) }
        if let observation = evaluation.observation { observations.append(observation) }
        if let observation = evaluation.past { past.append(observation) }
    }

    mutating func takeAlerts() -> [AlertDocument] { exchange(&alerts, with: []) }

    mutating func addSample(of reading: Reading, atMs: Int64) { samples.insert(reading, atMs: atMs) }

    mutating func discardSamples() { samples = MeterSamples() }

    /// A full backlog takes no further readings until it has been delivered, which bounds the document.
    func isFull(_ settings: EnergyAgentSettings) -> Bool {
        alerts.count >= settings.alertsStoredTogetherMax
            || max(observations.count + past.count, samples.count) >= settings.baselineWaitingMax
    }

    /// Returns what is worth a write. Floors that report together reach their thresholds at different times.
    func deliveries(
        floor: Int, generation: Int64?, settings: EnergyAgentSettings, weekdays: (_ atMs: Int64) -> Set<Int>
    ) -> [Delivery] {
        var deliveries: [Delivery] = []
        let half = settings.baselineEvery / 2
        if !past.isEmpty || observations.count >= max(1, half + floor % (settings.baselineEvery - half + 1)) {
            deliveries.append(
                .learn(observations, past: past, weekdays: observations.last.map { weekdays($0.timestampMs) } ?? []))
        }
        // Power has up to 15 times as many samples as a register, and is written about as often.
        let sampled = max(samples.drawn.samples.count, samples.exported.samples.count, samples.power.samples.count / 15)
        if sampled >= settings.samplesArchivedTogether || samples.count >= settings.baselineWaitingMax {
            deliveries.append(.archive(samples, generation: generation))
        }
        return deliveries
    }

    /// Drops what has reached its destination. Readings evaluated meanwhile have only added to the backlog.
    mutating func remove(_ delivery: Delivery) {
        switch delivery {
        case .learn(let learned, let learnedPast, _):
            observations.removeFirst(learned.count)
            past.removeFirst(learnedPast.count)
        case .archive(let archived, _):
            samples.subtract(archived)
        }
    }
}
