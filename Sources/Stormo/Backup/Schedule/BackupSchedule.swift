import CommandKit
import Glibc
import QueueCore
import Settings
import StormoClient
import Wire

/// Saves a backup whenever a time of the schedule has passed since the cluster's last one. A lock lets several hosts share that.
struct BackupSchedule: Sendable {
    private static let lock = "stormo/backup"
    /// How long another host waits for one that has died during a backup, in milliseconds.
    private static let leaseMs: UInt64 = 30_000
    /// The pauses after failures. The longest also bounds every other sleep, so that a corrected clock takes effect.
    private static let pausesMs: ClosedRange<UInt64> = 2_000...300_000
    /// The pause while there is nothing to save, in milliseconds.
    private static let idlePauseMs: UInt64 = 10_000
    /// Times of the schedule among which its longest interval is looked for: a week of minutes.
    private static let surveyedTimes = 10_080

    private let client: StormoClient
    private let save: BackupSave
    private let times: CronExpression
    private let retention: BackupRetention?
    private let copier: BackupCopier?
    private let format: OutputOptions
    private let intervalMs: UInt64
    /// The time of day of this process's last backup, which the cluster may have failed to store.
    private var savedMs: UInt64 = 0
    /// Whether an earlier process may have left its last backup without a copy.
    private var mayOweCopy = true
    /// The last warning of a state that lasts, which is printed once.
    private var lastNotice: String?

    init(
        client: StormoClient, save: BackupSave, times: CronExpression, retention: BackupRetention?,
        copier: BackupCopier?,
        format: OutputOptions
    ) {
        self.format = format
        (self.client, self.save, self.times, self.retention, self.copier) = (client, save, times, retention, copier)
        let nowMs = client.timeOfDayMs
        let next = Array(
            times.timesInUTC(after: nowMs).prefix(Self.surveyedTimes).prefix { $0 < nowMs + 3_000 * 86_400_000 })
        intervalMs = zip(next, next.dropFirst()).map { $1 - $0 }.max() ?? 0
    }

    /// Returns when no node answers any more. Throws only `CancellationError`.
    mutating func runUntilDisconnected() async throws {
        var backoff = Backoff(pauseMs: Self.pausesMs)
        while true {
            var pauseMs: UInt64
            do {
                // A cluster with full disks may refuse this write, and must be saved all the same.
                try? await BackupStatus.expectBackups(everyMs: intervalMs, withCopies: copier != nil, in: client)
                pauseMs = try await waitMs()
                if pauseMs == 0 {
                    pauseMs = try await maySave() ? try await takeTurn() : Self.idlePauseMs
                } else if mayOweCopy {
                    try await makeUpForCopy()
                    pauseMs = 0
                }
                backoff.reset()
            } catch {
                try Task.checkCancellation()
                guard await !client.answeringNodes().isEmpty else {
                    try Task.checkCancellation()
                    return Console.warning("no node answers: \(error); connecting again")
                }
                await report(error, of: .saved)
                pauseMs = backoff.nextMs()
                Console.warning("the backup failed: \(error); the next attempt is in \(Text.duration(ms: pauseMs))")
            }
            try await Task.sleep(for: .milliseconds(min(pauseMs, Self.pausesMs.upperBound)))
        }
    }

    /// The time until the next backup; 0 if one is due.
    private func waitMs() async throws -> UInt64 {
        let ageMs = try await BackupStatus(from: client).ageMs ?? .max
        let nowMs = client.timeOfDayMs
        let lastMs = max(nowMs - min(nowMs, ageMs), savedMs <= nowMs ? savedMs : 0)
        let dueMs = times.timesInUTC(after: lastMs).first { _ in true } ?? .max
        return dueMs - min(dueMs, nowMs)
    }

    /// Returns false while there is nothing to save, and throws if the directory is another cluster's.
    private mutating func maySave() async throws -> Bool {
        switch try await SaveDecision.read(for: save, from: client) {
        case .save:
            return true
        case .wait(let reason):
            try? await BackupStatus.record(idle: reason, everyMs: intervalMs, in: client)
            warnOnce("no backup is saved yet: \(reason)")
            return false
        case .refuse(let error):
            throw error
        }
    }

    private mutating func warnOnce(_ notice: String) {
        if notice != lastNotice { Console.warning(notice) }
        lastNotice = notice
    }

