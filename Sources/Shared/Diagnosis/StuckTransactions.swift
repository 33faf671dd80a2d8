import Settings
import StormoClient
import Wire

extension Problem {
    /// Longer than a node's death and the election after it, in milliseconds.
    static let stuckMsMin: UInt64 = 10_000
}

/// Names what waits for unfinished transactions, and what would free it.
struct StuckTransactions {
    private static let namesMax = 5

    private let answers: ClusterAnswers
    private let labels: NodeLabels

    init(_ answers: ClusterAnswers, _ labels: NodeLabels) { (self.answers, self.labels) = (answers, labels) }

    var problems: [Problem] {
        let waits = answers.waits.sorted { $0.key < $1.key }
        let votes = waits.flatMap(\.value.votes).filter { $0.ageMs >= Problem.stuckMsMin }
        let named = [
            waits.first { !$0.value.migrationObstacle.isEmpty }.map { migration(at: $0, $1.migrationObstacle) },
            undecided(votes.filter { !$0.isCommitted }),
            unpublished(votes.filter { $0.isCommitted && !$0.partitions.isEmpty }),
        ].compactMap(\.self)
        return named.isEmpty ? [counted(votes)].compactMap(\.self) : named
    }

    private func migration(at node: NodeID, _ obstacle: String) -> Problem {
        Problem(
            .transactionStuck,
            "\(labels[node]) takes no transactions until those of the earlier release are finished: \(obstacle)",
            fix: "start the missing nodes and make all partitions writable, or delete the topics that cannot be saved")
    }

    private func undecided(_ votes: [TransactionWaits.Vote]) -> Problem? {
        guard let ageMs = votes.map(\.ageMs).max() else { return nil }
        let (keys, partitions) = (Self.list(votes.flatMap(\.keys).compactMap(Self.name(of:))), partitions(of: votes))
        let effects = [keys.map { "lock \($0)" }, partitions.map { "hold back the retention of \($0)" }].compactMap(
            \.self)
        return Problem(
            .transactionStuck,
            "transactions have been undecided for up to \(Text.duration(ms: ageMs))"
                + (effects.isEmpty ? "" : ", and \(effects.joined(separator: " and "))"),
            fix: remedy(for: votes))
    }

    private func unpublished(_ votes: [TransactionWaits.Vote]) -> Problem? {
        guard let ageMs = votes.map(\.ageMs).max(), let partitions = partitions(of: votes) else { return nil }
        return Problem(
            .transactionStuck,
            "records of committed transactions have waited for up to \(Text.duration(ms: ageMs)) for \(partitions)",
            fix: "make those partitions writable, and the nodes publish the records by themselves")
    }

    /// Each voter of a transaction reports it, so the largest count is a lower bound.
    private func counted(_ votes: [TransactionWaits.Vote]) -> Problem? {
        let statistics = answers.reportingNodes.map(\.statistics)
        guard let ageMs = statistics.compactMap({ $0[.transactionOverdueMs] }).max(), ageMs >= Problem.stuckMsMin else {
            return nil
        }
        let count = max(1, statistics.compactMap { $0[.transactionsOverdue] }.max() ?? 1)
        return Problem(
            .transactionStuck,
            "\(Text.counted(count, "transaction")) could not be finished for up to \(Text.duration(ms: ageMs))",
            fix: remedy(for: votes))
    }

    private func remedy(for votes: [TransactionWaits.Vote]) -> String {
        let step =
            Self.list(votes.flatMap(\.missing).map { labels[$0] }).map { "bring back \($0)" }
            ?? "restore the partition, quorum or disk space that is missing"
        return "\(step), and the nodes finish the work by themselves"
    }

    private func partitions(of votes: [TransactionWaits.Vote]) -> String? {
        let names = Dictionary(answers.knownTopics.map { ($0.id, $0.name) }) { first, _ in first }
        return Self.list(
            votes.flatMap(\.partitions).map { id in
                "partition \(id.index) of " + (names[id.topic].map { "'\($0)'" } ?? "topic \(id.topic)")
            })
    }

    /// An idempotency key is its user's secret.
    private static func name(of key: Key) -> String? {
        guard SystemKeys(key) != .outcome else { return nil }
        return String(decoding: key.bytes.drop { $0 == 0 }, as: UTF8.self).debugDescription
    }

    private static func list(_ names: [String]) -> String? {
        let sorted = Set(names).sorted()
        guard !sorted.isEmpty else { return nil }
        return sorted.prefix(namesMax).joined(separator: ", ") + (sorted.count > namesMax ? " and others" : "")
    }
}
