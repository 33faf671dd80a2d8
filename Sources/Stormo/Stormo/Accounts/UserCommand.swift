import ArgumentParser
import CommandKit
import Gateway
import Settings
import Wire
import WireTransport

/// `stormo user`: who may sign in at the gateways.
struct UserCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "user", abstract: "Add, change and remove people who sign in at gateways.",
        discussion: """
            Users are kept in the cluster and hold for all of its gateways within a second. Roles: client (uses the applications), \
            operator (runs them), admin (runs the cluster); each includes the one before. A user with grants has no role and can do \
            only what they permit.
            """,
        subcommands: [
            List.self, Add.self, Password.self, Role.self, AllowCommand<Self>.self, DisallowCommand<Self>.self,
            Remove.self,
        ], defaultSubcommand: List.self)

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "list", abstract: "List users.")

        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let session = try ClientSession(flags, name: "user")
            let accounts = try await session.run { try await Accounts.load(from: $0) }
            let users = accounts.users.map {
                ListedUser(
                    name: $0.name, role: $0.identity.roleName, grants: $0.grants?.texts,
                    passwordSince: Timestamp.rfc3339(milliseconds: $0.sinceMs))
            }
            var table = TextTable([.init("NAME"), .init("ROLE"), .init("PASSWORD SINCE"), .init("GRANTS")])
            for user in users {
                table.add([user.name, user.role, user.passwordSince, user.grants?.joined(separator: " ") ?? ""])
            }
            let none = ["the cluster has no users yet: stormo user add NAME --role admin"]
            format.print(users, items: users, lines: users.isEmpty ? none : table.lines)
        }
    }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Add a user.",
            discussion: """
                The password is asked for, or read from standard input when that is no terminal.

                  stormo user add ada --role admin
                  stormo user add grafana --role client --generate
                  stormo user add guest --read-only
                """)

        @Argument(help: "The name to sign in with.") var name: String
        @OptionGroup var rights: RightsOptions
        @OptionGroup var password: PasswordOptions
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let account = rights.identity(name)
            let session = try ClientSession(flags, name: "user add \(name) as \(account.roleName)")
            let chosen = try password.read(for: name)
            try await session.changeAccounts { accounts throws(AccountError) in
                try accounts.add(
                    account.name, role: account.role, grants: account.grants, password: chosen,
                    nowMs: SystemClock.wallMs)
            }
            format.print(
                ChangedUser(
                    name: name, role: account.roleName, grants: account.grants?.texts, password: password.shown(chosen)),
                lines: password.lines(chosen) + [
                    "\(name) can sign in " + (account.grants.map { "with \($0.summary)" } ?? "as \(account.roleName)")
                ])
        }
    }

    struct Password: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "passwd", abstract: "Give a user another password, and end the sessions under the old one.")

        @Argument(help: "The user's name.") var name: String
        @OptionGroup var password: PasswordOptions
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let session = try ClientSession(flags, name: "user passwd \(name)")
            let name = name
            let chosen = try password.read(for: name)
            try await session.changeAccounts { accounts throws(AccountError) in
                try accounts.setPassword(chosen, of: name, nowMs: SystemClock.wallMs)
            }
            format.print(
                ChangedUser(name: name, password: password.shown(chosen)),
                lines: password.lines(chosen) + ["\(name) has another password"])
        }
    }

    struct Role: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "role", abstract: "Give a user another role, at once. It replaces any grants.")

        @Argument(help: "The user's name.") var name: String
        @Argument(help: "client, operator or admin.") var role: AccessRole
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let session = try ClientSession(flags, name: "user role \(name) \(role.name)")
            let (name, role) = (name, role)
            try await session.changeAccounts { accounts throws(AccountError) in
                try accounts.setRole(role, of: name)
            }
            format.print(ChangedUser(name: name, role: role.name), lines: ["\(name) is \(role.name) now"])
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a user, and end their sessions.")

        @Argument(help: "The user's name.") var name: String
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let session = try ClientSession(flags, name: "user remove \(name)")
            let name = name
            let isLast = try await session.changeAccounts { accounts throws(AccountError) in
                try accounts.remove(name)
                return accounts.isEmpty
            }
            format.print(ChangedUser(name: name, isRemoved: true), lines: ["\(name) is removed"])
            if isLast { UserCommand.warnThatNobodyIsLeft() }
        }
    }

    /// The last user or token is gone.
    static func warnThatNobodyIsLeft() {
        Console.error(
            "there is no user and no token left: who can reach a gateway on 127.0.0.1 has the rights of an operator until one is added"
        )
    }
}

extension ClientSession {
    /// Changes who may use the gateways. Throws ``AccountError`` when that cannot be.
    func changeAccounts<Value: Sendable>(
        _ change: @escaping @Sendable (inout Accounts) throws(AccountError) -> Value
    ) async throws -> Value {
        try await run { try await Accounts.changeWithCopies(in: $0, change) }
    }
}

private struct ListedUser: Encodable, Sendable {
    let name: String
    let role: String
    let grants: [String]?
    let passwordSince: String
}

/// What a command has changed of a user; what it has not is left out.
private struct ChangedUser: Encodable, Sendable {
    let name: String
    var role: String?
    var grants: [String]?
    /// Only one that was made here.
    var password: String?
    var isRemoved: Bool?
}

/// Where a password comes from.
struct PasswordOptions: ParsableArguments {
    @Flag(help: "Make a password, and print it once.") var generate = false

    /// A password that was made here, to be printed once it holds; nil for one that its user knows.
    func shown(_ password: String) -> String? { generate ? password : nil }

    /// The same for people.
    func lines(_ password: String) -> [String] { generate ? ["password: \(password)"] : [] }

    /// Asks for it twice at a terminal; elsewhere the first line of standard input counts.
    func read(for name: String) throws -> String {
        guard !generate else {
            return GeneratedPassword.make()
        }
        guard PasswordPrompt.isPossible else {
            guard let line = readLine(strippingNewline: true), !line.isEmpty else {
                throw ValidationError("no password on standard input: give one line, or --generate")
            }
            return line
        }
        let first = try PasswordPrompt.ask("password for \(name): ")
        guard try PasswordPrompt.ask("once more: ") == first else { throw ValidationError("the two differ") }
        return first
    }
}

extension AccessRole: ExpressibleByArgument {
    /// The role of a name that somebody can have.
    public init?(argument: String) {
        guard let role = AccessRole(name: argument), role != .open else { return nil }
        self = role
    }

    /// The names, for help.
    public static var allValueStrings: [String] { allCases.filter { $0 != .open }.map(\.name) }
}
