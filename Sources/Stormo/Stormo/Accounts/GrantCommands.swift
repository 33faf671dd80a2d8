import ArgumentParser
import CommandKit
import Gateway
import StormoClient

/// A command whose subcommands `allow` and `disallow` change the grants of its accounts.
protocol GrantHolder: SendableMetatype {
    /// "token" or "user".
    static var noun: String { get }
    static func changeGrants(of name: String, _ change: GrantChange, in accounts: inout Accounts) throws(AccountError)
        -> Grants
}

extension TokenCommand: GrantHolder {
    static let noun = "token"

    static func changeGrants(of name: String, _ change: GrantChange, in accounts: inout Accounts) throws(AccountError)
        -> Grants
    {
        try accounts.changeGrants(ofToken: name, change)
    }
}

extension UserCommand: GrantHolder {
    static let noun = "user"

    static func changeGrants(of name: String, _ change: GrantChange, in accounts: inout Accounts) throws(AccountError)
        -> Grants
    {
        try accounts.changeGrants(ofUser: name, change)
    }
}

/// `stormo token allow` and `stormo user allow`.
struct AllowCommand<Holder: GrantHolder>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "allow", abstract: "Add grants to a \(Holder.noun).",
            discussion: "  stormo \(Holder.noun) allow billing 'write:key:billing/*' read:topic:orders")
    }

    @OptionGroup var arguments: GrantArguments
    @Flag(help: "Replace its present grants, or its role, with these grants.") var replace = false

    func run() async throws {
        let grants = arguments.grants
        try await arguments.apply(
            replace ? .replace(grants) : .add(grants), as: replace ? "allow only" : "allow", to: Holder.self)
    }
}

/// `stormo token disallow` and `stormo user disallow`.
struct DisallowCommand<Holder: GrantHolder>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "disallow", abstract: "Remove grants from a \(Holder.noun), and end its open streams.",
            discussion:
                "Without its last grant the \(Holder.noun) may do nothing. A grant for a queue also opens the records of its topic, so the command names the queues through which a removed topic stays readable."
        )
    }

    @OptionGroup var arguments: GrantArguments

    func run() async throws { try await arguments.apply(.remove(arguments.grants), as: "disallow", to: Holder.self) }
}

/// The arguments of both commands.
struct GrantArguments: ParsableArguments {
    private struct Result: Encodable, Sendable {
        let name: String
        let grants: [String]
        /// Queues that still deliver a topic whose grant was removed.
        let openQueues: [String]?
    }

    @Argument(help: "Its name.") var name: String
    @Argument(help: ArgumentHelp(Grant.help), transform: Grant.parse) var grants: [Grant]
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    /// - Parameter verb: names the change in the audit log.
    func apply<Holder: GrantHolder>(_ change: GrantChange, as verb: String, to _: Holder.Type) async throws {
        let name = name
        // The session's name is cut at 255 bytes, and must keep its end, which says who ran the command.
        let summary = String(decoding: Grants(grants).summary.utf8.prefix(100), as: UTF8.self)
        let session = try ClientSession(flags, name: "\(Holder.noun) \(verb) \(name) \(summary)")
        let (result, open) = try await session.run { client in
            let (before, after) = try await Accounts.changeWithCopies(in: client) { accounts throws(AccountError) in
                var unchanged = accounts
                return (
                    try? Holder.changeGrants(of: name, .add([]), in: &unchanged),
                    try Holder.changeGrants(of: name, change, in: &accounts)
                )
            }
            let open = await Self.openQueues(before: before, after: after, in: client)
            return (after, open)
        }
        let warnings = open.map {
            "\(name) still reads topic '\($0.configuration.topic)' through queue '\($0.name)': remove its grant for that queue too"
        }
        format.print(
            Result(name: name, grants: result.texts, openQueues: open.isEmpty ? nil : open.map(\.name)),
            lines: ["the grants of \(name): \(result.summary)"] + warnings)
    }

    private static func openQueues(before: Grants?, after: Grants, in client: StormoClient) async -> [QueueInfo] {
        guard let before, !Set(before.all).isSubset(of: after.all) else { return [] }
        do {
            return try await client.queues().filter {
                before.reads(.topic, $0.configuration.topic) && !after.reads(.topic, $0.configuration.topic)
                    && after.reads(.queue, $0.name)
            }
        } catch {
            Console.error("stormo: it is unknown whether a queue still opens a removed topic: \(error)")
            return []
        }
    }
}
