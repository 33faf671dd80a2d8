import StormoClient
import Testing

/// Starts one cluster of three nodes for a suite, as in `@Suite(SharedCluster())`. A start takes over a second.
///
/// A test that uses it leaves the nodes running, and uses keys and topics that no other test of the suite uses.
struct SharedCluster: SuiteTrait, TestScoping {
    @TaskLocal private static var current: (cluster: TestCluster, client: StormoClient)?

    /// Hands the suite's cluster, which is ready, to `body`.
    static func with(_ body: (TestCluster, StormoClient) async throws -> Void) async throws {
        let shared = try #require(current, "the suite needs the trait SharedCluster()")
        try await body(shared.cluster, shared.client)
    }

    func provideScope(for _: Test, testCase _: Test.Case?, performing tests: @Sendable () async throws -> Void)
        async throws
    {
        try await TestCluster.with { cluster, client in
            try await cluster.waitUntilReady(client)
            try await Self.$current.withValue((cluster, client)) { try await tests() }
        }
    }
}
