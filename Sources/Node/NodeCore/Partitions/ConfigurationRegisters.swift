import Wire

extension NodeContext {
    mutating func readConfiguration(of id: PartitionID, for requester: Requester) {
        start(.read(.quorum), key: PartitionConfiguration.key(id), for: requester)
    }

    /// Makes these nodes read a partition's configuration again.
    mutating func announceConfiguration(of id: PartitionID, to nodes: [NodeID]) {
        for node in nodes { send(.reconfigured(Reconfigured(partition: id)), to: node) }
    }

    /// Starts a compare-and-set, which applies only while the register has `version`.
    mutating func write(
        _ new: PartitionConfiguration, of id: PartitionID, over version: Ballot, for requester: Requester
    ) {
        let change = RegisterChange.put(value: new.encoded, ttlMs: nil, condition: .version(version))
        start(.write(change, .serial), key: PartitionConfiguration.key(id), for: requester)
    }
}

extension PartitionConfiguration {
    /// With `Mutation.setComparesEpoch`: a cell with the epoch that a change keeps passes for the one it compares with.
    static func passed(_ found: Cell?, for change: RegisterChange) -> Cell? {
        guard case .put(let value, _, .version(let version)) = change, let cell = found,
            let present = PartitionConfiguration(in: cell), present.epoch == PartitionConfiguration(value)?.epoch
        else { return found }
        return Cell(version: version, base: cell.base, content: cell.content, expiryMs: cell.expiryMs)
    }
}
