import ArgumentParser
import CommandKit
import Settings
import StormoClient

/// `stormo energy`: meters' data in, and what the detector makes of others'.
struct EnergyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "energy", abstract: "Import meter readings, fill a building's past, judge the detector.",
        subcommands: [
            EnergyImportsCommand.self, EnergyImportCommand.self, EnergyBackfillCommand.self, EnergyScoreCommand.self,
            EnergyCalendarCommand.self,
        ])
}

/// The documents of EnergyGuard for a command.
struct EnergySession: Sendable {
    private let session: ClientSession
    private let context: CommandContext

    /// Finds the cluster.
    init(_ flags: ClientFlags) throws {
        context = try CommandContext(flags)
        session = try ClientSession(context, name: "energy")
    }

    /// Connects, runs `body` with the documents, and disconnects.
    func run<Result: Sendable>(_ body: @escaping @Sendable (EnergyStore) async throws -> Result) async throws -> Result
    {
        try await read { store in
            try await store.makeTopics()
            return try await body(store.zoned())
        }
    }

    /// The same without creating the topics.
    func read<Result: Sendable>(_ body: @escaping @Sendable (EnergyStore) async throws -> Result) async throws -> Result
    {
        let logger = context.logger("energy")
        return try await session.run { try await body(EnergyStore(client: $0, logger: logger)) }
    }
}
