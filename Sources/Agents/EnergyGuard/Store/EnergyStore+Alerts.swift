import ApplicationKit
import EnergyGuardRules
import Logging
package import StormoClient
import Wire

/// What became of alerts that were raised.
package struct RaisedAlerts: Equatable, Sendable {
    /// Alerts published by this call.
    package var published: [AlertDocument] = []
    /// Alerts stored by this call and not published, since a silence covers them.
    package var silenced = 0
    /// Alerts that were equal to one shortly before.
    package var suppressed = 0
    /// Alerts that had been raised and published before.
    package var repeated = 0

    /// Alerts that this call may have added to the store. Those of silent meters are removed first, and stored again with their next change.
    var stored: Int { published.count { $0.cause == .began || $0.type == AlertType.noData.rawValue } + silenced }
}

extension EnergyStore {
    /// Stores a floor's document, the alerts that it has produced and their events, all or none. Returns nil if `condition` fails.
    func store(
        _ document: DetectorDocument, floor: Int, alerts: [AlertDocument], if condition: Condition
    ) async throws(ClientError) -> (version: Ballot, raised: RaisedAlerts)? {
        let key = EnergyKeys.detector(floor: floor)
        guard let value = documents.bytes(of: document) else { return nil }
        let alerts = try await pricingWaste(in: alerts)
        guard !alerts.isEmpty else {
            let answer = try await documents.write(value, at: key, if: condition)
            return answer.applied ? answer.version.map { ($0, RaisedAlerts()) } : nil
        }
        var known = try await documents.values(at: alerts.filter { $0.revision > 1 }.map(\.key))
        // An alert that begins is most likely not stored yet, and does not wait for a read.
        for alert in alerts where alert.revision == 1 { known[alert.key] = .some(nil) }
        let (raised, written) = try await documents.transact(assuming: known) { attempt throws(ClientError) in
            if attempt.isRetry, try await attempt.value(at: key).map({ .version($0.version) }) ?? .absent != condition {
                return RaisedAlerts()
            }
            try attempt.set(value, formatVersion: DetectorDocument.formatVersion, at: key, if: condition)
            return try await stage(alerts, in: &attempt)
        }
        return written[key].map { ($0, raised) }
    }

    /// Stores and publishes changes of alerts in order, once however often they are reported.
    func report(_ changes: [AlertDocument]) async throws(ClientError) {
        for first in stride(from: 0, to: changes.count, by: settings.alertsStoredTogetherMax) {
            _ = try await documents.transact { attempt throws(ClientError) in
                try await stage(Array(changes[first...].prefix(settings.alertsStoredTogetherMax)), in: &attempt)
            }
        }
    }

    /// Adds the changes that the stored alerts lack to a transaction, with their events.
    private func stage(_ changes: [AlertDocument], in attempt: inout DocumentChange) async throws(ClientError)
        -> RaisedAlerts
    {
        var raised = RaisedAlerts()
        var changed: [Key: AlertDocument] = [:]
        for var alert in changes {
            var present = changed[alert.key]
            if present == nil { present = try await attempt.read(AlertDocument.self, at: alert.key) }
            if let present, present.revision >= alert.revision {
                guard present.isUnpublished else {
                    raised.repeated += 1
                    continue
                }
                alert = present
                alert.isUnpublished = false
                raised.published.append(alert)
            } else {
                if alert.cause == .silenced { alert.isSilenced = true }
                if alert.isSilenced { raised.silenced += 1 }
                if let present { alert.follow(present) }
                if alert.isEvent(after: present) { raised.published.append(alert) }
            }
            changed[alert.key] = alert
        }
        for (key, alert) in changed { try attempt.set(alert, at: key) }
        for alert in raised.published {
            guard let event = documents.bytes(of: alert) else { continue }
            let record = Record(
                key: Array(String(alert.piano).utf8), value: event, timestampMs: UInt64(clamping: EnergyTime.nowMs()))
            attempt.records.append(.init(EnergyTopics.alerts, record))
        }
        return raised
    }

    // MARK: Reports from outside

    /// Stores an alert that another system reports, and publishes it, once however often it is raised. Equal ones shortly after
    /// one another are one. One that a silence covers now is stored and not published; being raised again does not change
    /// that.
    package func raise(_ reported: AlertDocument) async throws(ClientError) -> RaisedAlerts {
        var alert = reported
        let nowMs = EnergyTime.nowMs()
        alert.isSilenced = try await silences().contains { $0.silence.covers(reported, at: nowMs) }
        let key = EnergyKeys.lastAlert(floor: alert.piano, type: alert.type)
        let raised = try await documents.transact { attempt throws(ClientError) in
            let decision = LastAlert.decide(
                id: alert.id, timestampMs: alert.timestampMs, isSilenced: alert.isSilenced,
                last: try await attempt.read(LastAlert.self, at: key), windowMs: settings.rules.notifications.suppressMs
            )
            guard decision != .suppress else { return RaisedAlerts(suppressed: 1) }
            let last = LastAlert(id: alert.id, timestampMs: alert.timestampMs, isSilenced: alert.isSilenced)
            if decision == .accept { try attempt.set(last, at: key) }
            return try await stage([alert], in: &attempt)
        }.result
        try await trimNotifications(afterStoring: raised.stored, isInBackground: false)
        return raised
    }

