import CommandKit
import Diagnosis
import Settings
import StormoClient
import Wire

/// What a change of the ring does, as `stormo ring add` and its like print it.
struct RingPlanReport: Encodable, Sendable, Hashable {
    /// What a node gains and loses.
    struct Node: Encodable, Sendable, Hashable {
        /// Its name.
        var name: String
        /// Its id.
        var id: String
        /// Share of all keys of which it holds a copy, in percent.
        var beforePercent: Double
        /// Afterwards.
        var afterPercent: Double
        /// Share of all keys that it has to copy.
        var receivesPercent: Double
        /// How many keys that is, about; absent when no node said how many there are.
        var receivesKeys: UInt64?
        /// How many bytes, about.
        var receivesBytes: UInt64?
        /// Bytes of topics that it has to copy afterwards; absent when not all of them are known.
        var receivesTopicBytes: UInt64?
    }

    /// A range of the ring that could not keep a quorum.
    struct Danger: Encodable, Sendable, Hashable {
        /// Its share of all keys, in percent.
        var percent: Double
        /// The token before its first one, in hexadecimal digits.
        var after: String
        /// Its last token.
        var through: String
        /// Names of its replicas that live.
        var alive: [String]
        /// How many are needed.
        var needed: Int
    }

    /// Whether nothing was begun.
    var dryRun: Bool
    /// The ring's epoch: that in force for a dry run, else the one that the change has begun with.
    var epoch: UInt32
    /// Copies of every key afterwards.
    var replicas: Int
    /// Copies that there should be; fewer nodes than that hold fewer.
    var replicasWanted: Int?
    /// A zone without which some keys would have no majority afterwards; absent if there is none, or only one zone.
    var indispensableZone: String?
    /// Every node before or after, by name.
    var nodes: [Node]
    /// Where too few replicas live; with any, the change is refused.
    var dangers: [Danger]
    /// Nodes that would have to copy keys and do not run; with any, the change is refused.
    var missing: [String] = []
    /// Partitions of topics that get other replicas by it, or will have to move once it is over; absent when no node reported.
    var partitionsToMove: Int?
    /// How it ended, when that was waited for: `done` or `superseded`.
    var outcome: String?

    /// Puts a report together; `statistics` contain how much there is.
    init(_ plan: RingPlan, dryRun: Bool, statistics: [NodeReport]) {
        self.dryRun = dryRun
        epoch = plan.epoch.rawValue
        replicas = Int(plan.replicas)
        let amounts = Amounts(plan, statistics)
        nodes = plan.shares.map { share in
            let copies = Double(share.copies) / 1_000_000
            return Node(
                name: share.name, id: "\(share.node)", beforePercent: Self.percent(share.before),
                afterPercent: Self.percent(share.after), receivesPercent: Self.percent(share.copies),
                receivesKeys: amounts.keys.map { UInt64(($0 * copies).rounded()) },
                receivesBytes: amounts.bytes.map { UInt64(($0 * copies).rounded()) })
        }.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
        let names = Dictionary(plan.shares.map { ($0.node, $0.name) }, uniquingKeysWith: { first, _ in first })
        dangers = plan.dangers.map { danger in
            Danger(
                percent: (danger.range.share * 10_000).rounded() / 100, after: Hex.fixed(danger.range.after),
                through: Hex.fixed(danger.range.through), alive: danger.alive.map { names[$0] ?? "\($0)" }.sorted(),
                needed: Int(danger.needed))
        }
    }

    /// Takes in which nodes run.
    mutating func add(_ cluster: ClusterState) {
        missing = nodes.filter { node in
            node.receivesPercent > 0
                && !cluster.members.contains { "\($0.identity.id)" == node.id && $0.state == .alive }
        }.map(\.name)
    }

    /// Takes in which partitions of topics have to move once the ring is in force.
    mutating func add(_ moves: [PartitionMoves.Move]) {
        partitionsToMove = moves.count
        for index in nodes.indices {
            let id = nodes[index].id
            nodes[index].receivesTopicBytes = moves.filter { move in
                move.arriving.contains { "\($0)" == id }
            }.reduce(UInt64?.some(0)) { sum, move in sum.flatMap { sum in move.bytes.map { sum + $0 } } }
        }
    }

