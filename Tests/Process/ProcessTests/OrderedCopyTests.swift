import Testing

extension ProcessTests {
    @Suite struct OrderedCopyTests {
        @Test(.enabled(if: Pytest.isInstalled, "no Python environment: run `make test-tools`"))
        func `workers copy each key's sequence exactly, under kills and after a restore`() async throws {
            try await Pytest.run("OrderedCopy", within: 400)
        }
    }
}
