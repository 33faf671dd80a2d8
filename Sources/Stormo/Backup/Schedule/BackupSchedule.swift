import CommandKit
import QueueCore
import Settings
import StormoClient
import Wire

#if canImport(Glibc)
    import Glibc
#else
    import Musl
#endif

/// Saves a backup whenever a time of the schedule has passed since the cluster's last one. A lock lets several hosts share that.
struct BackupSchedule: Sendable {
    private static let lock = "stormo/backup"
    /// How long another host waits for one that has died during a backup, in milliseconds.
    private static let leaseMs: UInt64 = 30_000
    /// The pauses after failures. The longest also bounds every other sleep, so that a corrected clock takes effect.
    private static let pausesMs: ClosedRange<UInt64> = 2_000...300_000
    /// Times of the schedule among which its longest interval is looked for: a week of minutes.
    private static let surveyedTimes = 10_080

    private let client: StormoClient
    private let save: BackupSave
    private let times: CronExpression
    private let retention: BackupRetention?
    private let copy: CopyCommand?
    private let format: OutputOptions
    private let intervalMs: UInt64
    /// The time of day of this process's last backup, which the cluster may have failed to store.
    private var savedMs: UInt64 = 0

    init(
        client: StormoClient, save: BackupSave, times: CronExpression, retention: BackupRetention?, copy: CopyCommand?,
        format: OutputOptions
    ) {
        self.format = format
        (self.client, self.save, self.times, self.retention, self.copy) = (client, save, times, retention, copy)
        let nowMs = client.timeOfDayMs
        let next = Array(
            times.timesInUTC(after: nowMs).prefix(Self.surveyedTimes).prefix { $0 < nowMs + 3_000 * 86_400_000 })
        intervalMs = zip(next, next.dropFirst()).map { $1 - $0 }.max() ?? 0
    }

    /// Returns only by throwing `CancellationError`.
    mutating func run() async throws {
        var backoff = Backoff(pauseMs: Self.pausesMs)
        while true {
            var pauseMs: UInt64
            do {
                // A cluster with full disks may refuse this write, and must be saved all the same.
                try? await BackupStatus.expectBackups(everyMs: intervalMs, withCopies: copy != nil, in: client)
                pauseMs = try await waitMs()
                if pauseMs == 0 { pauseMs = try await takeTurn() }
                backoff.reset()
            } catch {
                try Task.checkCancellation()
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

    /// Saves, prunes and copies, unless another host is faster. Returns the pause before the next look at the schedule.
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
        if let entry = try result.get() { try await copyOffSite(entry) }
        return 0
    }

    private mutating func saveAndPrune() async throws -> BackupFolder.Entry {
        let claim = try save.folder.claim()
        defer { close(claim) }
        let (entry, report) = try await save.run(in: client, verifies: true)
        savedMs = client.timeOfDayMs
        format.print(
            report,
            lines: ["\(entry.path): \(report.summary); \(Text.size(bytes: report.writtenBytes ?? 0)) of it are new"])
        do {
            for old in retention?.surplus(of: try save.folder.entries().whole, verified: entry) ?? [] {
                try save.folder.remove(old)
                if format.output == .table { Console.line("\(old.path) is pruned") }
            }
        } catch { Console.warning("old backups were not pruned: \(error)") }
        return entry
    }

    /// A failure leaves the backup where it is, and the next backup is copied again.
    private func copyOffSite(_ entry: BackupFolder.Entry) async throws {
        guard let copy else { return }
        do {
            try await copy.run(on: entry.path)
            if format.output == .table { Console.line("\(entry.path) is copied") }
            try? await BackupStatus.record(.copied, of: entry.name, in: client)
        } catch {
            try Task.checkCancellation()
            Console.warning("\(entry.path) was not copied: \(error)")
        }
    }
}
