import CommandKit
import DroneDispatchRules
import Settings
import StormoClient
import WireTransport

/// The settings of a client, and those that decide which areas and routes matter.
enum FleetScope: SettingScope {
    static let definitions = ClientScope.definitions + RoutingFeature.ruleSettings
}

/// The fleet's documents for a command.
struct FleetSession: Sendable {
    private let session: ClientSession
    private let context: CommandContext

    /// Finds the cluster.
    init<Scope>(_ flags: SettingFlags<Scope>) throws {
        context = try CommandContext(flags)
        session = try ClientSession(context, name: "fleet")
    }

    /// Connects, runs `body` with the documents, and disconnects.
    func run<Result: Sendable>(
        _ body: @escaping @Sendable (FleetStore<StormoClient>) async throws -> Result
    ) async throws -> Result {
        let logger = context.logger("fleet")
        return try await session.run { client in
            try await body(FleetStore(cluster: client, publisher: "stormo", logger: logger))
        }
    }

    /// The same for what goes on until an interrupt.
    func runUntilInterrupt(_ body: @escaping @Sendable (FleetStore<StormoClient>) async throws -> Void) async throws {
        let logger = context.logger("fleet")
        try await session.runUntilInterrupt { client in
            try await body(FleetStore(cluster: client, publisher: "stormo", logger: logger))
        }
    }
}
