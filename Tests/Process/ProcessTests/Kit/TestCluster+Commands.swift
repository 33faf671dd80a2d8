import Testing

extension TestCluster {
    /// Runs a command, and requires its exit code and a part of its output.
    func expect(_ arguments: String, code: Int32 = 0, says text: String? = nil) async throws {
        let result = try await command(arguments)
        try #require(result.code == code && text.map(result.output.contains) != false, "\(arguments): \(result)")
    }
}
