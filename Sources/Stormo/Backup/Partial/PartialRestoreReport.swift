import CommandKit
import Settings
import Wire

/// What a partial restore has done, or would do in a dry run.
struct PartialRestoreReport: Encodable, Sendable {
    /// The selected keys, counted by outcome.
    struct Keys: Encodable, Sendable {
        enum Outcome: Sendable {
            case created, replaced, unchanged, kept, expired
        }

        private static let examplesMax = 10

        private(set) var created = 0
        private(set) var replaced = 0
        private(set) var unchanged = 0
        /// Keys that differ from the backup and were left alone.
        private(set) var kept = 0
        private(set) var expired = 0
        /// The first keys that were kept or replaced.
        private(set) var differing: [String] = []

        mutating func add(_ outcome: Outcome, _ key: Key) {
            switch outcome {
            case .created: created += 1
            case .replaced: replaced += 1
            case .unchanged: unchanged += 1
            case .kept: kept += 1
            case .expired: expired += 1
            }
            if outcome == .kept || outcome == .replaced, differing.count < Self.examplesMax {
                differing.append(PrintedBytes.line(key.bytes))
            }
        }

        fileprivate var lines: [String] {
            let counts = [
                (created, "created"), (replaced, "replaced"), (unchanged, "unchanged"), (kept, "kept"),
                (expired, "expired"),
            ]
            var lines = ["keys: " + counts.map { "\(Text.grouped(Double($0.0))) \($0.1)" }.joined(separator: ", ")]
            guard !differing.isEmpty else { return lines }
            let more = kept + replaced > differing.count ? ", …" : ""
            lines.append("  different from the backup: \(differing.joined(separator: ", "))\(more)")
            if kept > 0 { lines.append("  --overwrite replaces the kept keys") }
            return lines
        }
    }

    /// What happens to a topic or a queue.
    enum Action: String, Encodable, Sendable {
        case created, completed, replaced, unchanged
    }

    /// A topic or a queue.
    struct Item: Encodable, Sendable {
        let name: String
        /// Its name in the cluster.
        let target: String
        let action: Action
        /// The records that the backup has of a topic.
        var records: UInt64?
        /// The same for its delayed records and its schedules.
        var delayed: Int?
        var schedules: [String]?

        fileprivate func line(_ kind: String) -> String {
            var parts = [action.rawValue]
            if let records { parts.append("\(Text.grouped(Double(records))) records") }
            if let delayed, delayed > 0 { parts.append("\(Text.grouped(Double(delayed))) delayed") }
            parts += (schedules ?? []).map { "schedule \($0)" }
            return "\(kind) \(name)\(target == name ? "" : " as \(target)"): \(parts.joined(separator: ", "))"
        }
    }

    /// The backup's name.
    let name: String
    let dryRun: Bool
    var keys: Keys?
    var topics: [Item] = []
    var queues: [Item] = []
    var warnings: [String] = []

    var lines: [String] {
        var lines = [dryRun ? "dry run with backup \(name); nothing was changed" : "restored from backup \(name)"]
        lines += keys?.lines ?? []
        lines += topics.map { $0.line("topic") }
        lines += queues.map { $0.line("queue") }
        let losses = topics.filter { $0.action == .replaced }.map {
            "replacing topic \($0.target) deletes its records that the backup does not have"
        }
        return lines + (losses + warnings).map { "warning: \($0)" }
    }
}
