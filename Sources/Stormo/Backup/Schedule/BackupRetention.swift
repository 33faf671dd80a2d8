import ArgumentParser

/// The backups that pruning keeps: the newest of each of the last minutes, hours, days and weeks that have one.
///
/// It counts periods and never reads the clock, so neither an outage nor a wrong date makes it delete more.
struct BackupRetention: Hashable, Sendable, ExpressibleByArgument {
    private static let periodsMs: [Character: UInt64] = [
        "m": 60_000, "h": 3_600_000, "d": 86_400_000, "w": 604_800_000,
    ]

    /// How long the last backup before an upgrade stays, in milliseconds. The earlier release can restore no later one.
    private static let wayBackMs: UInt64 = 14 * 86_400_000

    /// How many periods of each length, in milliseconds, keep a backup.
    private var counts: [UInt64: Int] = [:]

    /// Reads a list such as `60m,24h,14d,8w`.
    init?(argument: String) {
        for item in argument.split(separator: ",", omittingEmptySubsequences: false) {
            guard let periodMs = item.last.flatMap({ Self.periodsMs[$0] }), let count = Int(item.dropLast()), count > 0,
                counts.updateValue(count, forKey: periodMs) == nil
            else { return nil }
        }
    }

    /// Returns the backups to delete. `verified` always stays, and so do those without its cluster's id and those of later releases.
    func surplus(of backups: [BackupFolder.Entry], verified: BackupFolder.Entry) -> [BackupFolder.Entry] {
        guard let id = verified.manifest.clusterId else { return [] }
        let own = backups.filter { $0.manifest.clusterId == id && !$0.manifest.isOfLaterRelease }
            .sorted { $1.isOlder(than: $0) }
        // A backup stays under all its names: one of them may be a link, or a copy that was never finished.
        var kept: Set = [verified.manifest.startedMs]
        if let last = own.first(where: {
            BackupManifest.isEarlier($0.manifest.version, than: verified.manifest.version)
        }),
            verified.manifest.startedMs < last.manifest.startedMs + Self.wayBackMs
        {
            kept.insert(last.manifest.startedMs)
        }
        for (periodMs, count) in counts {
            var periods: Set<UInt64> = []
            for backup in own where periods.count < count {
                if periods.insert(backup.manifest.startedMs / periodMs).inserted {
                    kept.insert(backup.manifest.startedMs)
                }
            }
        }
        return own.filter { !kept.contains($0.manifest.startedMs) }
    }
}
