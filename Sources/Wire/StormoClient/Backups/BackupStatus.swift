import Wire

/// What the cluster knows of its own backups. Each field is one system key, whose version gives the time.
package struct BackupStatus: Hashable, Sendable {
    /// The end of a step.
    package enum Event: String, Sendable {
        case saved
        /// The command of `backup run --then` has succeeded.
        case copied
    }

    private static let intervalKey = SystemKeys.backup.key("interval")
    /// How long an interval outlasts two missed backups, in milliseconds. A schedule that was given up is then forgotten.
    private static let intervalKeptMs: UInt64 = 7 * 86_400_000

    /// Since the last backup was saved, in milliseconds; nil if none was.
    package var ageMs: UInt64?
    /// Since the last backup was copied; nil if none was.
    package var copyAgeMs: UInt64?
    /// The longest time between two scheduled backups; nil without a schedule.
    package var intervalMs: UInt64?

    package init() {}

    /// Reads the keys.
    package init(from client: StormoClient) async throws(ClientError) {
        let items = try await client.scanAll(prefix: SystemKeys.backup.key().description)
        let nowMs = client.router.nowMs
        func age(of event: Event) -> UInt64? {
            items.first { $0.key == SystemKeys.backup.key(event.rawValue) }
                .map { nowMs - min(nowMs, $0.cell.version.time.milliseconds) }
        }
        (ageMs, copyAgeMs) = (age(of: .saved), age(of: .copied))
        intervalMs = items.first { $0.key == Self.intervalKey }.flatMap { VersionedValue($0.cell) }
            .flatMap { UInt64(String(decoding: $0.value, as: UTF8.self)) }
    }

    /// Stores that a step of the named backup has ended now.
    package static func record(_ event: Event, of backup: String, in client: StormoClient) async throws(ClientError) {
        try await client.put(SystemKeys.backup.key(event.rawValue), Array(backup.utf8))
    }

    /// Stores or renews a schedule. The age of its copies counts from now until the first one, so that a command which never
    /// succeeds is noticed too.
    package static func expectBackups(everyMs intervalMs: UInt64, withCopies: Bool, in client: StormoClient)
        async throws(ClientError)
    {
        let ttlMs = min(2 * intervalMs + intervalKeptMs, WireLimits.ttlMsRange.upperBound)
        try await client.put(intervalKey, Array(String(intervalMs).utf8), ttlMs: ttlMs)
        let copied = SystemKeys.backup.key(Event.copied.rawValue)
        if withCopies {
            _ = try await client.compareAndSet(copied, [], if: .absent)
        } else {
            try await client.delete(copied)
        }
    }
}
