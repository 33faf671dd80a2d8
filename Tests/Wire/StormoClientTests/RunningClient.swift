import Logging
import Synchronization
import Wire
import WireTransport

@testable import StormoClient

/// Keeps the lines of a logger.
final class LogLines: Sendable {
    private struct Handler: LogHandler {
        let lines: LogLines
        var metadata: Logger.Metadata = [:]
        var logLevel = Logger.Level.warning

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) { lines.lines.withLock { $0.append(event.message.description) } }
    }

    private let lines = Mutex<[String]>([])

    var all: [String] { lines.withLock { $0 } }

    var logger: Logger { Logger(label: "test") { _ in Handler(lines: self) } }
}

/// Runs a gateway's client of fake nodes for the time of `body`, without waiting until it is ready.
func withRunningClient(seeds: [String], _ body: (StormoClient, LogLines) async throws -> Void) async throws {
    var configuration = ClientConfiguration(
        seeds: seeds, clusterName: "test", credentials: Credentials(secret: Array("secret".utf8)), role: .gateway,
        name: "client")
    configuration.reconnectPauseMs = 5...50
    configuration.refreshIntervalMs = 50
    configuration.operationTimeoutMs = 10_000
    let log = LogLines()
    let client = StormoClient(configuration: configuration, logger: log.logger)
    let running = Task { try await client.run() }
    defer { running.cancel() }
    try await body(client, log)
}
