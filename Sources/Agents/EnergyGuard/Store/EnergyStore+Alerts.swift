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

    mutating func add(_ other: RaisedAlerts) {
        published += other.published
        silenced += other.silenced
        suppressed += other.suppressed
        repeated += other.repeated
    }
}

extension EnergyStore {
    /// Stores how alerts of a detector stand and publishes each change to `energyguard.alerts`, once however often it is
    /// reported.
    ///
    /// The document is written first, with a mark that says that its event may not be out. Whoever reports the change
    /// again finds the mark and publishes, so document and event cannot part; consumers keep the newest event of an id.
    /// New alerts need not wait for what is left to do: the caller takes the marks away with ``clearMarks(of:)`` and removes old
    /// alerts with ``trimNotifications(afterStoring:isInBackground:)``.
    /// - Parameter isFirstReport: whether nobody can have reported any of them before. Alerts that begin are then written without a
    ///   look at what is there, which is one round less until people hear of them.
    package func report(_ alerts: [AlertDocument], isFirstReport: Bool = false) async throws(ClientError)
        -> RaisedAlerts
    {
        guard !alerts.isEmpty else { return RaisedAlerts() }
        let floors = Array(Dictionary(grouping: alerts, by: \.piano).values)
        let results = try await pipelined(floors, inFlightMax: settings.inFlightMax) { changes throws(ClientError) in
            try await self.reportFloor(changes, isFirstReport)
        }
        var sum = RaisedAlerts()
        for result in results { sum.add(result) }
        return sum
    }

    /// Reports the changes of one floor. Their events go out together: one after the other each would wait for the disks.
    private func reportFloor(
        _ changes: [AlertDocument], _ isFirstReport: Bool
    ) async throws(ClientError) -> RaisedAlerts {
        if isFirstReport, changes.allSatisfy(\.isNew) { return try await reportNew(changes) }
        // Changes of one alert follow one another; alerts go at the same time.
        let alerts = Dictionary(grouping: changes.indices) { changes[$0].id }
        let stored = try await pipelined(Array(alerts.values), inFlightMax: settings.inFlightMax) {
            places throws(ClientError) in
            var outcomes: [(place: Int, outcome: StoredChange)] = []
            for place in places {
                let outcome = try await self.store(changes[place])
                outcomes.append((place, outcome))
            }
            return outcomes
        }
        var sum = RaisedAlerts()
        var unpublished: [AlertDocument] = []
        for (_, outcome) in stored.joined().sorted(by: { $0.place < $1.place }) {
            switch outcome {
            case .unpublished(let alert): unpublished.append(alert)
            case .done(let raised): sum.add(raised)
            }
        }
        sum.add(try await publish(unpublished))
        return sum
    }

    /// Stores the documents of new alerts and publishes their events at the same time. The floor's stored state has the alerts, so a
    /// detector that takes over completes both. An existing document is kept: when a write is retried, a user may have acknowledged the
    /// alert meanwhile.
    private func reportNew(_ alerts: [AlertDocument]) async throws(ClientError) -> RaisedAlerts {
        let steps = [nil] + alerts.map(Optional.some)
        let done = try await pipelined(steps, inFlightMax: steps.count) { alert throws(ClientError) in
            guard var alert else { return try await self.publish(alerts) }
            alert.isUnpublished = true
            try await self.documents.create(alert, at: EnergyKeys.alert(id: alert.id))
            return RaisedAlerts()
        }
        return done[0]
    }

    /// What became of a change that was to be stored.
    private enum StoredChange {
        /// The alert as it stands now, whose event may not be out.
        case unpublished(AlertDocument)
        /// There is nothing to publish.
        case done(RaisedAlerts)
    }

    private func store(_ change: AlertDocument) async throws(ClientError) -> StoredChange {
        let key = EnergyKeys.alert(id: change.id)
        var current = change
        let isChanged = try await documents.update(AlertDocument.self, at: key) { stored in
            current = change
            var isEvent = change.cause.isEvent
            if let present = stored {
                guard present.revision < change.revision else {
                    current = present
                    return nil
                }
                current.follow(present)
                // Who has not heard that it is back has heard that it is over.
                if change.cause == .resolved, present.cause == .reopened { isEvent = false }
            } else {
                current.isSilenced = change.cause == .silenced
            }
            current.isUnpublished = isEvent && !current.isSilenced && !current.repeatsWhatIsAcknowledged
            return current
        }
        if current.isUnpublished { return .unpublished(current) }
        guard isChanged else { return .done(RaisedAlerts(repeated: 1)) }
        return .done(change.cause == .silenced ? RaisedAlerts(silenced: 1) : RaisedAlerts())
    }

