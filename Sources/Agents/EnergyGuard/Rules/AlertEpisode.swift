/// An alert from its first reading beyond the limit to its end.
struct AlertEpisode: Equatable, Codable, Sendable {
    /// Time of the reading with which it began, ms since 1970.
    let startedMs: Int64
    /// The worst that was found: people read the alert when it may have calmed down again.
    private(set) var finding: Alert.Finding
    /// Changes reported so far; 0 while nobody knows of it.
    private(set) var revision = 0
    /// The severity that people were notified of, and when; nil for not yet.
    private(set) var notified: AlertSeverity?
    private(set) var notifiedMs: Int64?
    private var notifiedValue: Double?
    /// The worst since it came back, until people are notified of that: what was found before may have been a wrong reading.
    private var sinceReturn: Alert.Finding?
    /// Whether it was over, and people have not been notified that it is back. Absent for no.
    private var isReopened: Bool?

    /// An alert that nobody knows of yet.
    init(startedMs: Int64, finding: Alert.Finding) {
        self.startedMs = startedMs
        self.finding = finding
    }

    /// Whether people know less than there is.
    var isWaiting: Bool { hasUnknownReturn || notified == nil || isWorseThanNotified }

    /// Whether it is more severe than people know, or critical and more than twice the value that they know.
    var isWorseThanNotified: Bool {
        guard let notified else { return false }
        // Doubling makes only an excess worse, not a value under a lower limit.
        let hasDoubled = finding.value > max(0, finding.threshold ?? 0, 2 * (notifiedValue ?? .infinity))
        return finding.severity > notified || notified == .critical && hasDoubled
    }

    /// See ``isReopened``.
    var hasUnknownReturn: Bool { isReopened == true }

    /// Takes in another reading beyond the limit.
    mutating func add(_ found: Alert.Finding) {
        if Self.isWorse(found, than: finding) { finding = found }
        if let known = sinceReturn, Self.isWorse(found, than: known) { sinceReturn = found }
    }

    /// Takes in the reading with which it comes back after its end.
    mutating func resume(with found: Alert.Finding) {
        sinceReturn = sinceReturn ?? found
        add(found)
    }

    /// Notes a change that is reported, at a moment in ms since 1970.
    mutating func report(
        _ cause: Alert.Cause, atMs: Int64, subject: (piano: Int, type: AlertType)
    ) -> Alert {
        revision += 1
        switch cause {
        case .began, .escalated, .reminder:
            finding = sinceReturn.take() ?? finding
            (notified, notifiedValue, notifiedMs, isReopened) = (finding.severity, finding.value, atMs, nil)
        case .reopened: isReopened = true
        case .resolved, .silenced: break
        }
        return Alert(
            piano: subject.piano, type: subject.type, finding: finding, timestampMs: startedMs,
            // Readings that were held back may be older than the silence that they end.
            resolvedMs: cause == .resolved ? max(atMs, startedMs) : nil, revision: revision, cause: cause)
    }

    private static func isWorse(_ finding: Alert.Finding, than known: Alert.Finding) -> Bool {
        if finding.severity != known.severity { return finding.severity > known.severity }
        if let waste = finding.waste { return waste != known.waste }
        if let score = finding.score, let before = known.score { return score > before }
        guard let threshold = finding.threshold else { return false }
        return abs(finding.value - threshold) > abs(known.value - (known.threshold ?? threshold))
    }
}
