import Wire

/// The other processes of the cluster as this node knows them: what the membership says of them, and to which nodes there
/// is a connection. This node counts as one that is alive and connected.
struct Peers {
    /// This node.
    let own: NodeID
    /// Everybody the membership knows, in the order of their ids.
    private(set) var members: [MemberInfo] = []
    /// Those of them that are suspected, dead or gone.
    private(set) var suspects: [NodeID] = []
    /// The nodes that messages can be sent to, in the order in which they came.
    private(set) var connected: [NodeID]

    /// The nodes that answer at the configured seeds; nil while nobody has said.
    private var seeds: [NodeID]?

    /// The nodes that were connected at some time since this node's start.
    private var met: Set<NodeID> = []

    /// How often the connection to each node has ended. One-way messages may be lost each time.
    private(set) var disconnects: [NodeID: Int] = [:]

    /// The nodes that have withdrawn because their disks are slow (`DiskMonitor`); this node may be among them.
    private(set) var withdrawn: [NodeID] = []
    /// The nodes whose disks are many times slower than the others (`DiskComparison`); this node may be among them.
    private(set) var slowerDisks: [NodeID] = []
    /// The nodes that are many times farther from a quorum than the others (`DistanceComparison`); this node may be among them.
    private(set) var distant: [NodeID] = []

    /// Whether no other node can connect to this one. It then gets the responses to its requests, and no other message.
    var isUnreached = false

    /// Counts the changes of members and connections.
    private(set) var changes = 0

    init(own: NodeID) {
        self.own = own
        connected = [own]
    }

    // MARK: What happens to them

    mutating func connect(_ node: NodeID) {
        if !connected.contains(node) { connected.append(node) }
        met.insert(node)
        changes += 1
    }

    mutating func disconnect(_ node: NodeID) {
        connected.removeAll { $0 == node }
        disconnects[node, default: 0] += 1
        changes += 1
    }

    mutating func update(_ member: MemberInfo) {
        changes += 1
        suspects.removeAll { $0 == member.identity.id }
        if member.state != .alive, member.identity.id != own { suspects.append(member.identity.id) }
        if let index = members.firstIndex(where: { $0.identity.id == member.identity.id }) {
            members[index] = member
        } else {
            members.append(member)
            members.sort { $0.identity.id < $1.identity.id }
        }
    }

    mutating func set(seeds: [NodeID]) { self.seeds = seeds }

    mutating func set(withdrawn: [NodeID]) { self.withdrawn = withdrawn }

    mutating func set(slowerDisks: [NodeID]) { self.slowerDisks = slowerDisks }

    mutating func set(distant: [NodeID]) { self.distant = distant }

    mutating func forget(_ node: NodeID) {
        members.removeAll { $0.identity.id == node }
        suspects.removeAll { $0 == node }
        met.remove(node)
        changes += 1
    }

    // MARK: What is asked about them

    /// The connected nodes without this one.
    var others: [NodeID] { connected.filter { $0 != own } }

    /// Whether a node may found the first ring.
    func isSeed(_ node: NodeID) -> Bool { seeds?.contains(node) ?? true }

    /// Whether a message can be sent to a node now.
    func isConnected(_ node: NodeID) -> Bool { connected.contains(node) }

    /// Whether a node was connected at some time since this node's start.
    func wasConnected(_ node: NodeID) -> Bool { node == own || met.contains(node) }

    var hasTrailing: Bool { !slowerDisks.isEmpty || !distant.isEmpty }

    func isTrailing(_ node: NodeID) -> Bool { slowerDisks.contains(node) || isDistant(node) }

    func isDistant(_ node: NodeID) -> Bool { distant.contains(node) }

    /// What the membership says of a node; nil when it has not met it.
    func state(of node: NodeID) -> MemberState? { members.first { $0.identity.id == node }?.state }

    /// Whether a node has withdrawn.
    func isWithdrawn(_ node: NodeID) -> Bool { withdrawn.contains(node) }

    /// Whether a node is alive, connected and not withdrawn: work is only planned for such nodes.
    func isAvailable(_ node: NodeID) -> Bool {
        node == own || isConnected(node) && state(of: node) == .alive && !isWithdrawn(node)
    }
}
