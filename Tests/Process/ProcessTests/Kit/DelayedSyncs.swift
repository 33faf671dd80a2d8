/// A disk whose syncs a test delays and releases while the process runs.
struct DelayedSyncs {
    private let host: PreloadedHost

    init(in directory: TestDirectory) async throws {
        host = try await PreloadedHost(in: directory)
    }

    var environment: [String: String] { host.environment }

    func delay(byMs milliseconds: Int) throws {
        try host.set(.syncDelayMs, toBits: Float(milliseconds).bitPattern)
    }
}
