import Wire

/// What the cluster knows of its own backups. Each field is one system key, whose version gives the time.
package struct BackupStatus: Hashable, Sendable {
    /// The end of a step.
    package enum Event: String, CaseIterable, Sendable {
        case saved
        case pruned
        /// The command of `backup run --then` has succeeded.
        case copied

        fileprivate var key: Key { SystemKeys.backup.key(rawValue) }
        fileprivate var errorKey: Key { SystemKeys.backup.key("error/\(rawValue)") }
    }

    /// The text of one key.
    package struct Report: Hashable, Sendable {
        package let text: String
        /// Since it was written, in milliseconds.
        package let ageMs: UInt64

        package init(_ text: String, ageMs: UInt64) {
            self.text = text
            self.ageMs = ageMs
        }
    }

    private static let intervalKey = SystemKeys.backup.key("interval")
    private static let scheduledKey = SystemKeys.backup.key("scheduled")
    private static let idleKey = SystemKeys.backup.key("idle")
    private static let damageKey = SystemKeys.backup.key("damage")
    private static let reportBytesMax = 1_024
    /// How long a schedule counts as idle after it has said so, in milliseconds. It says so several times in this period.
    private static let idleMsMax: UInt64 = 60_000
    /// How long an interval outlasts two missed backups, in milliseconds. A schedule that was given up is then forgotten.
    package static let intervalKeptMs: UInt64 = 7 * 86_400_000

    /// The name of the backup with which each step last succeeded.
    package var successes: [Event: Report] = [:]
    /// The last error of each step that has not succeeded since.
    package var errors: [Event: Report] = [:]
    /// Why the schedule last had nothing to save.
    package var idle: Report?
    /// The damage that a backup of the last week has found in its predecessor.
    package var damage: Report?
    /// Since the schedule began, in milliseconds; nil if there was none, or only one of a release before 0.6.0.
    package var scheduleAgeMs: UInt64?
    /// Since the last backup was copied, or else since copies are expected; nil if they are not. Like a schedule, copies are
    /// expected until a week after two missed ones.
    package var copyAgeMs: UInt64?
    /// Whether copies were once expected, and no longer are.
    package var haveCopiesEnded = false
    /// The longest time between two scheduled backups; nil without a schedule.
    package var intervalMs: UInt64?

    /// Since the last backup was saved, in milliseconds; nil if none was.
    package var ageMs: UInt64? { successes[.saved]?.ageMs }

    /// Whether the schedule runs, and has nothing to save at present.
    package var isIdle: Bool {
        guard let idle else { return false }
        return idle.ageMs < min(Self.idleMsMax, ageMs ?? .max, errors[.saved]?.ageMs ?? .max)
    }

    package init() {}

    /// Reads the keys.
    package init(from client: StormoClient) async throws(ClientError) {
        let items = try await client.scanAll(prefix: SystemKeys.backup.key().description)
        let nowMs = client.router.nowMs
        func report(_ key: Key) -> Report? {
            guard let item = items.first(where: { $0.key == key }), let stored = VersionedValue(item.cell) else {
                return nil
            }
            let ageMs = nowMs - min(nowMs, item.cell.version.time.milliseconds)
            return Report(String(decoding: stored.value, as: UTF8.self), ageMs: ageMs)
        }
        for event in Event.allCases {
            if let success = report(event.key), !success.text.isEmpty { successes[event] = success }
            // Older releases record a success without deleting the error, so the times decide.
            if let error = report(event.errorKey), error.ageMs <= report(event.key)?.ageMs ?? .max {
                errors[event] = error
            }
        }
        idle = report(Self.idleKey)
        damage = report(Self.damageKey)
        scheduleAgeMs = report(Self.scheduledKey)?.ageMs
        intervalMs = report(Self.intervalKey).flatMap { UInt64($0.text) }
        guard let copy = report(Event.copied.key) else { return }
        haveCopiesEnded =
            errors[.copied] == nil && intervalMs.map { copy.ageMs > Self.ttlMs(forIntervalMs: $0) } == true
        copyAgeMs = haveCopiesEnded ? nil : copy.ageMs
    }

    /// Stores that a step of the named backup has ended now.
    package static func record(_ event: Event, of backup: String, in client: StormoClient) async throws(ClientError) {
        try await client.put(event.key, Array(backup.utf8))
    }

    /// Stores why a step has failed now. It expires with the schedule.
    package static func record(error: String, of event: Event, everyMs intervalMs: UInt64, in client: StormoClient)
        async throws(ClientError)
    {
        let text = error.cut(toBytes: reportBytesMax)
        try await client.put(event.errorKey, Array(text.utf8), ttlMs: ttlMs(forIntervalMs: intervalMs))
    }

    /// Stores for a week that earlier backups are damaged.
    package static func record(damage: String, in client: StormoClient) async throws(ClientError) {
        try await client.put(damageKey, Array(damage.cut(toBytes: reportBytesMax).utf8), ttlMs: intervalKeptMs)
    }

    /// Stores why there is nothing to save now, so that no backup counts as missed.
    package static func record(idle reason: String, everyMs intervalMs: UInt64, in client: StormoClient)
        async throws(ClientError)
    {
        let text = reason.cut(toBytes: reportBytesMax)
        try await client.put(idleKey, Array(text.utf8), ttlMs: ttlMs(forIntervalMs: intervalMs))
    }

    /// Stores or renews a schedule. The ages of its steps count from now until their first success, so that a step which never
    /// ends is noticed too.
    package static func expectBackups(everyMs intervalMs: UInt64, withCopies: Bool, in client: StormoClient)
        async throws(ClientError)
    {
        _ = try await client.compareAndSet(scheduledKey, [], if: .absent)
        try await client.put(intervalKey, Array(String(intervalMs).utf8), ttlMs: ttlMs(forIntervalMs: intervalMs))
        if withCopies { _ = try await client.compareAndSet(Event.copied.key, [], if: .absent) }
    }

    private static func ttlMs(forIntervalMs intervalMs: UInt64) -> UInt64 {
        min(2 * intervalMs + intervalKeptMs, WireLimits.ttlMsRange.upperBound)
    }
}
