/// The core reads only what its store has reported to be in memory.
struct ReadsNeverBlock: Invariant {
    let name = "blocking reads"

    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        guard case .blocked(let node, let read) = event else { return nil }
        return "n\(node + 1) reads \(read) without having loaded it"
    }
}
