/// One floor's alert of one type: the state machine that all rules share.
///
/// calm → pending → firing → resolved (calm again). Every reading is evaluated, whatever people want to hear of.
/// Silences, the suppression of equal alerts, acknowledgements and reminders decide about notifications only: an alert
/// that lasts until such a window ends is notified then.
///
/// Two alerts of one floor and type within the suppression window are equal, unless the later one is more severe. Equal alerts are
/// one: it goes on, and people are notified again when it outlasts the window. So a load that goes up and down all the time is one
/// line in the list, which says at each moment whether the limit is exceeded. The window runs in the readings' own time, so that a
/// replay at a hundred times the speed notifies of the same alerts. Silences run by the clock: they say until when people want to
/// be left alone.
package struct AlertCondition: Equatable, Sendable {
    /// What one reading says about the alert.
    package enum Judgement: Equatable, Sendable {
        /// The value is beyond the limit, or far from the pattern.
        case beyond(Alert.Finding)
        /// The value has come back by the hysteresis.
        case cleared
        /// Neither: between the limit and the hysteresis, or nothing is known.
        case undecided

        /// Whether it speaks for an alert.
        var isBeyond: Bool { if case .beyond = self { true } else { false } }
    }

    /// Seconds ahead that alerts of one second may be named by; a clock that was set back by more begins again.
    private static let namesAhead: Int64 = 60

    private(set) var episode: AlertEpisode?
    /// When people were last notified of an alert of this floor and type, by the readings' time, and how bad it was.
    private var notifiedMs: Int64?
    private var notifiedSeverity: AlertSeverity?
    /// The last alert that is over, and when that was.
    private var ended: AlertEpisode?
    private var endedMs: Int64?
    /// The values that are beyond the limit; nil if there are none, and for alerts that are not about a limit.
    private var breaches: LimitBreaches?

    /// Nothing has happened.
    package init() {}

    /// Whether there is nothing to remember at a moment of the readings' time.
    func isIdle(atMs: Int64, settings: NotificationSettings) -> Bool {
        guard episode == nil, breaches == nil else { return false }
        return [notifiedMs, endedMs].allSatisfy {
            $0.map { atMs - $0 >= max(1_000, settings.suppressMs) } ?? true
        }
    }

    /// Whether the alert is firing, and known to people or a silence.
    package var isFiring: Bool { episode.map { $0.revision > 0 } ?? false }

    /// When people are reminded of it, by the readings' time in ms since 1970; nil for never.
    func remindAtMs(settings: NotificationSettings) -> Int64? {
        guard settings.remindMs > 0, let notifiedMs = episode?.notifiedMs else { return nil }
        return notifiedMs + settings.remindMs
    }

    /// Whether there is an alert that people should be notified of as soon as a window ends, or of which they know less than there is.
    package var isWaiting: Bool { episode?.isWaiting ?? false }

    /// Whether an alert lasts that had begun by a moment of the past.
    func isGoingOn(atMs: Int64) -> Bool { episode.map { $0.startedMs <= atMs } ?? false }

    /// Whether people know of something as bad as `finding` from the time around a moment of the past.
    func covers(_ finding: Alert.Finding, atMs: Int64, settings: NotificationSettings) -> Bool {
        guard let notifiedSeverity, let beganMs = (episode ?? ended)?.startedMs, finding.severity <= notifiedSeverity
        else { return false }
        let isBehind = episode == nil && atMs - (endedMs ?? beganMs) >= settings.suppressMs
        return beganMs - atMs < settings.suppressMs && !isBehind
    }

    /// Returns what a reading at `atMs` means for the alert about a limit, and remembers its breaches.
    mutating func judge(_ check: LimitCheck, atMs: Int64) -> Judgement {
        guard check.isBeyond || breaches != nil || episode != nil else { return .cleared }
        var current = breaches ?? LimitBreaches(alertSinceMs: episode?.startedMs)
        let judgement = current.judge(check, atMs: atMs)
        breaches = current.isEmpty ? nil : current
        return judgement
    }

    /// Judges one reading at `atMs`, its time. The changes are in order; `subject` names floor and type.
    mutating func handle(
        _ judgement: Judgement, atMs: Int64, subject: (piano: Int, type: AlertType), isSilenced: Bool,
        settings: NotificationSettings
    ) -> Alert? {
        switch judgement {
        case .beyond(let finding):
            if episode == nil,
                let known = ended(like: finding, atMs: atMs, isSilenced: isSilenced, settings: settings)
            {
                episode = known
                episode?.resume(with: finding)
                return reopen(atMs: atMs, subject: subject)
            }
            if episode == nil {
                episode = AlertEpisode(startedMs: newStartMs(atMs: breaches?.sinceMs ?? atMs), finding: finding)
            }
            episode?.add(finding)
        case .cleared:
            guard var current = episode else { return nil }
            episode = nil
            guard current.revision > 0 else { return nil }
            let change = current.report(.resolved, atMs: atMs, subject: subject)
            (ended, endedMs) = (current, atMs)
            return change
        case .undecided: break
        }
        return notification(atMs: atMs, subject: subject, isSilenced: isSilenced, settings: settings)
    }

    /// Notes that the alert lasts, which people have heard of as over; nil when there is none.
    mutating func reopen(atMs: Int64, subject: (piano: Int, type: AlertType)) -> Alert? {
        isFiring ? episode?.report(.reopened, atMs: atMs, subject: subject) : nil
    }

    /// Lets the next reading beyond the limit be notified at once.
    mutating func endSuppression() { notifiedMs = nil }

    /// The alert that was over shortly before, when a new one would be equal to it and nobody is to be notified now.
    private func ended(
        like finding: Alert.Finding, atMs: Int64, isSilenced: Bool, settings: NotificationSettings
    ) -> AlertEpisode? {
        guard let ended, let endedMs, abs(atMs - endedMs) < settings.suppressMs,
            finding.severity <= ended.finding.severity,
            isSilenced || isKnown(finding, atMs: atMs, settings: settings)
        else { return nil }
        return ended
    }

    /// Alerts are distinguished by the second in which they began: the next ones of the same second get those behind it.
    private func newStartMs(atMs: Int64) -> Int64 {
        guard let second = ended.map({ $0.startedMs / 1_000 }), (0..<Self.namesAhead).contains(second - atMs / 1_000)
        else { return atMs }
        return (second + 1) * 1_000
    }

    /// What people are notified of now, if anything.
    private mutating func notification(
        atMs: Int64, subject: (piano: Int, type: AlertType), isSilenced: Bool, settings: NotificationSettings
    ) -> Alert? {
        guard var current = episode, max(0, atMs - current.startedMs) >= settings.pendingMs(of: subject.type),
            let cause = cause(current, of: subject.type, atMs: atMs, settings: settings)
        else { return nil }
        // With a silence it is noted once, so that it is in the list; due again as soon as the silence is over.
        if isSilenced, current.revision > 0 { return nil }
        let change = current.report(isSilenced ? .silenced : cause, atMs: atMs, subject: subject)
        episode = current
        if !isSilenced { (notifiedMs, notifiedSeverity) = (atMs, current.finding.severity) }
        return change
    }

    private func cause(_ current: AlertEpisode, of type: AlertType, atMs: Int64, settings: NotificationSettings)
        -> Alert.Cause?
    {
        if current.isWorseThanNotified { return .escalated }
        guard let knownMs = current.notifiedMs, !current.hasUnknownReturn else {
            return isKnown(current.finding, atMs: atMs, settings: settings) ? nil : .began
        }
        // An idle day ends by itself, and waste is judged once a day, so one notification is enough.
        guard type != .idleDay, type != .waste else { return nil }
        return settings.remindMs > 0 && atMs - knownMs >= settings.remindMs ? .reminder : nil
    }

    /// Whether people were notified of something as bad within the suppression window.
    private func isKnown(_ finding: Alert.Finding, atMs: Int64, settings: NotificationSettings) -> Bool {
        guard let notifiedMs, let notifiedSeverity else { return false }
        return abs(atMs - notifiedMs) < settings.suppressMs && finding.severity <= notifiedSeverity
    }
}

