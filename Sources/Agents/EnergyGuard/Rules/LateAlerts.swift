/// Alerts about late readings: a meter delivers its backlog after an outage, or two readings arrive out of order.
///
/// They have a separate state machine, which runs in the late readings' own time, so that they neither end nor suppress the floor's
/// present alerts. Newer readings are known, so people hear of them as of what is over. An alert that people were notified of already is not
/// repeated.
struct LateAlerts: Equatable, Codable, Sendable {
    private var conditions: [AlertType: AlertCondition] = [:]
    /// Time of the last of these readings, and when it was received, ms since 1970.
    private var atMs: Int64 = 0
    private var receivedMs: Int64 = 0

    enum CodingKeys: String, CodingKey {
        case conditions
        case atMs = "at_ms"
        case receivedMs = "received_ms"
    }

    /// Judges a late reading. Where the alert that it speaks of still lasts, or has ended shortly before, `present` knows it.
    mutating func handle(
        _ checks: [LimitCheck], atMs: Int64, receivedMs: Int64, piano: Int,
        present: (AlertType) -> AlertCondition, isSilenced: (AlertType) -> Bool, settings: NotificationSettings
    ) -> [Alert] {
        (self.atMs, self.receivedMs) = (atMs, receivedMs)
        return checks.compactMap { check in
            let type = check.type
            guard conditions[type] != nil || check.isBeyond else { return nil }
            var condition = conditions[type] ?? AlertCondition()
            let judgement = condition.judge(check, atMs: atMs)
            if case .beyond(let finding) = judgement, present(type).covers(finding, atMs: atMs, settings: settings) {
                return nil
            }
            var change = condition.handle(
                judgement, atMs: atMs, subject: (piano, type), isSilenced: isSilenced(type), settings: settings)
            conditions[type] = condition
            change?.resolvedMs = atMs
            return change
        }
    }

    /// Ends what nobody has sent readings of for the time in which equal alerts are one; the newest reading says that it is over.
    mutating func end(receivedMs nowMs: Int64, piano: Int, settings: NotificationSettings) -> [Alert] {
        guard nowMs - receivedMs >= settings.suppressMs else { return [] }
        defer { conditions = [:] }
        return conditions.keys.sorted { $0.rawValue < $1.rawValue }.compactMap { type in
            conditions[type]?.handle(
                .cleared, atMs: atMs, subject: (piano, type), isSilenced: false, settings: settings)
        }
    }

    /// Whether there is nothing left to end.
    var isEmpty: Bool { conditions.isEmpty }

    /// Gives the alert of a type away, for a clock that was set back: what seemed late is the present.
    mutating func take(_ type: AlertType) -> AlertCondition? { conditions.removeValue(forKey: type) }
}
