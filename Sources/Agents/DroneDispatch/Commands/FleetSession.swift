import CommandKit
import DroneDispatchRules
import Settings
import StormoClient
import WireTransport

/// The settings of a client, and those that decide which areas and routes matter.
enum FleetScope: SettingScope {
    static let definitions = ClientScope.definitions + RoutingSettings.all

    static func rules(_ flags: SettingFlags<Self>) throws -> FleetSettings {
        var rules = FleetSettings()
        try RoutingSettings.configure(&rules, from: CommandContext(flags).settings)
        return rules
    }
}

/// The fleet's documents for a command.
struct FleetSession: Sendable {
    private let session: ClientSession
    private let context: CommandContext
    private let rules: FleetSettings

    /// Finds the cluster.
    init<Scope>(_ flags: SettingFlags<Scope>, rules: FleetSettings = FleetSettings()) throws {
        self.rules = rules
        context = try CommandContext(flags)
        session = try ClientSession(context, name: "fleet")
    }

    /// Connects, runs `body` with the documents, and disconnects.
    func run<Result: Sendable>(
        _ body: @escaping @Sendable (FleetStore<StormoClient>) async throws -> Result
    ) async throws -> Result {
        let logger = context.logger("fleet")
        return try await session.run { [rules] client in
            try await body(FleetStore(cluster: client, publisher: "stormo", logger: logger, rules: rules))
        }
    }

    /// The same for what goes on until an interrupt.
    func runUntilInterrupt(_ body: @escaping @Sendable (FleetStore<StormoClient>) async throws -> Void) async throws {
        let logger = context.logger("fleet")
        try await session.runUntilInterrupt { [rules] client in
            try await body(FleetStore(cluster: client, publisher: "stormo", logger: logger, rules: rules))
        }
    }
}
