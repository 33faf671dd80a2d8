import NodeCore
import Wire

/// What happened to logs and facts since the last one was handed to the background.
struct LogMemtable: LaneMemtable {
    let generation: UInt64
    private(set) var facts: [NodeFact: [UInt8]] = [:]
    var logs: [PartitionID: LogDelta] = [:]
    /// Whether it deletes records, so that writing it frees space.
    var hasDeletions = false
    private(set) var bytes = 0

    init(generation: UInt64) { self.generation = generation }

    var isEmpty: Bool { facts.isEmpty && logs.isEmpty }

    var flushBytes: Int { bytes }

    mutating func update(_ fact: NodeFact, _ value: [UInt8]) {
        bytes += value.count - (facts[fact]?.count ?? 0)
        facts[fact] = value
    }

    /// Accounts for the batches of a log.
    mutating func addLogBytes(_ more: Int) { bytes += more }
}
