import CommandKit
import Settings
import StormoClient

/// A work queue as commands print it. The members have the names of the HTTP API.
struct QueueReport: Encodable, Sendable, Hashable {
    /// The backlog of one partition.
    struct Partition: Encodable, Sendable, Hashable {
        let partition: UInt32
        /// Absent while the partition has no primary.
        let ready: UInt64?
        let inFlight: UInt64
        let delayed: UInt64
        let dead: UInt64
        let lost: UInt64
        let oldestReadyAgeSec: Double?
    }

    let name: String
    let topic: String
    let topicDeleted: Bool
    let ownsTopic: Bool
    let ackWaitSec: Double
    let maxAttempts: Int
    let backoffSec: [Double]
    let ordered: Bool
    let deadLetterTopic: String?
    let maxRunSec: Double?
    let paused: Bool
    let deadOpen: UInt64
    /// Absent while a partition has no primary.
    let ready: UInt64?
    let inFlight: UInt64
    let delayed: UInt64
    let dead: UInt64
    let lost: UInt64
    let oldestReadyAgeSec: Double?
    let partitions: [Partition]

    init(_ queue: QueueInfo) {
        let settings = queue.configuration
        (name, topic, topicDeleted) = (queue.name, settings.topic, queue.isTopicDeleted)
        (ackWaitSec, backoffSec) = (Self.seconds(settings.ackWaitMs), settings.backoffMs.map(Self.seconds))
        (maxAttempts, ordered, deadLetterTopic) = (settings.attemptsMax, settings.isOrdered, settings.deadLetterTopic)
        (ready, inFlight, delayed, dead, lost) = (queue.ready, queue.inFlight, queue.delayed, queue.dead, queue.lost)
        oldestReadyAgeSec = queue.oldestReadyAgeMs.map(Self.seconds)
        (maxRunSec, paused, deadOpen) = (settings.runMsMax.map(Self.seconds), queue.isPaused, queue.deadOpen)
        ownsTopic = settings.ownsTopic
        partitions = queue.partitions.map {
            Partition(
                partition: $0.index, ready: $0.ready, inFlight: $0.inFlight, delayed: $0.delayed, dead: $0.dead,
                lost: $0.lost, oldestReadyAgeSec: $0.oldestReadyAgeMs.map(Self.seconds))
        }
    }

    /// A table with one row per queue.
    static func lines(_ reports: [QueueReport]) -> [String] {
        var table = TextTable([.init("QUEUE"), .init("TOPIC")] + backlogColumns)
        for queue in reports {
            let backlog = cells(
                queue.ready, [queue.inFlight, queue.delayed, queue.dead, queue.lost], queue.oldestReadyAgeSec)
            table.add([queue.nameText, queue.topicText] + backlog)
        }
        return table.lines
    }

    /// The settings, and a table with one row per partition.
    var lines: [String] {
        let backoff = backoffSec.isEmpty ? "none" : backoffSec.map(Self.setting).joined(separator: ",")
        var table = TextTable([.init("PARTITION", right: true)] + Self.backlogColumns)
        for row in partitions {
            let backlog = Self.cells(row.ready, [row.inFlight, row.delayed, row.dead, row.lost], row.oldestReadyAgeSec)
            table.add(["\(row.partition)"] + backlog)
        }
        let limit = maxRunSec.map { ", longest run \(Self.setting($0))" } ?? ""
        let death = maxAttempts == QueueConfiguration.unlimitedAttempts ? "a reject" : "attempt \(maxAttempts)"
        let fates = ownsTopic ? "redriven, discarded or handed to another queue" : "redriven or discarded"
        let open = deadOpen == dead ? [] : ["\(dead - deadOpen) of its \(dead) dead letters were \(fates)"]
        return [
            "queue \(nameText) on topic \(topicText)\(ordered ? ", ordered by key" : "")",
            "ack wait \(Self.setting(ackWaitSec))\(limit), backoff \(backoff), dead letters to \(deadLetterTopic ?? "?") after \(death)",
        ].map(TerminalText.line) + open + (partitions.isEmpty ? [] : [""] + table.lines)
    }

    private var nameText: String { paused ? "\(name) (paused)" : name }

    private var topicText: String { topicDeleted ? "\(topic) (deleted)" : ownsTopic ? "\(topic) (owned)" : topic }

    private static let backlogColumns = ["READY", "IN FLIGHT", "DELAYED", "DEAD", "LOST", "OLDEST"].map {
        TextTable.Column($0, right: true)
    }

    private static func cells(_ ready: UInt64?, _ counts: [UInt64], _ ageSec: Double?) -> [String] {
        let age = ageSec.map { Text.duration(ms: milliseconds($0)) } ?? (ready == 0 ? "-" : "?")
        return [Text.known(ready)] + counts.map { "\($0)" } + [age]
    }

    private static func seconds(_ ms: UInt64) -> Double { Double(ms) / 1_000 }

    private static func milliseconds(_ seconds: Double) -> UInt64 { UInt64((seconds * 1_000).rounded()) }

    private static func setting(_ seconds: Double) -> String { Quantity.durationText(milliseconds(seconds)) }
}
