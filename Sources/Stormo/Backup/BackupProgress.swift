import CommandKit
import Settings
import Synchronization
import Wire
import WireTransport

/// Counts what a backup or a restore has done, for the line that shows it and for the report.
final class BackupProgress: Sendable {
    struct Counts: Sendable, Hashable {
        var keys: UInt64 = 0
        var records: UInt64 = 0
        var bytes: UInt64 = 0
    }

    private let counts = Mutex(Counts())
    private let startedMs = SystemClock.monotonicMs

    var current: Counts { counts.withLock { $0 } }

    /// Since the beginning, in milliseconds.
    var elapsedMs: UInt64 { max(1, SystemClock.monotonicMs - startedMs) }

    func add(keys: UInt64 = 0, records: UInt64 = 0, bytes: Int) {
        counts.withLock {
            $0.keys += keys
            $0.records += records
            $0.bytes += UInt64(bytes)
        }
    }

    func reset() { counts.withLock { $0 = Counts() } }

    /// `12,000 keys · 3,400,000 records · 512 MiB · 85 MiB/s`.
    var text: String {
        let counts = current
        return [
            "\(Text.grouped(Double(counts.keys))) keys", "\(Text.grouped(Double(counts.records))) records",
            Text.size(bytes: counts.bytes), "\(Text.size(bytes: counts.bytes * 1_000 / elapsedMs))/s",
        ].joined(separator: LiveLine.separator)
    }

    /// Shows the line until `body` has ended.
    func show<Result: Sendable>(_ what: String, _ body: @Sendable @escaping () async throws -> Result) async throws
        -> Result
    {
        try await withThrowingTaskGroup(of: Result?.self) { group in
            group.addTask { try await body() }
            group.addTask {
                var line = LiveLine(isPatient: true)
                defer { line.clear() }
                while !Task.isCancelled {
                    line.show("\(what)\(LiveLine.separator)\(self.text)")
                    try? await Task.sleep(for: .milliseconds(500))
                }
                return nil
            }
            defer { group.cancelAll() }
            while let result = try await group.next() {
                if let result { return result }
            }
            throw CancellationError()
        }
    }
}