    // MARK: Notifications

    /// The stored alerts that fit a question, newest first.
    package func notifications(
        limit: Int = 100, _ wanted: NotificationFilter = NotificationFilter()
    ) async throws(ClientError) -> [AlertDocument] {
        NotificationList.select(
            try await newestAlerts(), kept: settings.notificationsMax, lasting: settings.lastingNotificationsMax,
            limit: min(limit, settings.listMax), wanted)
    }

    /// How many of the stored alerts somebody should still read; silenced ones do not count.
    package func unreadCount() async throws(ClientError) -> Int {
        try await newestAlerts().count(where: \.isUnread)
    }

    /// Marks alerts as read, and says how many were not yet. Unknown ids are ignored; an id given twice counts once.
    package func markRead(ids: [String]) async throws(ClientError) -> Int {
        var seen: Set<String> = []
        let known = ids.filter { AlertID($0) != nil && seen.insert($0).inserted }
        let changed = try await pipelined(known, inFlightMax: settings.inFlightMax) { id throws(ClientError) in
            try await self.changeAlert(id: id) { document in
                guard !document.read else { return false }
                document.read = true
                return true
            }.changed
        }
        return changed.count { $0 }
    }

    /// Notes who takes care of an alert; nil when there is none of this id.
    package func acknowledge(id: String, by user: String) async throws(ClientError) -> AlertDocument? {
        guard AlertID(id) != nil else { return nil }
        return try await changeAlert(id: id) { document in
            guard document.acknowledgedBy != user else { return false }
            document.acknowledgedBy = user
            return true
        }.document
    }

    /// One alert by its id.
    package func notification(id: String) async throws(ClientError) -> AlertDocument? {
        guard AlertID(id) != nil else { return nil }
        return try await documents.read(AlertDocument.self, at: EnergyKeys.alert(id: id))
    }

    /// Changes an alert by compare-and-set; `change` returns whether there is anything to change.
    private func changeAlert(
        id: String, _ change: @Sendable (inout AlertDocument) -> Bool
    ) async throws(ClientError) -> (document: AlertDocument?, changed: Bool) {
        let key = EnergyKeys.alert(id: id)
        var document: AlertDocument?
        let isChanged = try await documents.update(AlertDocument.self, at: key) { stored in
            document = stored
            guard var changed = stored, change(&changed) else { return nil }
            document = changed
            return changed
        }
        return (document, isChanged)
    }

    /// The newest alerts, as many as are kept. All are looked at, since their keys are in the order of floors.
    func newestAlerts() async throws(ClientError) -> [AlertDocument] {
        let (kept, lasting) = (settings.notificationsMax, settings.lastingNotificationsMax)
        var newest: [AlertDocument] = []
        try await documents.forEach(AlertDocument.self, in: KeyPages(cluster, prefix: EnergyKeys.alertsPrefix)) {
            newest.append($1)
            if newest.count >= kept + lasting + settings.listMax {
                newest = NotificationList.newest(newest, kept: kept, lasting: lasting)
            }
            return true
        }
        return NotificationList.newest(newest, kept: kept, lasting: lasting)
    }
}

extension AlertDocument {
    /// Takes over what people have done with the alert since it was stored. Whoever has read it reads it again when it has become
    /// worse, or still lasts and nobody takes care of it.
    fileprivate mutating func follow(_ present: AlertDocument) {
        // The user who acknowledged it was notified of its end, and must be notified of its return.
        acknowledgedBy = cause == .reopened ? nil : present.acknowledgedBy
        isSilenced = cause == .silenced
        switch cause {
        case .escalated: read = false
        case .began, .reminder: read = present.read && acknowledgedBy != nil
        case .silenced: read = present.read
        case .resolved, .reopened:
            read = present.read
            // Nobody has heard of it: nobody needs to hear that it is over.
            isSilenced = present.isSilenced
        }
    }

    fileprivate var key: Key { EnergyKeys.alert(id: id) }

    /// Whether users are notified of this change of the stored alert.
    fileprivate func isEvent(after present: AlertDocument?) -> Bool {
        // The return was not published, so the last event already says that the alert is over.
        if cause == .resolved, present?.cause == .reopened { return false }
        if [.began, .reminder].contains(cause), acknowledgedBy != nil { return false }
        return cause.isEvent && !isSilenced
    }
}
