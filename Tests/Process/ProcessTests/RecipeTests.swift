import Testing

extension ProcessTests {
    @Suite struct RecipeTests {
        @Test(.enabled(if: Pytest.isInstalled, "no Python environment: run `make test-tools`"))
        func `the recipes for a key's changes and for sign-in at a proxy work`() async throws {
            try await Pytest.run("Recipes", ["-k", "not test_go_client"], within: 400)
        }
    }
}
