import Testing

extension ProcessTests {
    /// Runs `Tests/Process/PythonClient`, which starts its own nodes and gateways in order to kill them.
    @Suite struct PythonClientTests {
        /// The tests that concern both packages get a cluster and a deadline of their own.
        private static let shared = "test_browser or test_examples or test_scenarios or test_workers"
        private static let model = "test_worker_model"

        @Test(
            .enabled(if: Pytest.isInstalled, "no Python environment: run `make http-clients`"),
            arguments: [shared, model, "test_sharing", "not (\(shared) or \(model) or test_sharing)"])
        func `the Python and TypeScript packages, the guide's snippets and the queues page work`(selection: String)
            async throws
        {
            try await Pytest.run("PythonClient", ["-k", selection], within: 600)
        }
    }
}
