import Wire

/// How this node places keys, acceptors and partitions when it proposes them.
extension NodeContext {
    var placementRule: PlacementRule { SiteMutation.zoneHoldsMajority.isOn ? .hosts : .zones }

    /// Returns the ring at rest that this layout begins.
    func restingRing(_ layout: RingLayout, of cluster: ClusterID, epoch: Epoch) -> Ring {
        let acceptors = layout.acceptors(by: SiteMutation.acceptorsIgnoreZones.isOn ? .hosts : .zones)
        return Ring(clusterID: cluster, epoch: epoch, layout: layout, acceptors: acceptors)
    }
}

extension RingLayout {
    /// The nodes that may have replicas of partitions.
    var partitionPlaces: [PartitionPlacement.Place] {
        let places = PartitionPlacement.places(of: self)
        guard SiteMutation.partitionsSpreadOverParts.isOn else { return places }
        return places.map { .init(node: $0.node, zone: member($0.node)?.zone ?? "", host: $0.host) }
    }
}
