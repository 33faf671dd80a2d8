import Testing

extension ProcessTests {
    @Suite struct GoClientTests {
        @Test(.enabled(if: Pytest.isInstalled, "no Python environment: run `make test-tools`"))
        func `a Go client that is generated as the guide says works`() async throws {
            try await Pytest.run("Recipes/test_go_client.py", within: 400)
        }
    }
}
