package import Wire

/// Finds the logs of a cut that could win a partition's next election. Each holds all committed records, and a backup saves one whole.
package struct CutPartition: Sendable {
    /// One of these logs.
    package struct Log: Sendable {
        package let offsets: Range<Offset>
        fileprivate let node: NodeID
        fileprivate let partition: CutPartition

        /// The round that reads batches from the one that holds `offset` on.
        package func requests(from offset: Offset) -> Cut.Round { [node: partition.request(from: offset)] }

        /// Returns at least one batch.
        package func batches(in responses: Cut.Round) throws(CutError) -> [RecordBatch] {
            guard case .pinnedLog(let log)? = responses[node], !log.batches.isEmpty else {
                throw CutError("\(partition.label) cannot be read", responses)
            }
            return log.batches
        }
    }

    package let id: PartitionID
    private let cut: Cut
    private let configuration: PartitionConfiguration

    /// `configuration` is the one in the cut. Returns nil before the first election, when no record can have been acknowledged.
    package init?(_ id: PartitionID, _ configuration: PartitionConfiguration?, in cut: Cut) {
        guard let configuration, configuration.epoch > 0 else { return nil }
        (self.id, self.configuration, self.cut) = (id, configuration, cut)
    }

    private var label: String { "partition \(id.index) of topic '\(configuration.topic)'" }

    private func request(from offset: Offset) -> Message {
        .fetchPin(FetchPin(id: cut.id, partition: id, offset: offset))
    }

    /// The round that asks the replicas where their logs end.
    package var requests: Cut.Round {
        Cut.round(request(from: .max), to: configuration.replicas.filter(cut.nodes.contains))
    }

    /// Returns at least one log. The primary's comes first, because its last records are the likeliest to be committed.
    package func logs(in responses: Cut.Round) throws(CutError) -> [Log] {
        let members = configuration.replicas.compactMap { node -> (node: NodeID, log: PinnedLog)? in
            guard case .pinnedLog(let log)? = responses[node] else { return nil }
            let isInSync = configuration.inSync.contains(LogMember(node: node, logID: log.logID))
            return isInSync || Mutation.backupReadsAnyLog.isOn ? (node, log) : nil
        }
        // A restart may have cost a log its end unnoticed. These are the safeguards of `LogComparison` and of the followers.
        let complete = members.filter { _, log in
            members.allSatisfy { _, other in
                log.end >= other.highWatermark
                    && (log.isConfirmed || (log.lastEpoch, log.end) >= (other.lastEpoch, other.end))
            }
        }
        guard !complete.isEmpty else { throw CutError("no in-sync replica of \(label) is available", responses) }
        let logs = complete.map {
            Log(offsets: $1.firstOffset..<max($1.firstOffset, $1.end), node: $0, partition: self)
        }
        return logs.filter { $0.node == configuration.primary } + logs.filter { $0.node != configuration.primary }
    }
}
