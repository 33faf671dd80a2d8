import NodeCore
import StormoClient
import Synchronization
import Wire

/// The life of one pin on all nodes that respond.
final class PinSession: Sendable {
    /// Half of the longest pause is left for the request that ends it.
    private static let pinTimeoutMs = CoreLimits.Pins().pauseMsMax / 2
    private static let renewalMs = CoreLimits.Pins().leaseMs / 6
    private static let controlTimeoutMs: UInt64 = 1_000
    private static let readTimeoutMs: UInt64 = 10_000

    let client: StormoClient
    private let id = UInt64.random(in: .min ... .max)
    private let nodes: [NodeID]
    /// The names of the members that the cluster sees alive and that do not respond to this command.
    let unreachable: [String]
    /// The failure of each node that has let a read time out. It is not waited for again.
    private let silent = Mutex<Cut.Round>([:])

    /// Finds the nodes that respond, so that the pause waits for no connection and no dead node.
    init(client: StormoClient) async {
        self.client = client
        let members = client.cluster?.ring?.allMembers ?? []
        let probes = await client.exchange(
            Cut.round(.unpin(Unpin(id: id)), to: members.map(\.id)), timeoutMs: Self.controlTimeoutMs, retries: true)
        let alive = (client.cluster?.members ?? []).filter { $0.state == .alive }.map(\.identity.id)
        var (nodes, unreachable) = ([NodeID](), [String]())
        for member in members {
            switch probes[member.id] {
            case .success: nodes.append(member.id)
            default: if alive.contains(member.id) { unreachable.append(member.name) }
            }
        }
        (self.nodes, self.unreachable) = (nodes, unreachable)
    }

    /// Takes a cut, and keeps its pins for the duration of `body`. Call it once.
    func withCut<Value>(_ body: (Cut) async throws -> Value) async throws -> Value {
        let pinned = await send(.pin(PinRequest(id: id)), to: nodes, timeoutMs: Self.pinTimeoutMs)
        let kept = await keep(nodes)
        let renewals = Task {
            while (try? await Task.sleep(for: .milliseconds(Self.renewalMs))) != nil { await keep(nodes) }
        }
        let result: Result<Value, any Error>
        do { result = .success(try await body(try Cut(id: id, pinned: pinned, kept: kept))) } catch {
            result = .failure(error)
        }
        renewals.cancel()
        _ = await send(.unpin(Unpin(id: id)), to: nodes, timeoutMs: Self.controlTimeoutMs)
        return try result.get()
    }

    /// Ends the pause, or renews the lease.
    @discardableResult
    func keep(_ nodes: [NodeID], needsKeys: Bool = true) async -> Cut.Round {
        await send(.keepPin(KeepPin(id: id, needsKeys: needsKeys)), to: nodes, timeoutMs: Self.controlTimeoutMs)
    }

    /// Runs a round of reads.
    func read(_ requests: Cut.Round) async throws -> Cut.Round {
        var responses = silent.withLock { $0.filter { requests[$0.key] != nil } }
        let results = await client.exchange(
            requests.filter { responses[$0.key] == nil }, timeoutMs: Self.readTimeoutMs, retries: true)
        try Task.checkCancellation()
        for (node, result) in results {
            let response = Self.response(result)
            responses[node] = response
            switch result {
            case .success, .failure(.refused(.pinLost, _)): break
            case .failure: silent.withLock { $0[node] = response }
            }
        }
        return responses
    }

    private func send(_ request: Message, to nodes: [NodeID], timeoutMs: UInt64) async -> Cut.Round {
        await client.exchange(Cut.round(request, to: nodes), timeoutMs: timeoutMs, retries: false).mapValues(
            Self.response)
    }

    private static func response(_ result: Result<Message, ClientError>) -> Message {
        switch result {
        case .success(let message): message
        case .failure(.refused(_, let detail)), .failure(.unreachable(let detail)),
            .failure(.outcomeUnknown(let detail)):
            .error(ErrorMessage(code: .pinLost, detail: detail))
        case .failure(let error): .error(ErrorMessage(code: .pinLost, detail: "\(error)"))
        }
    }
}
