import Wire

/// The partitions of which a node keeps something in memory. Its index and its order always hold the same partitions.
struct PartitionTable {
    private var byID: [PartitionID: Partition] = [:]
    /// Ordered by id, so that every walk is deterministic.
    private(set) var all: [Partition] = []

    subscript(id: PartitionID) -> Partition? { byID[id] }

    /// The partitions whose id is `first` or a later one.
    func all(from first: PartitionID) -> ArraySlice<Partition> { all[place(of: first)...] }

    func all(of topic: TopicID) -> ArraySlice<Partition> {
        all(from: PartitionID(topic: topic, index: 0)).prefix { $0.id.topic == topic }
    }

    /// Adds a partition whose id the table does not have yet.
    mutating func insert(_ partition: Partition) {
        byID[partition.id] = partition
        all.insert(partition, at: place(of: partition.id))
    }

    mutating func remove(_ id: PartitionID) {
        if byID.removeValue(forKey: id) != nil { all.remove(at: place(of: id)) }
    }

    /// Where a partition stands, or would stand, in the order.
    private func place(of id: PartitionID) -> Int {
        var (low, high) = (0, all.count)
        while low < high {
            let middle = (low + high) / 2
            if all[middle].id < id { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
