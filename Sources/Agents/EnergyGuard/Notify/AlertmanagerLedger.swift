import EnergyGuardRules

/// Remembers which alerts this detector has posted to an Alertmanager as firing, and decides what to post next.
///
/// Alertmanager identifies an alert by its labels, and the severity is one of them, so a change of severity resolves one alert there
/// and starts another. Not every change is an event (an alert that returns within the suppression window is none), so the ledger is
/// also reconciled with the stored alerts at intervals.
struct AlertmanagerLedger: Sendable {
    /// By id. It is bounded by the stored alerts, because ``reconcile(with:nowMs:)`` drops all others.
    private var firing: [String: AlertDocument] = [:]
    /// The ids that the previous reconciliation did not find in the store.
    private var missing: Set<String> = []

    /// Returns what to post for one change. It is empty for a change that a reconciliation has overtaken.
    func updates(for alert: AlertDocument, nowMs: Int64) -> [AlertDocument] {
        guard let posted = firing[alert.id] else { return [alert] }
        guard posted.revision <= alert.revision else { return [] }
        return posted.severity == alert.severity ? [alert] : [posted.resolved(atMs: nowMs), alert]
    }

    /// Returns the stored alerts that fire, and the end of those that were posted and no longer do.
    ///
    /// An event may come before its document, so an alert is forgotten only when it is missing for the second time. It then expires.
    mutating func reconcile(with stored: [AlertDocument], nowMs: Int64) -> [AlertDocument] {
        let absent = Set(firing.keys).subtracting(stored.map(\.id))
        for id in absent.intersection(missing) { firing[id] = nil }
        missing = absent
        return stored.filter { $0.state == .firing && !$0.isSilenced || firing[$0.id] != nil }
            .flatMap { updates(for: $0, nowMs: nowMs) }
    }

    /// Records updates that Alertmanager has accepted.
    mutating func recordPosted(_ updates: some Sequence<AlertDocument>) {
        for alert in updates { firing[alert.id] = alert.state == .firing ? alert : nil }
    }
}
