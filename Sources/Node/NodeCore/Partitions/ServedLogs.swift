import Wire

extension PartitionReplicas {
    /// The extents of those partitions that this node serves. It reads neither registers nor the disk.
    func extents(of ids: [PartitionID]) -> Extents {
        Extents(
            logs: ids.compactMap { id in
                guard let partition = partitions[id], let epoch = partition.primary?.epoch else { return nil }
                return partition.extent(since: epoch).map { ServedLog(partition: id, epoch: epoch, extent: $0) }
            })
    }
}
