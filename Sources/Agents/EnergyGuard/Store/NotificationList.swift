import EnergyGuardRules

/// Which of the stored alerts somebody asks for; what is nil does not matter.
package struct NotificationFilter: Sendable {
    /// From this moment on, ms since 1970.
    package var sinceMs: Int64?
    /// True for those that somebody should still read, false for the others: read, or silenced.
    package var unread: Bool?
    /// Of this floor.
    package var piano: Int?
    /// Of one of these floors.
    package var floors: Set<Int>?
    /// Of this type.
    package var type: String?
    /// Of any type but this one.
    package var excludedType: String?
    /// That last, or that are over.
    package var state: AlertDocument.State?

    /// All of them.
    package init(sinceMs: Int64? = nil, unread: Bool? = nil) {
        self.sinceMs = sinceMs
        self.unread = unread
    }

    func includes(_ alert: AlertDocument) -> Bool {
        alert.timestampMs >= sinceMs ?? .min && alert.isUnread == unread ?? alert.isUnread
            && floors?.contains(alert.piano) != false
            && alert.piano == piano ?? alert.piano && alert.type == type ?? alert.type
            && alert.type != excludedType && (state == nil || alert.state == state)
    }
}

/// What the stored alerts look like from outside: newest first. Silent meters, which an outage makes by the thousand, leave room for all
/// else, also when they are back.
package enum NotificationList {
    /// The alerts that are kept, newest first.
    static func newest(_ alerts: [AlertDocument], kept: Int, lasting: Int = 0) -> [AlertDocument] {
        divided(alerts, kept: kept, lasting: lasting).kept
    }

    /// The newest alerts that fit the question.
    static func select(
        _ alerts: [AlertDocument], kept: Int, lasting: Int = 0, limit: Int,
        _ wanted: NotificationFilter = NotificationFilter()
    ) -> [AlertDocument] {
        Array(newest(alerts, kept: kept, lasting: lasting).lazy.filter(wanted.includes).prefix(max(0, limit)))
    }

    /// The alerts that are kept, newest first, and those for which there is no room. Beyond the newest, `kept`, there is room for `lasting`
    /// that last: people must be able to find and acknowledge them, however many come together.
    static func divided(
        _ alerts: [AlertDocument], kept: Int, lasting: Int = 0
    ) -> (kept: [AlertDocument], surplus: [AlertDocument]) {
        let sorted = alerts.sorted { isNewer($0.timestampMs, $0.id, $1.timestampMs, $1.id) }
        guard sorted.count > kept else { return (sorted, []) }
        var room = kept
        var isKept = [Bool](repeating: false, count: sorted.count)
        func keep(most: Int = .max, _ fits: (AlertDocument) -> Bool) {
            for index in sorted.indices.filter({ !isKept[$0] && fits(sorted[$0]) }).prefix(min(most, room)) {
                isKept[index] = true
                room -= 1
            }
        }
        keep(most: kept / 4) { isSilentMeter($0) && $0.state != .firing }
        keep { !isSilentMeter($0) }
        keep { $0.state != .firing }
        room += lasting
        keep { $0.state == .firing && !isSilentMeter($0) }
        keep { $0.state == .firing }
        return (
            sorted.indices.filter { isKept[$0] }.map { sorted[$0] },
            sorted.indices.filter { !isKept[$0] }.map { sorted[$0] }
        )
    }

    private static func isSilentMeter(_ alert: AlertDocument) -> Bool {
        alert.type == AlertType.noData.rawValue
    }

    private static func isNewer(_ aMs: Int64, _ aID: String, _ bMs: Int64, _ bID: String) -> Bool {
        aMs == bMs ? aID < bID : aMs > bMs
    }
}
