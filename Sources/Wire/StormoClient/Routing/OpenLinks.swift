import Wire
import WireTransport

/// The links that take requests at present, one for each node, and which of them an operation goes to.
struct OpenLinks {
    /// In the order in which they opened.
    private(set) var all: [NodeLink] = []
    private var byNode: [NodeID: NodeLink] = [:]
    private var turn = 0
    /// Whether any node is far from this client. Only then do distances count.
    private(set) var spanSites = false

    var isEmpty: Bool { all.isEmpty }

    /// The nodes that answer at present, whatever the others think of them.
    var answering: Set<NodeID> { Set(byNode.filter { !$0.value.isSilent }.keys) }

    subscript(node: NodeID) -> NodeLink? { byNode[node] }

    mutating func add(_ link: NodeLink, to node: NodeID) {
        byNode[node] = link
        all.append(link)
    }

    /// Returns whether the link was the one in use for the node.
    @discardableResult
    mutating func remove(_ link: NodeLink, to node: NodeID?) -> Bool {
        all.removeAll { $0 === link }
        guard let node, byNode[node] === link else { return false }
        byNode[node] = nil
        return true
    }

    mutating func reviewDistances() {
        spanSites = all.contains { $0.distance.roundTripMs ?? 0 >= LinkDistance.marginMs }
    }

    func set(distant: [NodeID]) {
        for (node, link) in byNode { link.isDistant = distant.contains(node) }
    }

    /// The best node that has not been tried in this round; nil when there is none.
    mutating func choose(for operation: Operation, in ring: KnownRing?) -> NodeLink? {
        switch operation.route {
        case .node(let id), .primary(let id):
            return byNode[id].flatMap { operation.hasTried(id) ? nil : $0 }
        case .key(let key):
            guard let ring else { return nil }
            let replicas = ring.layout.replicas(of: key.token)
            if spanSites, let link = chooseByDistance(among: replicas, for: operation) { return link }
            if let link = first(of: replicas, operation, { $0.isGood }) { return link }
            // Once half of the ring is dead, all nodes are doubted, and the frozen ones are still connected.
            if let link = first(of: replicas, operation, \.isHeard) { return link }
            if let link = first(of: replicas, operation, { _ in true }) { return link }
            return next(operation) { _ in true }
        case .anyNode:
            if spanSites, let link = next(operation, where: { $0.isGood && !$0.isDistant }) { return link }
            return next(operation) { _ in true }
        }
    }

    /// A node that can forward the operation and has not been tried in this round; nil when there is none.
    mutating func chooseForwarder(for operation: Operation) -> NodeLink? {
        next(operation) { _ in true }
    }

    /// All clients must agree on the coordinator of a written key, so only an operation without a rival goes by this client's place.
    private func chooseByDistance(among replicas: [NodeID], for operation: Operation) -> NodeLink? {
        func isSuitable(_ link: NodeLink) -> Bool { link.isGood && !link.isDistant }
        guard operation.hasNoRival else { return first(of: replicas, operation, isSuitable) }
        var nearestMs: UInt64?
        for id in replicas where !operation.hasTried(id) {
            guard let link = byNode[id], isSuitable(link), let ms = link.distance.roundTripMs else { continue }
            nearestMs = min(nearestMs ?? ms, ms)
        }
        return first(of: replicas, operation) { isSuitable($0) && $0.distance.isAboutAsNear(as: nearestMs ?? 0) }
    }

    private func first(of replicas: [NodeID], _ operation: Operation, _ isGood: (NodeLink) -> Bool) -> NodeLink? {
        for id in replicas {
            if let link = byNode[id], !operation.hasTried(id), isGood(link) { return link }
        }
        return nil
    }

    /// The nodes in turn, silent and doubted ones last.
    private mutating func next(_ operation: Operation, where isSuitable: (NodeLink) -> Bool) -> NodeLink? {
        turn &+= 1
        var second: NodeLink?
        for step in all.indices {
            let link = all[(turn &+ step) % all.count]
            guard let id = link.nodeID, !operation.hasTried(id), link.isInCluster, isSuitable(link) else { continue }
            if link.isGood { return link }
            if second == nil || link.isHeard && second?.isHeard == false { second = link }
        }
        return second
    }
}
