public import Wire
import WireTransport

/// How nodes are looked at.
extension StormoClient {
    /// How long the other nodes take to answer a node, asked at this moment.
    public func reach(from node: NodeID, waitMs: UInt32) async throws(ClientError) -> Reach {
        guard
            case .reach(let reach) = try await observe(
                .reachRequest(ReachRequest(waitMs: waitMs)), at: node, waitMs: UInt64(waitMs))
        else { throw Router.unexpectedAnswer }
        return reach
    }

    /// What runs on a node.
    public func about(_ node: NodeID) async throws(ClientError) -> About {
        guard case .about(let about) = try await observe(.aboutRequest, at: node) else { throw Router.unexpectedAnswer }
        return about
    }

    /// The overdue transactions of a node, with their keys.
    package func transactionWaits(at node: NodeID) async throws(ClientError) -> TransactionWaits {
        guard case .waits(let waits) = try await observe(.waitsRequest, at: node) else { throw Router.unexpectedAnswer }
        return waits
    }

    /// The ring and the members as one node sees them.
    package func cluster(seenBy node: NodeID) async throws(ClientError) -> ClusterState {
        guard case .clusterState(let state) = try await observe(.clusterRequest, at: node) else {
            throw Router.unexpectedAnswer
        }
        return state
    }

    /// A node's events behind a number.
    public func events(of node: NodeID, after number: UInt64 = 0) async throws(ClientError) -> [Events.Event] {
        guard case .events(let events) = try await observe(.eventsRequest(EventsRequest(after: number)), at: node)
        else { throw Router.unexpectedAnswer }
        return events.events
    }

    /// A node's statistics of the last hour, behind a time in milliseconds since 1970.
    public func history(of node: NodeID, afterMs: UInt64 = 0) async throws(ClientError) -> History {
        guard
            case .history(let history) = try await observe(.historyRequest(HistoryRequest(afterMs: afterMs)), at: node)
        else { throw Router.unexpectedAnswer }
        return history
    }

    /// What a node has recorded of a trace; for `none`, its slow requests, the latest last.
    public func spans(of trace: TraceID, at node: NodeID) async throws(ClientError) -> [Span] {
        guard case .spans(let spans) = try await observe(.traceRequest(TraceRequest(trace: trace)), at: node) else {
            throw Router.unexpectedAnswer
        }
        return spans.spans
    }

    /// Adds this process's own part to a trace: nodes keep it when the trace is sampled, or the part was slow.
    public func report(_ span: @autoclosure () -> Span, durationUs: UInt64, isSampled: Bool) {
        router.engine.spans.add(span(), durationUs: durationUs, isSampled: isSampled)
    }

    /// Does a piece of work in a trace, and adds it to the trace. Without a context it is just done.
    public func traced<Result, Failure: Error>(
        _ name: String, in context: TraceContext?, detail: String = "", _ work: () async throws(Failure) -> Result
    ) async throws(Failure) -> Result {
        guard let context else { return try await work() }
        let own = context.passed(by: TraceNumbers.next())
        let startUs = SystemClock.wallUs
        let startNs = SystemClock.monotonicNs
        func report(_ outcome: @autoclosure () -> String) {
            let durationUs = (SystemClock.monotonicNs - startNs) / 1_000
            self.report(
                Span(
                    trace: own.trace, id: own.span, parent: context.span, startUs: startUs, durationUs: durationUs,
                    place: configuration.name, name: name, detail: detail + outcome()),
                durationUs: durationUs, isSampled: own.isSampled)
        }
        do throws(Failure) {
            let result = try await Tracing.with(own, work)
            report("")
            return result
        } catch {
            report(": \(error)")
            throw error
        }
    }

    private func observe(_ message: Message, at node: NodeID, waitMs: UInt64 = 0) async throws(ClientError) -> Message {
        try await router.engine.send(message, to: .node(node), safety: .repeatable, waitMs: waitMs)
    }

    /// Asks all nodes of the ring that live, or answer here, the same at the same time; those that do not answer are left out.
    public func fromNodes<Answer: Sendable>(
        _ ask: @escaping @Sendable (StormoClient, NodeID) async throws(ClientError) -> Answer
    ) async -> [NodeID: Answer] {
        let answering = await answeringNodes()
        let nodes = cluster.map { cluster in
            cluster.ringMembers.map(\.id).filter { cluster.state(of: $0) == .alive || answering.contains($0) }
        }
        return await fromNodes(nodes ?? [], ask)
    }

    /// The same for these nodes.
    package func fromNodes<Answer: Sendable>(
        _ nodes: [NodeID], _ ask: @escaping @Sendable (StormoClient, NodeID) async throws(ClientError) -> Answer
    ) async -> [NodeID: Answer] {
        await withTaskGroup(of: (NodeID, Answer?).self) { group in
            for node in nodes {
                group.addTask {
                    var answer: Answer?
                    do throws(ClientError) { answer = try await ask(self, node) } catch {}
                    return (node, answer)
                }
            }
            var found: [NodeID: Answer] = [:]
            for await (node, answer) in group { found[node] = answer }
            return found
        }
    }
}
