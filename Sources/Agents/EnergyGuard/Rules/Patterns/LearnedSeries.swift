/// The power of one floor as a series: readings that follow closely are averaged into steps, and each step is judged.
///
/// It is made of the floor's observations alone, in their order, so that whoever takes them in again gets the same.
package struct LearnedSeries: Equatable, Codable, Sendable {
    /// Step means that an alert shows.
    private static let evidenceMax = 5

    private var model = SeriesModel()
    private var episode = AnomalyEpisode()
    private var steps = 0
    private var sum = 0.0
    private var readings = 0.0
    private var stepFromMs: Int64?
    private var lastMs: Int64?
    private var recent: [Alert.Evidence] = []
    /// What is unusual at the moment.
    package private(set) var finding: Alert.Finding?

    /// A series of which nothing is known.
    package init() {}

    enum CodingKeys: String, CodingKey {
        case model, episode, steps, sum, readings, recent, finding
        case stepFromMs = "step_from_ms"
        case lastMs = "last_ms"
    }

    /// The means of the last steps, and behind them a reading that is newer.
    func evidence(upTo reading: Alert.Evidence) -> [Alert.Evidence] {
        recent.filter { $0.timestampMs < reading.timestampMs }.suffix(Self.evidenceMax - 1) + [reading]
    }

    /// Takes in a floor's next observation, made in a half hour of the week (0 to 335).
    package mutating func learn(_ observation: Observation, halfHour: Int, settings: PatternSettings) {
        guard let kw = observation.kw else { return }
        let atMs = observation.timestampMs
        let elapsedMs = lastMs.map { atMs - $0 } ?? settings.stepMs
        lastMs = atMs
        let fromMs = stepFromMs ?? atMs
        stepFromMs = fromMs
        sum += kw
        readings += 1
        // The next reading will come after as long a time: when it belongs to the next step, this one is whole.
        guard atMs - fromMs + elapsedMs >= settings.stepMs else { return }
        let mean = sum / readings
        (sum, readings, stepFromMs) = (0, 0, nil)
        recent = recent.suffix(Self.evidenceMax - 1) + [Alert.Evidence(timestampMs: atMs, value: mean)]
        let surprise = model.handle(mean, halfHour: halfHour)
        let begins = episode.begins(surprise, step: steps, settings: settings)
        steps += 1
        if begins {
            finding = Alert.Finding(
                value: surprise.value, expected: surprise.expected, score: surprise.score, anomaly: surprise.kind,
                readings: recent,
                severity: settings.severity(score: surprise.score))
        } else if !episode.isActive {
            finding = nil
        }
    }
}

extension PatternSettings {
    /// How bad a score is. Nothing unusual is critical by itself: what is dangerous has a limit.
    func severity(score: Double) -> AlertSeverity { score >= alertScore * 1.5 ? .warning : .info }
}
