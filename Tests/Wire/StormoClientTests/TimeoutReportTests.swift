import Synchronization
import TestKit
import Testing
import Wire

@testable import StormoClient

/// Which nodes the error of a request without a response names.
@Suite struct TimeoutReportTests {
    /// Sends a request to n1 of five nodes, which never responds to it. The `frozen` ones respond to nothing, and gossip suspects them.
    private func names(after safety: Safety, frozen: [Int], isSuspected: Bool = true) async throws -> [String] {
        let cluster = try await FakeCluster.start(5)
        let text = try await cluster.withClient({ $0.refreshIntervalMs = 50 }) { client in
            cluster.nodes[0].script { $0.type == .statsRequest ? .silence : nil }
            let nodes = frozen.map { cluster.nodes[$0 - 1] }
            for node in nodes { node.script { _ in .silence } }
            if isSuspected {
                cluster.store.state.withLock { $0.doubted = nodes.map(\.id) }
                await eventually("the client has heard of the suspects") {
                    nodes.allSatisfy { client.cluster?.state(of: $0.id) == .suspect }
                }
            }
            let error = await failure { () async throws(ClientError) in
                try await client.router.engine.send(
                    .statsRequest, to: .primary(NodeID(1)), safety: safety, timeoutMs: 1_500)
            }
            return "\(try #require(error))"
        }
        await cluster.stop()
        return cluster.nodes.map(\.name).filter { text.contains($0) }
    }

    @Test(arguments: [Safety.once, .repeatable])
    func `a node that waits for frozen ones is not blamed`(safety: Safety) async throws {
        #expect(try await names(after: safety, frozen: [4, 5]) == ["n4", "n5"])
    }

    @Test(arguments: [Safety.once, .repeatable], [true, false])
    func `a frozen node is named, also before gossip suspects it`(safety: Safety, isSuspected: Bool) async throws {
        #expect(try await names(after: safety, frozen: [1], isSuspected: isSuspected) == ["n1"])
    }
}
