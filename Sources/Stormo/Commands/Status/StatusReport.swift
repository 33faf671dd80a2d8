import CommandKit
import Diagnosis
import Settings
import StormoClient
import Wire

/// What `stormo status` prints.
struct StatusReport: Encodable, Sendable, Hashable {
    /// A node of the ring.
    struct Node: Encodable, Sendable, Hashable {
        /// Its name.
        var name: String
        /// Its id.
        var id: String
        /// Where it is reached.
        var address: String
        /// Its failure domain.
        var zone: String
        /// `alive`, `suspect`, `dead`, `left`, `wrong_version`, or `unknown`.
        var state: String
        /// Share of all keys for which it is the first replica, in percent.
        var ownsPercent: Double
        /// Its statistics by name; absent when it does not answer.
        var statistics: [String: UInt64]?
    }

    /// A topic.
    struct Topic: Encodable, Sendable, Hashable {
        /// Its name.
        var name: String
        /// Its partitions.
        var partitions: Int
        /// Partitions of which a replica is not in sync, or not alive.
        var underReplicated: Int
        /// Partitions that no node serves.
        var withoutPrimary: Int
        /// Partitions whose primary did not answer in time; absent when there are none.
        var unknown: Int?
        /// Records that may be read; absent while a partition has no active primary.
        var records: UInt64?
        /// Bytes on one replica of each partition; absent like the records.
        var bytes: UInt64?

        /// How its partitions are, in a word when they are well.
        var state: String {
            let parts = [
                withoutPrimary > 0 ? "\(withoutPrimary) without primary" : nil,
                unknown.map { "\($0) unknown" },
                underReplicated > 0 ? "\(underReplicated) under-replicated" : nil,
            ].compactMap { $0 }
            return parts.isEmpty ? "ok" : parts.joined(separator: ", ")
        }
    }

    /// The cluster's name.
    var cluster: String
    /// Number of the ring; 0 when there is none.
    var epoch: UInt32
    /// Replicas of every key in force.
    var replicas: Int
    /// Further nodes that may fail while every key and partition can be read and written; absent without a ring.
    var failuresTolerated: Int?
    /// What the ring is changing to, in words.
    var change: String?
    /// The nodes of the ring.
    var nodes: [Node]
    /// Living nodes that hold no keys, by name. Gateways and agents are no members.
    var others: [String]
    /// The topics, by name; absent when no node reported them.
    var topics: [Topic]?
    /// The work queues, by name; absent when they could not be listed.
    var queues: [QueueReport]?
    /// What is going on and needs no action.
    var notes: [String]
    /// What needs action, the worst first.
    var problems: [Problem]

    /// Puts a report together.
    init(_ answers: ClusterAnswers) {
        let cluster = answers.cluster
        let ring = cluster.ring
        self.cluster = cluster.name
        epoch = ring?.epoch.rawValue ?? 0
        replicas = ring?.replicas ?? 0
        let diagnosis = ClusterDiagnosis(answers)
        failuresTolerated = diagnosis.model.failuresTolerated
        change = RingReport(cluster, statistics: []).change?.words
        nodes = cluster.ringMembers.map { member in
            let found = answers.statistics.first { $0.member.id == member.id }.flatMap { try? $0.statistics.get() }
            return Node(
                name: member.name, id: "\(member.id)", address: member.address, zone: member.zone,
                state: answers.stateText(of: member.id),
                ownsPercent: ((ring?.primaryShare(of: member.id) ?? 0) * 1_000).rounded() / 10,
                statistics: found.map { Dictionary($0.items.map { ($0.name, $0.value) }) { first, _ in first } })
        }.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
        others = cluster.members.filter {
            $0.state == .alive && $0.identity.role != .tool && ring?.member($0.identity.id) == nil
        }.map(\.identity.name).sorted()
        topics = try? answers.topics.get().map { topic in
            let unknown = topic.partitions.count { diagnosis.model.state(of: $0, in: topic) == .unknown }
            return Topic(
                name: topic.name, partitions: topic.partitions.count,
                underReplicated: topic.partitions.count { !diagnosis.model.missing(of: $0).isEmpty },
                withoutPrimary: topic.partitions.count { $0.extent == nil } - unknown,
                unknown: unknown > 0 ? unknown : nil, records: topic.records, bytes: topic.bytes)
        }.sorted { $0.name < $1.name }
        queues = answers.queues?.map(QueueReport.init)
        notes = diagnosis.notes
        problems = diagnosis.problems
    }

    /// The report for people.
    func lines(withStatistics: Bool) -> [String] {
        let alive = nodes.filter { $0.state == "alive" }.count
        let ring =
            epoch == 0
            ? "no ring yet" : "ring \(epoch), \(replicas) replicas" + (change.map { ", changing: \($0)" } ?? "")
        let verdict = problems.isEmpty ? "ok" : problems.count == 1 ? "1 problem" : "\(problems.count) problems"
        let risk = failuresTolerated == 0 ? ", tolerates no \(alive < nodes.count ? "further " : "")failure" : ""
        var lines = ["cluster \(cluster): \(verdict), \(alive) of \(nodes.count) nodes alive, \(ring)\(risk)"]
        var table = TextTable([
            .init("NODE"), .init("STATE"), .init("ADDRESS"), .init("ZONE"), .init("OWNS", right: true), .init("ID"),
        ])
        for node in nodes {
            table.add([
                node.name, node.state, node.address, node.zone, "\(Text.fixed(node.ownsPercent, digits: 1)) %", node.id,
            ])
        }
        if !nodes.isEmpty { lines += [""] + table.lines }
        if let topics, !topics.isEmpty {
            var table = TextTable([
                .init("TOPIC"), .init("PARTITIONS", right: true), .init("RECORDS", right: true),
                .init("SIZE", right: true), .init("STATE"),
            ])
            for topic in topics {
                table.add([
                    topic.name, "\(topic.partitions)", Text.known(topic.records),
                    Text.known(topic.bytes) { Text.size(bytes: $0) }, topic.state,
                ])
            }
            lines += [""] + table.lines
        }
        if let queues, !queues.isEmpty { lines += [""] + QueueReport.lines(queues) }
        // Unknown topics are a problem of their own, which says enough.
        if queues == nil, topics != nil { lines += ["", "the queues are not known at present"] }
        if !others.isEmpty { lines += ["", "also here: \(others.joined(separator: ", "))"] }
        if withStatistics {
            let names = Set(nodes.flatMap { ($0.statistics ?? [:]).keys }).sorted()
            var table = TextTable([.init("STATISTIC")] + nodes.map { .init($0.name, right: true) })
            for name in names {
                table.add(
                    [name] + nodes.map { node in Text.known(node.statistics) { $0[name].map { "\($0)" } ?? "-" } })
            }
            lines += [""] + table.lines
        }
        // Last, where they are seen first.
        let findings = notes.map { "note: \($0)" } + problems.map { "problem: \($0.line)" }
        return (findings.isEmpty ? lines : lines + [""] + findings).map(TerminalText.line)
    }
}
