import Settings
import StormoClient

extension BackupStatus {
    /// Names the steps of scheduled backups that have missed two of their times.
    var notes: [String] {
        guard let intervalMs else { return [] }
        return [("backup", ageMs), ("off-site copy of a backup", copyAgeMs)].compactMap { step, ageMs in
            guard let ageMs, ageMs > 2 * intervalMs else { return nil }
            return "the last \(step) is \(Text.duration(ms: ageMs)) old: the log of 'stormo backup run' names the cause"
        }
    }
}
