import NodeCore
import Wire

/// A version stands for one cell of one key, wherever it is accepted, and never under a ballot below itself. A value may
/// become its own tombstone, but only under a ballot from after its expiry.
struct VersionsAreImmutable: Invariant {
    let name = "versions"

    private struct Version: Hashable {
        let ballot: Ballot
        /// Set with votes, where all cells of an attempt have its id.
        let key: Key?
    }

    private var cells: [Version: (key: Key, cell: Cell)] = [:]

    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        guard case .applied(let node, .register(let key, let state)) = event, var cell = state.accepted?.cell,
            !key.isLocal, cell.version != .zero
        else { return nil }
        cell.intent = nil
        if let ballot = state.accepted?.ballot, ballot < cell.version {
            return "n\(node + 1) accepts version \(Trace.ballot(cell.version)) of \(key) under \(Trace.ballot(ballot))"
        }
        let version = Version(ballot: cell.version, key: key)
        guard let known = cells[version] else {
            cells[version] = (key, cell)
            return nil
        }
        guard known.key != key || known.cell != cell else { return nil }
        var expired = known.cell
        expired.content = .tombstone
        if known.key == key, cell == expired, let expiryMs = cell.expiryMs,
            state.accepted?.ballot.time.milliseconds ?? 0 >= expiryMs
        {
            return nil
        }
        return
            "version \(Trace.ballot(cell.version)) of \(known.key) is \(Trace.cell(known.cell)), and n\(node + 1) accepts it as \(Trace.cell(cell)) of \(key)"
    }
}