    private static func percent(_ millionths: UInt32) -> Double { (Double(millionths) / 1_000).rounded() / 10 }

    /// How much one copy of all keys is: what the members that answer hold, over the share of it that they hold.
    private struct Amounts {
        var keys: Double?
        var bytes: Double?

        init(_ plan: RingPlan, _ statistics: [NodeReport]) {
            var shares: Double = 0
            var keys: Double? = 0
            var bytes: Double? = 0
            for node in statistics {
                guard case .success(let statistics) = node.statistics,
                    let share = plan.shares.first(where: { $0.node == node.member.id })?.before, share > 0
                else { continue }
                shares += Double(share) / 1_000_000
                keys = keys.flatMap { sum in statistics[.storageKeys].map { sum + Double($0) } }
                bytes = bytes.flatMap { sum in statistics[.storageKeyBytes].map { sum + Double($0) } }
            }
            guard shares > 0 else { return }
            self.keys = keys.map { $0 / shares }
            self.bytes = bytes.map { $0 / shares }
        }
    }

    /// Ranges that are printed one by one; the rest is counted.
    private static let dangersShown = 10

    /// What a dry run ends with.
    var dryRunLine: String {
        guard missing.isEmpty, dangers.isEmpty else { return "nothing was changed (dry run)" }
        return
            "nothing was changed (dry run): every key would have \(replicas) \(replicas == 1 ? "replica" : "replicas")"
    }

    /// The report for people.
    var lines: [String] {
        var table = TextTable([
            .init("NODE"), .init("HOLDS", right: true), .init("THEN", right: true), .init("RECEIVES", right: true),
            .init("KEYS, ABOUT", right: true), .init("BYTES, ABOUT", right: true), .init("OF TOPICS", right: true),
        ])
        for node in nodes {
            let copies = node.receivesPercent > 0
            table.add([
                node.name, "\(Text.fixed(node.beforePercent, digits: 1)) %",
                "\(Text.fixed(node.afterPercent, digits: 1)) %",
                copies ? "\(Text.fixed(node.receivesPercent, digits: 1)) %" : "-",
                copies ? node.receivesKeys.map { Text.grouped(Double($0)) } ?? "?" : "-",
                copies ? node.receivesBytes.map { Text.size(bytes: $0) } ?? "?" : "-",
                node.receivesTopicBytes == 0 ? "-" : Text.known(node.receivesTopicBytes) { Text.size(bytes: $0) },
            ])
        }
        var lines = table.lines
        if let replicasWanted, replicas < replicasWanted {
            let result =
                replicas < 3
                ? "while one node is down, keys could not be written" : "fewer nodes could be down at a time"
            lines += [
                "",
                "WARNING: \(replicasWanted) replicas of every key are wanted, and there would be \(replicas): \(result)",
            ]
        }
        if let indispensableZone {
            let remedy = ZoneLoss.remedy(replicas: replicas)
            lines += [
                "",
                TerminalText.line("WARNING: the loss of the zone '\(indispensableZone)' would stop keys: \(remedy)"),
            ]
        }
        if let partitionsToMove, partitionsToMove > 0 {
            lines += [
                "",
                "\(partitionsToMove) \(partitionsToMove == 1 ? "partition" : "partitions") of topics move afterwards",
            ]
        }
        if !missing.isEmpty {
            let verb = missing.count == 1 ? "does" : "do"
            lines += [
                "",
                "REFUSED: \(missing.joined(separator: ", ")) would have to copy keys and \(verb) not answer: bring back, remove or replace first",
            ]
        }
        if !dangers.isEmpty {
            lines += ["", "REFUSED: these key ranges have too few living replicas:"]
            for danger in dangers.prefix(Self.dangersShown) {
                let alive = danger.alive.isEmpty ? "none alive" : "\(danger.alive.joined(separator: ", ")) alive"
                lines.append(
                    "  \(Text.fixed(danger.percent, digits: 2)) % of the keys: \(alive), \(danger.needed) are needed")
            }
            let rest = dangers.dropFirst(Self.dangersShown)
            if !rest.isEmpty {
                let percent = rest.reduce(0) { $0 + $1.percent }
                lines.append("  and \(rest.count) more with \(Text.fixed(percent, digits: 2)) % of the keys")
            }
        }
        return lines
    }
}
