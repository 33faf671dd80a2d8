/// The records of a publish whose outcome is unknown, and what the topic's logs have shown of them.
///
/// A partition takes one batch under the request's producer id. A retry appends under that id too, which shuts out a first attempt that
/// is still under way. A record gets a producer id of its own only once the log shows that batch without the record.
package struct LostPublish: Sendable {
    /// The position of a record.
    package typealias Place = (partition: UInt32, offset: Offset)

    /// Identifies a record within its request, however the topic is partitioned.
    private struct Name: Hashable {
        let key: [UInt8]?
        /// The number of earlier records with this key.
        let rank: Int
    }

    /// Carries the rank of a record that is alone in the request's batch, where its position would say rank 0.
    private static let rankHeader = "stormo-retry"

    /// Nil for a record that no batch has shown.
    package private(set) var places: [Place?]
    /// Why the logs cannot tell whether the other records are missing.
    package private(set) var doubt: String?
    /// The indices of the records that go to each partition, in the order of the partitions.
    package let routes: [(partition: UInt32, records: [Int])]

    private let records: [Record]
    private let producerID: UInt64
    private let isWholeRequest: Bool
    private var names: [Name] = []
    private var indexByProducer: [UInt64: Int] = [:]
    private var partitionsWithBatch: Set<UInt32> = []

    /// - Parameter rank: that of a single record which is retried apart from its request; nil for the whole request.
    package init(_ records: [Record], producerID: UInt64, rank: Int?, partitions: Int) {
        (self.records, self.producerID, isWholeRequest) = (records, producerID, rank == nil)
        places = records.map { _ in nil }
        routes = Self.routes(of: records, producerID: producerID, partitions: partitions)
        names = Self.names(of: records, firstRank: rank ?? 0)
        for (index, name) in names.enumerated() { indexByProducer[ownProducerID(of: name)] = index }
    }

    /// Routes the records of any attempt. Those without a key share the partition that the producer id selects.
    package static func routes(of records: [Record], producerID: UInt64, partitions: Int) -> [(
        partition: UInt32, records: [Int]
    )] {
        func partition(_ index: Int) -> UInt32 {
            UInt32((records[index].key.map { XXH64.hash($0) } ?? producerID) % UInt64(partitions))
        }
        if records.count == 1 { return [(partition(0), [0])] }
        return Dictionary(grouping: records.indices, by: partition).sorted { $0.key < $1.key }.map {
            ($0.key, $0.value)
        }
    }

    /// No node announces the eviction of a producer sooner after its last batch, in milliseconds.
    package static let producerKeptMsMin: UInt64 = 10_000

    /// Asks a primary for the time up to which it may have forgotten producers. The response has it as `appendedMs`.
    package static let forgottenQuery = OffsetQuery.time(.max)

    /// Whether a first attempt may have left both the log and its primary's memory, so that another append would store it again.
    /// - Parameters:
    ///   - log: the response to a search for `sinceMs`, before which no attempt has appended.
    ///   - forgottenMs: the primary's response to `forgottenQuery`.
    package static func mayBeForgotten(sinceMs: UInt64, in log: OffsetAnswer, forgottenMs: UInt64) -> Bool {
        mayBeTrimmed(log) && forgottenMs >= sinceMs && !RecoveryMutation.retryTrustsTrimmedLog.isOn
    }

    /// Whether a log has lost records, and has no batch from before the time that was searched for.
    package static func mayBeTrimmed(_ log: OffsetAnswer) -> Bool {
        log.firstOffset > 0 && log.offset == log.firstOffset
    }

    /// Whether every record has its place.
    package var isComplete: Bool { places.allSatisfy { $0 != nil } }

    /// Stores the places of the records that a committed batch holds.
    package mutating func locateRecords(in batch: RecordBatch, of partition: UInt32) throws(WireError) {
        if let index = indexByProducer[batch.producerID] { places[index] = (partition, batch.baseOffset) }
        if batch.isGap { doubt = "compaction may have removed the first attempt" }
        guard batch.producerID == producerID else { return }
        partitionsWithBatch.insert(partition)
        guard !batch.isSparse else { return locateRecords(inCompacted: batch, of: partition) }
        let stored = try batch.records()
        let names = Self.names(of: stored, firstRank: stored.first.flatMap(markedRank) ?? 0)
        for (position, name) in names.enumerated() {
            guard let index = indexByProducer[ownProducerID(of: name)] else { continue }
            if stored[position].value == records[index].value {
                places[index] = (partition, batch.baseOffset + Offset(position))
            } else {
                doubt = "the write id was used for another record"
            }
        }
    }

    /// Compaction keeps a batch's producer and count, but not the ranks of its records.
    private mutating func locateRecords(inCompacted batch: RecordBatch, of partition: UInt32) {
        guard isWholeRequest, let routed = routes.first(where: { $0.partition == partition })?.records,
            routed.count == batch.count
        else {
            doubt = "compaction has removed records of the first attempt"
            return
        }
        for (position, index) in routed.enumerated() {
            places[index] = (partition, batch.baseOffset + Offset(position))
        }
    }

    /// The batches to append once the logs have been searched to their ends. Only another search tells what they achieved, because a
    /// primary takes any batch of the same producer and count for a duplicate.
    package func missingBatches() throws(WireError) -> [(partition: UInt32, batch: RecordBatch)] {
        var batches: [(partition: UInt32, batch: RecordBatch)] = []
        for (partition, routed) in routes where doubt == nil {
            let missing = routed.filter { places[$0] == nil }
            guard let first = missing.first else { continue }
            if partitionsWithBatch.contains(partition) || RetryMutation.retrySkipsSharedProducer.isOn {
                for index in missing {
                    let own = ownProducerID(of: names[index])
                    batches.append((partition, try RecordBatch(records: [records[index]], producerID: own)))
                }
            } else {
                let content = isWholeRequest && missing == routed ? routed.map { records[$0] } : [marked(first)]
                batches.append((partition, try RecordBatch(records: content, producerID: producerID)))
            }
        }
        return batches
    }

    private static func names(of records: [Record], firstRank: Int) -> [Name] {
        var nextRanks: [[UInt8]?: Int] = [:]
        return records.map { record in
            let rank = nextRanks[record.key] ?? firstRank
            nextRanks[record.key] = rank + 1
            return Name(key: record.key, rank: rank)
        }
    }

    private func ownProducerID(of name: Name) -> UInt64 {
        max(1, XXH64.hash(Array("\(name.rank)".utf8) + (name.key.map { [0] + $0 } ?? []), seed: producerID))
    }

    /// The mark names the producer, because a consumer may publish a marked record again.
    private var markPrefix: [UInt8] { Array("\(Hex.fixed(producerID)).".utf8) }

    private func marked(_ index: Int) -> Record {
        var record = records[index]
        guard names[index].rank > 0, !RetryMutation.retriedRecordUnmarked.isOn else { return record }
        record.headers.append(.init(name: Self.rankHeader, value: markPrefix + Array("\(names[index].rank)".utf8)))
        return record
    }

    private func markedRank(of record: Record) -> Int? {
        guard let mark = record.headers.last, mark.name == Self.rankHeader, mark.value.starts(with: markPrefix) else {
            return nil
        }
        return UInt32(String(decoding: mark.value.dropFirst(markPrefix.count), as: UTF8.self)).map(Int.init)
    }
}
