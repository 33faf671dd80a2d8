public import Wire

/// What a ring is changing to, in words of operators.
public struct RingTransition: Equatable, Sendable {
    /// What is being done.
    public enum Kind: String, Hashable, Sendable {
        /// A node joins.
        case addNode = "add-node"
        /// A node leaves.
        case removeNode = "remove-node"
        /// A node takes the place of another.
        case replaceNode = "replace-node"
        /// The number of copies changes.
        case reconfigure = "reconfigure"
    }

    /// What is being done.
    public let kind: Kind
    /// The layout in force.
    public let from: RingLayout
    /// The next one.
    public let to: RingLayout

    /// The change of a joint ring; nil when the ring is at rest.
    public init?(_ ring: Ring) {
        guard let next = ring.next else { return nil }
        from = ring.layout
        to = next
        let joins = next.members.contains { ring.layout.member($0.id) == nil }
        let leaves = ring.layout.members.contains { next.member($0.id) == nil }
        kind =
            switch (joins, leaves) {
            case (true, true): .replaceNode
            case (true, false): .addNode
            case (false, true): .removeNode
            case (false, false): .reconfigure
            }
    }

    /// Members that come in.
    public var joining: [RingMember] { to.members.filter { from.member($0.id) == nil } }

    /// Members that go.
    public var leaving: [RingMember] { from.members.filter { to.member($0.id) == nil } }
}

/// How far the copying of a change of the ring is, as the nodes that copy report it.
public struct RingProgress: Hashable, Sendable {
    /// A node that copies.
    public struct Copier: Hashable, Sendable {
        /// The node.
        public var node: NodeID
        /// Its name.
        public var name: String
        /// Ranges of the ring that it holds already.
        public var rangesDone: UInt64
        /// All that it copies.
        public var rangesTotal: UInt64
        /// Registers copied since it started.
        public var keys: UInt64
        /// Bytes of them.
        public var bytes: UInt64
        /// How long it will still take, in milliseconds; 0 when it does not know yet.
        public var leftMs: UInt64
    }

    /// The nodes that copy something, in the order of the ring.
    public private(set) var copiers: [Copier] = []
    /// Members that did not report.
    public private(set) var silent: [String] = []
    /// Members whose disk takes no writes: the change waits for them.
    public private(set) var readOnly: [String] = []

    /// Reads the statistics of all members of a ring.
    public init(_ statistics: [NodeReport]) {
        for node in statistics {
            guard case .success(let statistics) = node.statistics else {
                silent.append(node.member.name)
                continue
            }
            if statistics[.storageReadOnly] ?? 0 > 0 { readOnly.append(node.member.name) }
            let copier = Copier(
                node: node.member.id, name: node.member.name, rangesDone: statistics[.transferRangesDone] ?? 0,
                rangesTotal: statistics[.transferRangesTotal] ?? 0, keys: statistics[.transferKeys] ?? 0,
                bytes: statistics[.transferBytes] ?? 0, leftMs: statistics[.transferLeftMs] ?? 0)
            if copier.rangesTotal > 0 { copiers.append(copier) }
        }
    }

    /// Ranges held already, of all copiers.
    public var rangesDone: UInt64 { copiers.reduce(0) { $0 + $1.rangesDone } }

    /// Ranges to copy, of all copiers.
    public var rangesTotal: UInt64 { copiers.reduce(0) { $0 + $1.rangesTotal } }

    /// Registers copied by all copiers since each started.
    public var keys: UInt64 { copiers.reduce(0) { $0 + $1.keys } }

    /// Bytes of them.
    public var bytes: UInt64 { copiers.reduce(0) { $0 + $1.bytes } }

    /// How long it will still take, in milliseconds: as long as the slowest copier; nil when that is not known yet.
    public var leftMs: UInt64? {
        let unfinished = copiers.filter { $0.rangesDone < $0.rangesTotal }
        guard silent.isEmpty, unfinished.allSatisfy({ $0.leftMs > 0 }) else { return nil }
        return unfinished.map(\.leftMs).max() ?? 0
    }
}

/// A member of the ring and its statistics, or why it did not report them.
public struct NodeReport: Sendable {
    /// The member.
    public let member: RingMember
    /// Its statistics.
    public let statistics: Result<NodeStatistics, ClientError>

    public init(member: RingMember, statistics: Result<NodeStatistics, ClientError>) {
        self.member = member
        self.statistics = statistics
    }
}

extension StormoClient {
    /// The statistics of all members of the ring, those that join among them, asked at the same time; a member that is dead is
    /// not asked.
    public func statisticsOfNodes() async -> [NodeReport] {
        guard let cluster else { return [] }
        let answering = await answeringNodes()
        return await withTaskGroup(of: (Int, NodeReport).self) { group in
            for (index, member) in cluster.ringMembers.enumerated() {
                let state = cluster.state(of: member.id)
                group.addTask {
                    guard answering.contains(member.id) || (state != .dead && state != .left) else {
                        let error = ClientError.unreachable("'\(member.name)' is \(state == .dead ? "dead" : "gone")")
                        return (index, NodeReport(member: member, statistics: .failure(error)))
                    }
                    let statistics = await self.statistics(ofMember: member)
                    return (index, NodeReport(member: member, statistics: statistics))
                }
            }
            var found: [(Int, NodeReport)] = []
            for await statistics in group { found.append(statistics) }
            return found.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    /// Gives up early on a node that is silent here and that gossip doubts too.
    private func statistics(ofMember member: RingMember) async -> Result<NodeStatistics, ClientError> {
        let (results, sink) = AsyncStream<Result<NodeStatistics, ClientError>>.makeStream()
        let asking = SideTask { () async -> Void in
            do throws(ClientError) { sink.yield(.success(try await self.statistics(of: member.id))) } catch {
                sink.yield(.failure(error))
            }
        }
        let doubting = SideTask {
            try await Task.sleep(for: .milliseconds(ClientLimits.directConnectionWaitMs))
            while self.cluster?.state(of: member.id) == .alive { try await Task.sleep(for: .milliseconds(50)) }
            sink.yield(.failure(.unreachable("'\(member.name)' has not answered in time")))
        }
        defer { withExtendedLifetime((asking, doubting)) {} }
        return await results.first { _ in true } ?? .failure(.closed)
    }
}
