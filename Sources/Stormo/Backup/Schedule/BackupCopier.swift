import CommandKit
import StormoClient
import Synchronization

/// Copies backups off-site beside the schedule, one at a time. A newer backup takes the place of one that still waits.
final class BackupCopier: Sendable {
    /// Receives nil after a success.
    typealias Report = @Sendable (_ error: (any Error)?) async -> Void

    private typealias Job = (entry: BackupFolder.Entry, report: Report)

    private let command: CopyCommand
    private let jobs = Mutex<(waiting: Job?, running: String?)>((nil, nil))
    private let wakeUps = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))

    init(_ command: CopyCommand) { self.command = command }

    /// Whether a copy reads the folder, or is about to. Such a backup must not be pruned.
    func needs(_ entry: BackupFolder.Entry) -> Bool {
        jobs.withLock { $0.running == entry.name || $0.waiting?.entry.name == entry.name }
    }

    func add(_ entry: BackupFolder.Entry, report: @escaping Report) {
        jobs.withLock { $0.waiting = (entry, report) }
        wakeUps.continuation.yield()
    }

    /// Runs until it is cancelled, which also stops the command. A failure leaves the backup where it is.
    func run() async {
        for await _ in wakeUps.stream {
            let next = jobs.withLock { jobs in
                jobs.running = jobs.waiting?.entry.name
                return jobs.waiting.take()
            }
            guard let (entry, report) = next else { continue }
            do {
                try await command.run(on: entry.path, clusterID: entry.manifest.owner)
                await report(nil)
            } catch {
                if !Task.isCancelled { await report(error) }
            }
            jobs.withLock { $0.running = nil }
        }
    }
}
