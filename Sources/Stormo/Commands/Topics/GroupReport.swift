import CommandKit
import Settings
import StormoClient
import Wire

/// The output of `stormo group describe`.
struct GroupReport: Encodable, Sendable, Hashable {
    /// How far the group is in a partition.
    struct Partition: Encodable, Sendable, Hashable {
        /// The topic.
        var topic: String
        /// Its index.
        var partition: UInt32
        /// Who reads it; absent when nobody does.
        var member: String?
        /// When the member's lease ends unless it is renewed.
        var leaseEndsAt: String?
        /// Where the group goes on; absent before its first commit.
        var committedOffset: UInt64?
        /// Behind the last record; absent when the primary does not answer.
        var nextOffset: UInt64?
        /// Records not read.
        var lag: UInt64?
        /// How long the oldest of them waits.
        var lagSeconds: Double?
        /// Unread records that retention has deleted; absent like `lag`.
        var lost: UInt64?
    }

    /// Its name.
    var name: String
    /// The members that read.
    var members: [String]
    /// Records not read, in all; absent while the end of a partition is not known.
    var lag: UInt64?
    /// How long the oldest of them waits; absent like the records.
    var lagSeconds: Double?
    /// Unread records that retention has deleted, in all; absent like `lag`.
    var lost: UInt64?
    /// By topic and index.
    var partitions: [Partition]

    /// Puts a report together.
    init(_ group: GroupState) {
        name = group.name
        members = group.members
        lag = group.lagRecords
        lagSeconds = group.lagMs.map { Double($0) / 1_000 }
        lost = group.lostRecords
        partitions = group.partitions.map { partition in
            Partition(
                topic: partition.topic, partition: partition.partition, member: partition.holder?.member,
                leaseEndsAt: partition.holder.map { Timestamp.rfc3339(milliseconds: $0.leaseEndMs) },
                committedOffset: partition.committed, nextOffset: partition.end, lag: partition.lag?.records,
                lagSeconds: partition.lag.map { Double($0.ms) / 1_000 }, lost: partition.lost)
        }
    }

    /// The report for people.
    var lines: [String] {
        var table = TextTable([
            .init("TOPIC"), .init("PARTITION", right: true), .init("COMMITTED", right: true), .init("END", right: true),
            .init("LAG", right: true), .init("BEHIND", right: true), .init("MEMBER"),
        ])
        for partition in partitions {
            // Before its first commit a group is behind nothing: that is none, and not unknown.
            let hasCommitted = partition.committedOffset != nil
            table.add([
                partition.topic, "\(partition.partition)", partition.committedOffset.map { "\($0)" } ?? "-",
                Text.known(partition.nextOffset), hasCommitted ? Text.known(partition.lag) : "-",
                hasCommitted ? Text.known(partition.lagSeconds, Self.duration) : "-", partition.member ?? "",
            ])
        }
        return ["group \(name): \(members.count) members, \(behind)\(lostNote)", ""] + table.lines + losses
    }

    private var lostNote: String {
        let records = partitions.reduce(0) { $0 + ($1.lost ?? 0) }
        return records == 0 ? "" : "; \(lost == nil ? "at least " : "")\(records) lost to retention"
    }

    private var losses: [String] {
        let lines = partitions.compactMap { partition -> String? in
            guard let first = partition.committedOffset, let lost = partition.lost, lost > 0 else { return nil }
            let offsets = first..<first + lost
            return "lost: \(RetentionLoss(topic: partition.topic, partition: partition.partition, offsets: offsets))"
        }
        return lines.isEmpty ? [] : [""] + lines
    }

    private var behind: String {
        guard let lag, let lagSeconds else {
            let silent = partitions.count { $0.nextOffset == nil }
            return "lag unknown: \(silent) of \(partitions.count) partitions have no primary that answers"
        }
        return lag == 0 ? "nothing unread" : "\(lag) records unread, for \(Self.duration(lagSeconds))"
    }

    private static func duration(_ seconds: Double) -> String {
        Text.duration(ms: UInt64(seconds * 1_000))
    }
}
