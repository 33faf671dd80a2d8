import ArgumentParser
import CommandKit
import Gateway
import Settings
import StormoClient
import Wire
import WireTransport

/// `stormo token`: what programs show at the gateways.
struct TokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token", abstract: "Make and revoke tokens for programs that use gateways.",
        discussion: """
            A token is sent as a bearer: curl -H "Authorization: Bearer $TOKEN" … It holds for all gateways of the cluster until it \
            ends or is revoked, which takes a second.
            """,
        subcommands: [
            List.self, Create.self, AllowCommand<Self>.self, DisallowCommand<Self>.self, Rotate.self, Revoke.self,
        ],
        defaultSubcommand: List.self)

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List tokens; not their text, which nobody knows any more.")

        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let session = try ClientSession(flags, name: "token")
            let (accounts, uses) = try await session.run { client in
                let accounts = try await Accounts.load(from: client)
                let uses = try await TokenUses(from: client)
                return (accounts, uses)
            }
            let nowMs = SystemClock.wallMs
            func text(_ ms: UInt64?) -> String? { ms.map { Timestamp.rfc3339(milliseconds: $0) } }
            let tokens = accounts.tokens.map {
                let previous = $0.overlaps(nowMs: nowMs)
                return ListedToken(
                    name: $0.name, role: $0.identity.roleName, grants: $0.identity.grants?.texts,
                    created: Timestamp.rfc3339(milliseconds: $0.createdMs),
                    expires: $0.expiresMs.map { Timestamp.rfc3339(milliseconds: $0) },
                    isExpired: $0.isExpired(nowMs: nowMs), accessKeyId: $0.accessKey?.id,
                    lastUsed: text(uses.lastMs(of: $0)), previousUntil: text(previous.map(\.untilMs).max()),
                    previousLastUsed: text(uses.lastMs(of: previous)))
            }
            var table = TextTable([
                .init("NAME"), .init("ROLE"), .init("CREATED"), .init("EXPIRES"), .init("LAST USED"), .init("GRANTS"),
            ])
            for token in tokens {
                table.add([
                    token.name, token.role, token.created,
                    token.expires.map { token.isExpired ? "\($0) (ended)" : $0 } ?? "never",
                    (token.lastUsed ?? "-") + (token.previousLastUsed.map { " (old token: \($0))" } ?? ""),
                    token.grants?.joined(separator: " ") ?? "",
                ])
            }
            format.print(tokens, items: tokens, lines: tokens.isEmpty ? ["there are no tokens"] : table.lines)
        }
    }

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Make a token, and print it once.",
            discussion: """
                  export TOKEN=$(stormo token create billing --role client --lifetime 90d)
                  stormo token create invoices --allow 'write:key:billing/*' --allow write:topic:invoices
                  stormo token create dashboard --read-only
                  export $(stormo token create jobs --role operator --sqs)
                """)

        @Argument(help: "What it is for.") var name: String
        @OptionGroup var rights: RightsOptions
        @Option(help: "How long it holds, as in 90d; for ever by default.") var lifetime: String?
        @Flag(help: "Also make an access key for SQS clients, and print it in place of the token; -o json prints both.")
        var sqs = false
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let lifetimeMs = try lifetime.map { text in
                guard let ms = Quantity.durationMs(text, unit: "s"), Accounts.lifetimeMsRange.contains(ms) else {
                    throw ValidationError("--lifetime is a time from 1s to 36500d, as in 90d")
                }
                return ms
            }
            let session = try ClientSession(flags, name: "token create \(name)")
            let account = rights.identity(name)
            let key = sqs ? AccessKey.random() : nil
            let (token, displaced) = try await session.run { client in
                try await Accounts.changeWithCopies(in: client) { accounts throws(AccountError) in
                    let nowMs = client.timeOfDayMs
                    let displaced = accounts.tokenToDisplace(nowMs: nowMs)
                    let token = try accounts.addToken(
                        account.name, role: account.role, grants: account.grants, nowMs: nowMs, lifetimeMs: lifetimeMs,
                        accessKey: key)
                    return (token, displaced)
                }
            }
            if let displaced {
                Console.warning("the list of tokens was full, so the expired '\(displaced)' was removed")
            }
            MadeToken(account, token: token, key: key).print(format)
        }
    }

    struct Rotate: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rotate", abstract: "Give a token a new secret and access key, and print them once.",
            discussion: "Its name and rights stay, and its lifetime starts again. After a leak, give --overlap 0s.")

        @Argument(help: "Its name.") var name: String
        @Option(help: "How long the present text and access key stay valid; 1h by default.") var overlap: String?
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let given = overlap.map { Quantity.durationMs($0, unit: "s") } ?? Accounts.overlapMsDefault
            guard let overlapMs = given, Accounts.overlapMsRange.contains(overlapMs) else {
                throw ValidationError("--overlap is a time from 0s to 30d, as in 10m")
            }
            let (text, token) = try await ClientSession(flags, name: "token rotate \(name)").run { [name] client in
                try await Accounts.changeWithCopies(in: client) { accounts throws(AccountError) in
                    try accounts.rotateToken(name, overlapMs: overlapMs, nowMs: client.timeOfDayMs)
                }
            }
            MadeToken(token.identity, token: text, key: token.accessKey).print(format)
        }
    }

    struct Revoke: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "revoke", abstract: "End a token.")

        @Argument(help: "Its name.") var name: String
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let session = try ClientSession(flags, name: "token revoke \(name)")
            let name = name
            let isLast = try await session.changeAccounts { accounts throws(AccountError) in
                try accounts.removeToken(name)
                return accounts.isEmpty
            }
            format.print(["revoked": name], lines: ["\(name) is revoked"])
            if isLast { UserCommand.warnThatNobodyIsLeft() }
        }
    }
}

private struct MadeToken: Encodable, Sendable {
    let name: String
    let role: String
    let grants: [String]?
    let token: String
    let accessKeyId: String?
    let secretAccessKey: String?

    init(_ account: Identity, token: String, key: AccessKey?) {
        (name, role, grants) = (account.name, account.roleName, account.grants?.texts)
        (self.token, accessKeyId, secretAccessKey) = (token, key?.id, key?.secret)
    }

    /// For people, an access key takes the place of the token.
    func print(_ format: OutputOptions) {
        guard let accessKeyId, let secretAccessKey else { return format.print(self, lines: [token]) }
        format.print(self, lines: ["AWS_ACCESS_KEY_ID=\(accessKeyId)", "AWS_SECRET_ACCESS_KEY=\(secretAccessKey)"])
    }
}

private struct ListedToken: Encodable, Sendable {
    let name: String
    let role: String
    let grants: [String]?
    let created: String
    let expires: String?
    let isExpired: Bool
    let accessKeyId: String?
    let lastUsed: String?
    let previousUntil: String?
    let previousLastUsed: String?
}
