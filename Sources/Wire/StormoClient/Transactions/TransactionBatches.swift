import Wire

/// Groups a transaction's records by partition, and keeps their order.
struct TransactionBatches {
    private var groups: [(partition: PartitionID, records: [Record], versions: [Transact.VersionHeader])] = []

    var count: Int { groups.count }

    mutating func add(_ record: Record, to partition: PartitionID, versionOfWrite write: UInt16?) {
        let index = groups.firstIndex { $0.partition == partition } ?? groups.count
        if index == groups.count { groups.append((partition, [], [])) }
        if let write { groups[index].versions.append(.init(record: UInt16(groups[index].records.count), write: write)) }
        groups[index].records.append(record)
    }

    func packed() throws(WireError) -> [Transact.Batch] {
        try groups.map { group throws(WireError) in
            .init(partition: group.partition, batch: try RecordBatch(records: group.records), versions: group.versions)
        }
    }
}