    /// Tells the cluster, where `status` finds it. If that fails too, the step becomes overdue.
    private func report(_ error: any Error, of step: BackupStatus.Event) async {
        try? await BackupStatus.record(
            error: "\(ClientSession.person): \(error)", of: step, everyMs: intervalMs, in: client)
    }

    /// Copies the cluster's last backup if it is here, and its copy has failed or was interrupted.
    private mutating func makeUpForCopy() async throws {
        mayOweCopy = false
        guard copier != nil, let entry = save.folder.newest(ofCluster: try client.clusterIDText()) else { return }
        let last = try await BackupStatus(from: client).successes
        guard last[.saved]?.text == entry.name, last[.copied]?.text != entry.name, try await maySave() else { return }
        copyOffSite(entry)
    }

    /// Saves, prunes and begins the copy, unless another host is faster. Returns the pause before the next look at the schedule.
    private mutating func takeTurn() async throws -> UInt64 {
        let outcome = try await client.acquire(Self.lock, owner: ClientSession.person, ttlMs: Self.leaseMs, waitMs: 0)
        guard case .acquired(let held, _) = outcome else { return Self.leaseMs / 3 }
        // Two backups at once do no harm, so a lost lease stops nothing.
        let renewals = Task { [client] in
            while (try? await Task.sleep(for: .milliseconds(Self.leaseMs / 3))) != nil {
                _ = try? await client.renew(Self.lock, token: held.token, ttlMs: Self.leaseMs)
            }
        }
        let result: Result<BackupFolder.Entry?, any Error>
        do { result = .success(try await waitMs() == 0 ? try await saveAndPrune() : nil) } catch {
            result = .failure(error)
        }
        renewals.cancel()
        _ = try? await client.release(Self.lock, token: held.token)
        if let entry = try result.get() { copyOffSite(entry) }
        return 0
    }

    private mutating func saveAndPrune() async throws -> BackupFolder.Entry {
        let claim = try save.folder.claim()
        defer { close(claim) }
        let (entry, report): (BackupFolder.Entry, SavedBackup)
        do { (entry, report) = try await save.run(in: client, verifies: true) } catch {
            // The disk may be full of backups that are no longer wanted.
            if !Task.isCancelled { await pruneWithoutNewBackup() }
            throw error
        }
        savedMs = client.timeOfDayMs
        mayOweCopy = false
        format.print(
            report,
            lines: ["\(entry.path): \(report.summary); \(Text.size(bytes: report.writtenBytes ?? 0)) of it are new"])
        await prune(verified: entry)
        return entry
    }

    /// Prunes as of the newest backup that verifies. Damaged ones after it neither go nor displace a whole one.
    private mutating func pruneWithoutNewBackup() async {
        guard let retention, let id = try? client.clusterIDText() else { return }
        var own = save.folder.readableEntries().filter { $0.manifest.clusterId == id }.sorted { $0.isOlder(than: $1) }
        var damaged: Set<String> = []
        while let newest = own.last, !retention.surplus(of: own, verified: newest).isEmpty, !Task.isCancelled {
            if (try? await newest.verify()) != nil { return await prune(verified: newest, ignoring: damaged) }
            damaged.insert(own.removeLast().name)
        }
    }

    private mutating func prune(verified entry: BackupFolder.Entry, ignoring damaged: Set<String> = []) async {
        guard let retention else { return }
        do {
            let backups = try save.folder.entries().whole.filter { !damaged.contains($0.name) }
            for old in retention.surplus(of: backups, verified: entry) where copier?.needs(old) != true {
                try save.folder.remove(old)
                if format.output == .table { Console.line("\(old.path) is pruned") }
            }
            try? await BackupStatus.record(.pruned, of: entry.name, in: client)
            if backups.contains(where: { $0.manifest.clusterId != entry.manifest.clusterId }) {
                warnOnce(
                    "\(save.folder.path) has backups without this cluster's id, which are never pruned: "
                        + "find them with 'stormo backup list', and delete those that you no longer need")
            }
        } catch {
            await report(error, of: .pruned)
            Console.warning("old backups were not pruned: \(error)")
        }
    }

    private func copyOffSite(_ entry: BackupFolder.Entry) {
        copier?.add(entry) { [self] error in
            if let error {
                await report(error, of: .copied)
                return Console.warning("\(entry.path) was not copied: \(error)")
            }
            if format.output == .table { Console.line("\(entry.path) is copied") }
            try? await BackupStatus.record(.copied, of: entry.name, in: client)
        }
    }
}