// A floor's state is written with every batch of readings, so its names are short. They do not change.
extension AlertCondition: Codable {
    enum CodingKeys: String, CodingKey {
        case episode
        case notifiedMs = "notified_ms"
        case notifiedSeverity = "notified"
        case ended
        case endedMs = "ended_ms"
        case breaches
    }
}

/// When people are notified of alerts.
package struct NotificationSettings: Equatable, Sendable {
    /// Alerts of one floor and type less than this apart are equal, ms of the readings' time, unless the later one is
    /// more severe (`NOTIFY_SUPPRESS_SECS`, 60 s).
    package var suppressMs: Int64 = 60_000

    /// After this time an alert that lasts and that nobody has acknowledged is notified again, ms of the readings' time; 0
    /// for never. Four hours: twice in a working day.
    package var remindMs: Int64 = 4 * 3_600_000

    /// How long an unusual pattern must last before it is an alert, ms. Limits have their own durations.
    package var patternPendingMs: Int64 = 0

    package init() {}

    /// How long a condition must last before it is an alert.
    func pendingMs(of type: AlertType) -> Int64 {
        switch type {
        case .patternOutlierKw, .patternOutlierAmp, .patternOutlierVolt, .patternOutlierDkwh: patternPendingMs
        case .kwOver, .ampOver, .voltOver, .voltUnder, .kwUnder, .ampUnder, .dkwhOver, .noData, .idleDay, .waste: 0
        }
    }
}
