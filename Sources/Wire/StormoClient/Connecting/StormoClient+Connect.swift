public import Logging
import NIOCore

extension StormoClient {
    /// Connects to a cluster, calls `body` with a client that is ready, and shuts the client down when `body` ends.
    ///
    ///     try await StormoClient.connect(to: .context("prod")) { client in
    ///         try await client.put("greeting", "hello")
    ///     }
    ///
    /// When the task is cancelled, the client keeps working until `body` has ended, so that `body` can release what it holds.
    /// - Throws: the errors of `waitUntilReady(timeoutMs:)`, for which the time is `connectTimeoutMs`, and those of `body`.
    public nonisolated(nonsending) static func connect<Result>(
        to configuration: ClientConfiguration, logger: Logger = Logger(label: "stormo"),
        _ body: nonisolated(nonsending) (StormoClient) async throws -> Result
    ) async throws -> Result {
        try await connect(to: configuration, logger: logger, needsRing: true, body)
    }

    /// Without `needsRing`, `body` is also called when nodes answer that have no ring yet.
    package nonisolated(nonsending) static func connect<Result>(
        to configuration: ClientConfiguration, logger: Logger, needsRing: Bool,
        _ body: nonisolated(nonsending) (StormoClient) async throws -> Result
    ) async throws -> Result {
        let client = StormoClient(configuration: configuration, logger: logger)
        // A child task would be cancelled together with `body`.
        let running = Task { try await client.run() }
        let outcome: Swift.Result<Result, any Error>
        do {
            try await client.waitUntilConnected(by: running, needsRing: needsRing)
            outcome = .success(try await body(client))
        } catch { outcome = .failure(error) }
        running.cancel()
        _ = await running.result
        return try outcome.get()
    }

    private func waitUntilConnected(by running: Task<Void, any Error>, needsRing: Bool) async throws {
        do {
            try await withTaskCancellationHandler {
                try await waitForSeeds()
            } onCancel: {
                running.cancel()
            }
        } catch {
            guard Task.isCancelled || !needsRing && cluster != nil else { throw error }
        }
        try Task.checkCancellation()
    }

    private func waitForSeeds() async throws(ClientError) {
        guard let silentMs = configuration.silentSeedsWaitMs else {
            return try await waitUntilReady(timeoutMs: configuration.connectTimeoutMs)
        }
        let (stepMs, engine) = (ClientLimits.seedsWaitMs + 200, router.engine)
        var waitedMs: UInt64 = 0
        while true {
            let timeoutMs = min(stepMs, configuration.connectTimeoutMs - waitedMs)
            do throws(ClientError) { return try await waitUntilReady(timeoutMs: timeoutMs) } catch {
                waitedMs += timeoutMs
                guard case .unreachable = error, waitedMs < configuration.connectTimeoutMs else { throw error }
                guard waitedMs + stepMs > silentMs else { continue }
                if (try? await engine.eventLoop.submit { engine.areSeedsSilent }.get()) != false { throw error }
            }
        }
    }
}
