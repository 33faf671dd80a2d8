package import Wire

/// The progress marks that a node stores: where each of its own recent runs ended, and the latest mark of each peer.
///
/// The ledger is a local register. It shares the journal with the data that it describes, so an image of the disk holds
/// exactly the marks that were made before the image.
package struct MarkLedger {
    /// One start of the node.
    private struct Run {
        let id: UInt64
        var lastStep: UInt64
    }

    /// Oldest first. Steps grow from one run to the next.
    private var runs: [Run] = []
    /// The last step of the newest run that no longer fits into `runs`.
    private var forgottenStep: UInt64 = 0
    private var peers: [NodeID: ProgressMark] = [:]

    /// The register that holds the ledger.
    package static let key = Key([0, 0] + Array("marks".utf8))
    /// A peer that was away for more restarts than this cannot expose an older image.
    private static let runsMax = 32
    private static let peersMax = 4 * WireLimits.ringMembersMax
    private static let version: UInt8 = 1

    /// Whether the node has made a mark that this disk, which is in `era`, has not reached.
    package func isBehind(_ mark: ProgressMark, era: UInt64) -> Bool {
        guard mark.era == era else { return mark.era > era }
        return mark.step > (runs.first { $0.id == mark.run }?.lastStep ?? forgottenStep)
    }

    /// Records another step of a run and returns its number.
    mutating func advance(run id: UInt64) -> UInt64 {
        let step = (runs.last?.lastStep ?? 0) + 1
        if runs.last?.id == id { runs.removeLast() }
        runs.append(Run(id: id, lastStep: step))
        if runs.count > Self.runsMax { forgottenStep = runs.removeFirst().lastStep }
        return step
    }

    /// The latest mark of a peer.
    package func mark(of node: NodeID) -> ProgressMark? { peers[node] }

    /// Stores a peer's mark unless a later one is known. Returns whether the ledger has changed.
    mutating func remember(_ mark: ProgressMark, of node: NodeID) -> Bool {
        if let known = peers[node], (mark.era, mark.step) <= (known.era, known.step) { return false }
        peers[node] = mark
        return true
    }

    /// Drops the marks of nodes outside of the ring once there are too many. They stay as long as possible, because a node
    /// that has left the ring may still be in an in-sync set, or join again.
    mutating func limitPeers(to ring: Ring) {
        guard peers.count > Self.peersMax else { return }
        peers = peers.filter { ring.member($0.key) != nil }
    }
}

extension MarkLedger {
    /// Reads the ledger of a store. It is empty on a disk that never had one.
    package init(store: any NodeStore) throws(StoreError) {
        self.init()
        guard case .value(let bytes)? = try store.register(Self.key).accepted?.cell.content else { return }
        let decoded: MarkLedger? = bytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            return try? MarkLedger(from: &reader)
        }
        guard let decoded else { throw .corrupt("the progress marks are not of format \(Self.version)") }
        self = decoded
    }

    /// The journal entry that stores the ledger.
    var entry: JournalEntry {
        var writer = ByteWriter(capacity: 32 + runs.count * 16 + peers.count * 32)
        writer.integer(Self.version)
        writer.integer(forgottenStep)
        writer.list(runs) {
            $0.integer($1.id)
            $0.integer($1.lastStep)
        }
        writer.list(peers.sorted { $0.key < $1.key }) {
            $0.integer($1.key.rawValue)
            $1.value.encode(into: &$0)
        }
        let cell = Cell(version: .zero, base: nil, content: .value(writer.bytes), expiryMs: nil)
        return .register(Self.key, RegisterState(promised: .zero, accepted: AcceptedCell(ballot: .zero, cell: cell)))
    }

    private init(from reader: inout ByteReader) throws(WireError) {
        let version: UInt8 = try reader.integer("version")
        guard version == Self.version else {
            throw .invalid(field: "version", found: "\(version)", expected: "\(Self.version)")
        }
        forgottenStep = try reader.integer("forgotten step")
        runs = try reader.list("runs", max: Self.runsMax, minBytes: 16) { reader throws(WireError) in
            let id: UInt64 = try reader.integer("run")
            return Run(id: id, lastStep: try reader.integer("last step"))
        }
        let marks = try reader.list("peers", max: .max, minBytes: 32) { reader throws(WireError) in
            let node = NodeID(try reader.integer("node"))
            return (node, try ProgressMark(from: &reader))
        }
        peers = Dictionary(marks) { first, _ in first }
    }
}
