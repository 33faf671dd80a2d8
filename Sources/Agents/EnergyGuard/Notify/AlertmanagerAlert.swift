import EnergyGuardRules

/// An element of the body of Alertmanager's `POST /api/v2/alerts`.
struct AlertmanagerAlert: Encodable, Equatable, Sendable {
    /// How long Alertmanager keeps a firing alert that is not sent again. It outlasts a restart or an upgrade of the detectors.
    static let firingLifetimeMs: Int64 = 3_600_000
    /// The same for a test and for a report from another system, which have no end of their own.
    private static let momentLifetimeMs: Int64 = 300_000

    let labels: [String: String]
    let annotations: [String: String]
    let startsAt: String
    let endsAt: String

    /// The floor's name is no label, because a new name would make a second alert.
    init(_ alert: AlertDocument, message: AlertMessage, nowMs: Int64) {
        // Alertmanager refuses an end before the start, and takes an end in the future for firing.
        let startMs = min(alert.timestampMs, nowMs)
        let endMs =
            switch alert.state {
            case .resolved: max(startMs, min(alert.resolvedMs ?? nowMs, nowMs))
            case .firing: nowMs + Self.firingLifetimeMs
            case nil: nowMs + Self.momentLifetimeMs
            }
        self.init(
            [
                "alertname": alert.type, "severity": alert.severity.rawValue, "floor": "\(alert.piano)",
                "alert_id": alert.id,
            ],
            message, startMs...endMs)
    }

    /// A test. Its id is new each time, so that Alertmanager does not take it for a repetition.
    init(test message: AlertMessage, nowMs: Int64) {
        self.init(
            ["alertname": "test", "severity": "info", "alert_id": "test:\(nowMs)"], message,
            nowMs...nowMs + Self.momentLifetimeMs)
    }

    private init(_ labels: [String: String], _ message: AlertMessage, _ spanMs: ClosedRange<Int64>) {
        self.labels = labels.merging(["service": "energyguard"]) { own, _ in own }
        annotations = ["summary": message.title, "description": message.body]
        startsAt = EnergyTime.text(spanMs.lowerBound)
        endsAt = EnergyTime.text(spanMs.upperBound)
    }
}
