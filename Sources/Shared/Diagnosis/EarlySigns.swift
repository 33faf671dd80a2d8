import Settings
import StormoClient
import Wire

/// Finds what does no harm yet: disks that fill up or are slow, nodes of different versions or settings.
struct EarlySigns {
    /// Below this share a disk is called full, in percent…
    private static let freePercentMin = 10.0
    /// …unless this much is free all the same, in bytes.
    private static let freeBytesMin: UInt64 = 20 << 30
    /// Settings that must be the same on every node.
    private static let sharedSettings = ["node.clock-drift-max", "node.operation-age-max", "node.grace"]

    /// A certificate that ends sooner should be renewed, in milliseconds: people are away for some weeks.
    private static let certificateMsMin: UInt64 = 21 * 86_400_000

    private let answers: ClusterAnswers
    private let labels: NodeLabels

    init(_ answers: ClusterAnswers, _ labels: NodeLabels) {
        self.answers = answers
        self.labels = labels
    }

    var problems: [Problem] {
        answers.statistics.flatMap { report in
            (try? report.statistics.get()).map { host(of: labels[report.member.id], $0) } ?? []
        } + versions + settings + zones + stuckWork
    }

    private var stuckWork: [Problem] {
        let statistics = answers.statistics.compactMap { try? $0.statistics.get() }
        // Delayed records wait for the end of a restore, which may also be about to create their topic.
        let isRestoring = answers.unfinishedRestore != nil || !answers.topicsBeingRestored.isEmpty
        return StuckTransactions(answers, labels).problems
            + (isRestoring ? [] : Problem.overdueTimers(in: statistics))
    }

    private func host(of node: String, _ statistics: NodeStatistics) -> [Problem] {
        let contents = DiskContents(statistics, topics: (try? answers.topics.get()) ?? [])
        var problems = [contents.outcomeProblem(of: node)].compactMap(\.self)
        if let size = statistics[.storageDiskSizeBytes], size > 0, let free = statistics[.storageDiskFreeBytes],
            statistics[.storageReadOnly] == 0, free < Self.freeBytesMin
        {
            let percent = 100 * Double(free) / Double(size)
            if percent < Self.freePercentMin {
                problems.append(
                    Problem(
                        .diskFull,
                        "the disk of \(node) has \(Text.size(bytes: free)) left (\(Text.fixed(percent, digits: 1)) %)\(contents.clause)\(HoldingReaders(answers).clause)",
                        fix:
                            "free space there, shorten the retention of topics (stormo topic alter), or add nodes (stormo ring add)\(contents.remedy)"
                    ))
            }
        }
        if let slowDisk = DiskSpeed(statistics).problem(of: node) { problems.append(slowDisk) }
        if statistics[.credentialsUnusable] ?? 0 > 0 {
            problems.append(
                Problem(
                    .credentialsUnusable,
                    "\(node) cannot use the secrets or certificates on its disk: it runs on with those it has, and would not start again",
                    fix: "its log names the file; the service's user must be able to read it (chown stormo, chmod 600)")
            )
        }
        if let validMs = statistics[.certificateValidMs], validMs < Self.certificateMsMin {
            let when = validMs == 0 ? "has expired" : "expires in \(Text.duration(ms: validMs))"
            problems.append(
                Problem(
                    .certificateExpires, "the certificate of \(node) \(when)",
                    fix: Problem.renewal(on: node)))
        }
        return problems
    }

    private var versions: [Problem] {
        let groups = Dictionary(grouping: answers.about.sorted { labels[$0.key] < labels[$1.key] }) { $0.value.version }
        guard groups.count > 1, let newest = groups.keys.max(by: Self.isOlder) else { return [] }
        let words = groups.sorted { Self.isOlder($1.key, $0.key) }.map { version, nodes in
            "\(nodes.map { labels[$0.key] }.joined(separator: ", ")) \(nodes.count == 1 ? "runs" : "run") \(version)"
        }
        let old = groups.filter { $0.key != newest }.values.flatMap { $0 }.map { labels[$0.key] }.sorted()
        return [
            Problem(
                .differentVersions, words.joined(separator: ", "),
                fix: "upgrade \(old.joined(separator: ", ")) to \(newest), one after the other")
        ]
    }

    private static func isOlder(_ a: String, _ b: String) -> Bool {
        let numbers = [a, b].map { $0.split { !$0.isNumber }.map { Int($0) ?? 0 } }
        return numbers[0].lexicographicallyPrecedes(numbers[1])
    }

    private var zones: [Problem] {
        answers.cluster.members.filter { $0.state == .alive }.map(\.identity).compactMap { node in
            answers.cluster.ring?.ignoredZone(of: node).map {
                Problem(
                    .ignoredZone, $0,
                    fix: "restore its --zone; to move it, start a new node in that zone and run 'stormo ring replace'")
            }
        }
    }

    private var settings: [Problem] {
        Self.sharedSettings.compactMap { name in
            let values = answers.about.compactMap { node, about in
                about.settings.first { $0.name == name }.map { (node: labels[node], value: $0.value) }
            }
            let groups = Dictionary(grouping: values) { $0.value }
            guard groups.count > 1 else { return nil }
            let words = groups.sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }.map { value, nodes in
                "\(value) on \(nodes.map(\.node).sorted().joined(separator: ", "))"
            }
            return Problem(
                .differentSettings, "\(name) is \(words.joined(separator: " and "))",
                fix: "give every node the same value, and restart them one after the other")
        }
    }
}
