import Settings
package import StormoClient

/// Judges the steps of scheduled backups. A step is a problem when it has missed two of its times, or has failed and never
/// succeeded. Any other failure is a note, because the next attempt may succeed.
package struct BackupHealth {
    package private(set) var problems: [Problem] = []
    package private(set) var notes: [String] = []

    /// Finds nothing if the status is unknown.
    package init(_ status: BackupStatus?) {
        guard let status else { return }
        if let damage = status.damage {
            notes.append(
                "a backup found damage in earlier ones \(Text.duration(ms: damage.ageMs)) ago (\(damage.text))")
        }
        guard let intervalMs = status.intervalMs else {
            if status.scheduleAgeMs != nil, status.ageMs ?? .max > BackupStatus.intervalKeptMs {
                notes.append("no backup was saved for over a week, and 'stormo backup run' no longer runs")
            }
            return
        }
        if status.isIdle, let idle = status.idle {
            notes.append("scheduled backups wait: \(idle.text)")
            return
        }
        func isOverdue(_ ageMs: UInt64?) -> Bool {
            guard let ageMs else { return false }
            return min(ageMs, status.idle?.ageMs ?? .max) > 2 * intervalMs
        }
        addFinding(of: .saved, in: status, isOverdue: isOverdue(status.ageMs ?? status.scheduleAgeMs))
        // Without new backups there is nothing to copy, which is no second problem.
        if status.copyAgeMs != nil, problems.isEmpty || status.errors[.copied] != nil {
            addFinding(of: .copied, in: status, isOverdue: isOverdue(status.copyAgeMs))
        }
        if status.haveCopiesEnded { notes.append("no backup was copied off-site for over a week") }
        // An error from before the last backup belongs to a schedule that no longer prunes.
        if let error = status.errors[.pruned], error.ageMs <= status.ageMs ?? .max {
            addFinding(of: .pruned, in: status, isOverdue: isOverdue(status.successes[.pruned]?.ageMs))
        }
    }

    private mutating func addFinding(of event: BackupStatus.Event, in status: BackupStatus, isOverdue: Bool) {
        let step =
            switch event {
            case .saved: "backup"
            case .pruned: "pruning of backups"
            case .copied: "off-site copy of a backup"
            }
        let success = status.successes[event]
        let state =
            success.map { "the last \(step) is \(Text.duration(ms: $0.ageMs)) old" } ?? "no \(step) has succeeded"
        let log = "(journalctl -u stormo-backup)"
        if let error = status.errors[event] {
            let text = "\(state), and an attempt failed \(Text.duration(ms: error.ageMs)) ago (\(error.text))"
            guard isOverdue || success == nil else { return notes.append(text) }
            let fix = "remove the cause; 'stormo backup run' tries again, and its log has the details \(log)"
            problems.append(Problem(.backupFailing, text, fix: fix))
        } else if isOverdue {
            let (cause, remedy) =
                event == .copied
                ? ("the copy is slow, or the schedule has lost its --then", "check BACKUP_THEN on its host")
                : ("it is stopped, stuck or cannot connect", "start it")
            let text = "\(state), and 'stormo backup run' reports no error, so \(cause)"
            problems.append(Problem(.backupFailing, text, fix: "\(remedy), or read its log \(log)"))
        }
    }
}
