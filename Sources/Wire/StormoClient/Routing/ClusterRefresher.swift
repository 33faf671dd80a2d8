import NIOCore
import Wire

/// Asks nodes for the ring and the members, and passes their responses to the engine. Confined to the engine's event loop.
final class ClusterRefresher {
    private unowned let engine: RouterEngine
    /// Whether a refresh is in flight.
    private(set) var isAsking = false
    /// Where the refresh after that one goes.
    private var next: Route?

    init(engine: RouterEngine) { self.engine = engine }

    func reset() { (isAsking, next) = (false, nil) }

    /// Asks `node`, or any. One refresh runs at a time, and another node is asked if this one does not respond.
    func refresh(from node: NodeID? = nil) {
        guard engine.isRunning, !engine.open.isEmpty else { return }
        let route = node.map(Route.primary) ?? .anyNode
        guard !isAsking else {
            if node != nil || next == nil { next = route }
            return
        }
        isAsking = true
        engine.counters.count(.refreshes)
        let timeoutMs = engine.configuration.operationTimeoutMs
        engine.send(
            Operation(
                message: .clusterRequest, route: route, safety: .repeatable, timeoutMs: timeoutMs,
                attemptMs: ClientLimits.attemptMs(timeoutMs),
                completion: .engine { [weak self] in self?.finishRefresh($0, asked: node) }))
    }

    /// Probes the nodes that are not heard, whose clock may be wrong or whose cluster is unknown, so that no caller has to find out
    /// whether they are back. It probes all nodes once a refresh has gone unanswered.
    func probeDoubtful() {
        let isOverdue = !engine.contact.isYounger(thanMs: engine.configuration.refreshIntervalMs * 3 / 2)
        for link in engine.open.all where isOverdue || !link.isHeard || !link.isClockRight || !link.isInCluster {
            probe(link, timeoutMs: engine.configuration.refreshIntervalMs)
        }
    }

    /// Learns what gossip says of a silent node. A refresh might be waiting for that very node.
    func probeAnother(than silent: NodeLink) {
        guard let link = engine.open.all.filter({ $0 !== silent && $0.isGood }).randomElement() else { return }
        probe(link, timeoutMs: engine.configuration.refreshIntervalMs)
    }

    /// Learns which nodes coordinate last.
    func askForDistantNodes() {
        guard let node = engine.open.all.filter(\.isGood).randomElement()?.nodeID else {
            return engine.open.set(distant: [])
        }
        let timeoutMs = engine.configuration.operationTimeoutMs
        engine.send(
            Operation(
                message: .distantRequest, route: .primary(node), safety: .repeatable, timeoutMs: timeoutMs,
                attemptMs: timeoutMs,
                completion: .engine { [weak engine = self.engine] result in
                    if case .success(.distantNodes(let found)) = result { engine?.open.set(distant: found.nodes) }
                }))
    }

    /// Asks one node, which also shows whether it responds.
    func probe(_ link: NodeLink, timeoutMs: UInt64) {
        guard let node = link.nodeID, link.requests.count < engine.configuration.inFlightMax else { return }
        engine.send(
            Operation(
                message: .clusterRequest, route: .primary(node), safety: .repeatable, timeoutMs: timeoutMs,
                attemptMs: timeoutMs,
                completion: .engine { [weak engine = self.engine] result in
                    if let engine, engine.isRunning, case .success(.clusterState(let state)) = result {
                        engine.apply(state)
                    }
                }))
    }

    private func finishRefresh(_ result: Result<Message, ClientError>, asked node: NodeID?) {
        isAsking = false
        guard engine.isRunning else { return }
        if case .success(.clusterState(let state)) = result {
            engine.apply(state)
        } else if node != nil, next == nil {
            // The node had news and is gone. Others may have them too.
            next = .anyNode
        }
        guard let route = next.take() else { return }
        // The pause keeps a node that always has news from causing a busy loop.
        engine.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(ClientLimits.sweepMs)) {
            [weak self, weak engine = self.engine] in
            guard let engine else { return }
            defer { withExtendedLifetime(engine) {} }
            if case .primary(let node) = route { self?.refresh(from: node) } else { self?.refresh() }
        }
    }
}