    /// Publishes marked alerts.
    private func publish(_ marked: [AlertDocument]) async throws(ClientError) -> RaisedAlerts {
        var published: [AlertDocument] = []
        var events: [Record] = []
        for var alert in marked {
            alert.isUnpublished = false
            guard let event = documents.bytes(of: alert) else { continue }
            published.append(alert)
            events.append(
                Record(
                    key: Array(String(alert.piano).utf8), value: event,
                    timestampMs: UInt64(clamping: EnergyTime.nowMs())))
        }
        guard !events.isEmpty else { return RaisedAlerts() }
        try await cluster.publish(EnergyTopics.alerts, events)
        return RaisedAlerts(published: published)
    }

    /// Takes the marks of alerts away whose events are durable.
    func clearMarks(of published: [AlertDocument]) async throws(ClientError) {
        guard !published.isEmpty else { return }
        _ = try await pipelined(published, inFlightMax: settings.inFlightMax) { alert throws(ClientError) in
            try await self.changeStoredAlert(id: alert.id) { document in
                guard document.isUnpublished, document.revision == alert.revision else { return false }
                document.isUnpublished = false
                return true
            }
        }
    }

    // MARK: Reports from outside

    /// Stores an alert that another system reports, and publishes it, once however often it is raised. Equal ones shortly after
    /// one another are one. One that a silence covers now is stored and not published; being raised again does not change
    /// that.
    package func raise(_ reported: AlertDocument) async throws(ClientError) -> RaisedAlerts {
        var alert = reported
        let nowMs = EnergyTime.nowMs()
        alert.isSilenced = try await silences().contains { $0.silence.covers(reported, at: nowMs) }
        guard try await admit(alert) != .suppress else { return RaisedAlerts(suppressed: 1) }
        var marked = alert
        marked.isUnpublished = !alert.isSilenced
        let key = EnergyKeys.alert(id: alert.id)
        guard let answer = try await documents.create(marked, at: key) else { return RaisedAlerts() }
        if !answer.applied {
            guard let present = try documents.decode(AlertDocument.self, VersionedValue(answer.current)?.value, key),
                present.isUnpublished
            else { return RaisedAlerts(repeated: 1) }
            marked = present
        }
        let raised = marked.isUnpublished ? try await publish([marked]) : RaisedAlerts(silenced: 1)
        try await clearMarks(of: raised.published)
        try await trimNotifications(afterStoring: raised.stored, isInBackground: false)
        return raised
    }

    /// Decides about an alert; an accepted one has taken the last one's place when this returns.
    private func admit(_ alert: AlertDocument) async throws(ClientError) -> LastAlert.Decision {
        let key = EnergyKeys.lastAlert(floor: alert.piano, type: alert.type)
        let mark = LastAlert(id: alert.id, timestampMs: alert.timestampMs, isSilenced: alert.isSilenced)
        var decision = LastAlert.Decision.suppress
        try await documents.update(LastAlert.self, at: key) { last in
            decision = LastAlert.decide(
                id: alert.id, timestampMs: alert.timestampMs, isSilenced: alert.isSilenced,
                last: last, windowMs: settings.rules.notifications.suppressMs)
            return decision == .accept ? mark : nil
        }
        return decision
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
        var document = try await documents.read(AlertDocument.self, at: EnergyKeys.alert(id: id))
        document?.isUnpublished = false
        return document
    }

    /// Changes an alert by compare-and-set until it is done; `change` says whether there is anything to change. Who has heard of an
    /// alert by its event may be faster than the alert's document, and waits for it.
    private func changeAlert(
        id: String, _ change: @Sendable (inout AlertDocument) -> Bool
    ) async throws(ClientError) -> (document: AlertDocument?, changed: Bool) {
        for _ in 0..<settings.casAttemptsMax {
            let answer = try await changeStoredAlert(id: id, change)
            guard answer.document == nil, try await hasJustBegun(id) else { return answer }
            try? await Task.sleep(for: .milliseconds(settings.newAlertPauseMs))
        }
        return (nil, false)
    }

    /// Whether the floor's state has an alert that is being reported.
    private func hasJustBegun(_ id: String) async throws(ClientError) -> Bool {
        guard let floor = AlertID(id)?.piano else { return false }
        return try await detectorDocument(floor: floor)?.alerts?.contains { $0.id == id && $0.isNew } ?? false
    }

    private func changeStoredAlert(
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
        document?.isUnpublished = false
        return (document, isChanged)
    }

    /// The newest alerts, as many as are kept. All are looked at, since their keys are in the order of floors.
    func newestAlerts() async throws(ClientError) -> [AlertDocument] {
        let (kept, lasting) = (settings.notificationsMax, settings.lastingNotificationsMax)
        var newest: [AlertDocument] = []
        try await documents.forEach(AlertDocument.self, in: KeyPages(cluster, prefix: EnergyKeys.alertsPrefix)) {
            var alert = $1
            alert.isUnpublished = false
            newest.append(alert)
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

    /// Whether the change is the alert's beginning, which people are notified of.
    fileprivate var isNew: Bool { revision == 1 && cause == .began }

    /// Whether people would only hear again of what somebody takes care of.
    fileprivate var repeatsWhatIsAcknowledged: Bool { [.began, .reminder].contains(cause) && acknowledgedBy != nil }
}
