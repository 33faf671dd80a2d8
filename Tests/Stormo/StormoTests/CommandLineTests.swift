import ArgumentParser
import Settings
import StormoClient
import Testing
import Wire

@testable import CommandKit
@testable import Commands
@testable import Stormo

@Suite struct CommandLineTests {
    private func command<Command: ParsableCommand>(_ arguments: [String], as type: Command.Type) throws -> Command {
        try #require(try StormoCommand.parseAsRoot(arguments) as? Command)
    }

    @Test func `flags are read by their definitions`() throws {
        let node = try command(
            ["node", "--name", "n1", "--bootstrap-expect", "5", "--seeds", "a:1,b:2"], as: NodeCommand.Run.self)
        #expect(node.flags.given == ["node.name": "n1", "node.bootstrap-expect": "5", "seeds": "a:1,b:2"])
    }

    @Test func `the help lists every command in one of four groups`() {
        let headings = StormoCommand.helpMessage().split(separator: "\n").filter { $0.hasSuffix("SUBCOMMANDS:") }
        #expect(headings == ["CLUSTER", "DATA", "APPLICATION", "TOOL"].map { "\($0) SUBCOMMANDS:" })
    }

    /// ArgumentParser derives a missing name by reflection at every start, which takes 0.2 ms for each command.
    @Test func `every command states its name`() {
        var commands: [any ParsableCommand.Type] = [StormoCommand.self]
        while let command = commands.popLast() {
            #expect(command.configuration.commandName != nil, "\(command)")
            commands += command.configuration.subcommands
        }
    }

    @Test func `a flag that does not exist is a usage error`() {
        #expect {
            try StormoCommand.parseAsRoot(["node", "--lisen", "a:1"])
        } throws: { error in
            StormoCommand.exitCode(for: error).rawValue == CommandExit.usage
                && StormoCommand.message(for: error).contains("--listen")
        }
    }

    @Test(arguments: [
        ["nod"], ["up", "extra"], ["node", "--name"], ["agent", "no-such-agent"], ["kv", "get"],
        ["bench", "kv", "fly"], ["ring", "add"], ["ring", "replace", "n1"], ["ring", "set-replicas", "many"],
        ["ring", "fly"], ["member", "forget"], ["repair", "extra"], ["kv", "watch", "a", "b"],
        ["backup", "restore", "b", "--dry-run"], ["backup", "restore", "b", "--overwrite"],
        ["backup", "restore", "b", "--topic", "t", "--queue", "q", "--as", "x"],
        ["backup", "restore", "b", "--topic", "t", "--as", "a/b"],
    ])
    func `wrong arguments are usage errors`(_ arguments: [String]) {
        #expect {
            var command = try StormoCommand.parseAsRoot(arguments)
            try command.run()
        } throws: { StormoCommand.exitCode(for: $0).rawValue == CommandExit.usage }
    }

    @Test func `help reports every flag that users need, its default and its range`() {
        let help = StormoCommand.helpMessage(for: NodeCommand.Run.self, columns: 200)
        for definition in NodeCommand.Scope.definitions where definition.channels.contains(.flag) {
            #expect(help.contains("  \(definition.flag)") != definition.isForTests, "\(definition.key)")
        }
        #expect(help.contains("1 to 1024 tokens; default 64"))
        #expect(!help.contains("--secret "))
    }

    @Test(arguments: [
        ["ring", "set-replicas", "0"], ["ring", "set-replicas", "65"], ["ring", "add", ""],
        ["ring", "add", "n4", "--dry-run", "--wait"], ["ring", "remove", String(repeating: "x", count: 256)],
        ["kv", "watch", "a", "--limit", "0"], ["kv", "watch", "a", "--from", "here"],
        ["kv", "watch", String(repeating: "x", count: 513)],
    ])
    func `arguments that make no sense are usage errors before anything is asked`(_ arguments: [String]) async throws {
        var command = try #require(try StormoCommand.parseAsRoot(arguments) as? any AsyncParsableCommand)
        do {
            try await command.run()
            Issue.record("it ran")
        } catch { #expect(StormoCommand.exitCode(for: error).rawValue == CommandExit.usage, "\(error)") }
    }

    @Test func `changes of the ring are read`() throws {
        let add = try command(["ring", "add", "n4", "--dry-run", "--seeds", "a:1"], as: RingCommand.Add.self)
        #expect(add.node == "n4" && add.options.dryRun && !add.options.wait)
        #expect(add.options.flags.given == ["seeds": "a:1"])
        let replace = try command(["ring", "replace", "n1", "n4", "--wait"], as: RingCommand.Replace.self)
        #expect(replace.node == "n1" && replace.replacement == "n4" && replace.options.wait)
        _ = try command(["ring"], as: RingCommand.Show.self)
        _ = try command(["member"], as: MemberCommand.List.self)
    }

    @Test func `an unknown outcome has a code and words of its own`() {
        let unknown = ClientError.outcomeUnknown("no quorum answered within 2000 ms")
        #expect(CommandExit.code(of: unknown) == 3)
        #expect(
            CommandExit.line(of: unknown)
                == "outcome unknown: no quorum answered within 2000 ms; it may have been done, now or later, or never: a read cannot prove that it has failed, so repeat it only if doing it twice is harmless"
        )
        #expect(CommandExit.code(of: ClientError.noQuorum("1 of 3")) == 1)
        #expect(CommandExit.line(of: ClientError.noQuorum("1 of 3")) == "no quorum: 1 of 3")
    }

    @Test func `a value that looks like an option is refused with the way to give it`() throws {
        for arguments in [["kv", "put", "t", "-5"], ["topic", "publish", "t", "-5"]] {
            let error = try #require(throws: (any Error).self) { try StormoCommand.parseAsRoot(arguments) }
            let answer = StormoCommand.fullMessage(for: error) + CommandArguments.hint(for: error)
            #expect(answer.contains("behind '--'"), "\(answer)")
        }
        #expect(try command(["kv", "put", "t", "--", "-5"], as: KeyCommand.Put.self).value == "-5")
        let typo = try #require(throws: (any Error).self) {
            try StormoCommand.parseAsRoot(["kv", "put", "t", "--tll"])
        }
        #expect(CommandArguments.hint(for: typo) == "")
    }

    @Test func `an event of a watch is one line`() throws {
        let version = Ballot(time: HybridTime(1), node: NodeID(2))
        let position = WatchPosition(time: HybridTime(5), after: Array("a/b".utf8), node: NodeID(2))
        let value = VersionedValue(
            Cell(version: version, base: nil, content: .value(Array("v".utf8)), expiryMs: 1_769_847_330_250))
        let put = WatchEvent(change: .put(Key("a/b"), try #require(value)), position: position)
        func json(_ event: WatchEvent) -> String? {
            PrintedKey(event).map { String(decoding: JSONText.line($0), as: UTF8.self) }
        }
        #expect(KeyCommand.Watch.line(put) == "put\ta/b\tv")
        #expect(
            json(put)
                == #"{"event":"put","expires_at":"2026-01-31T08:15:30.250Z","key":"a/b","position":"00000000000000050000000000000002.612f62","value":"v","version":"00000000000000010000000000000002"}"#
                + "\n")
        #expect(
            KeyCommand.Watch.line(WatchEvent(change: .delete(Key("a"), version: version), position: nil)) == "delete\ta"
        )
        #expect(KeyCommand.Watch.line(WatchEvent(change: .reset, position: nil)) == "reset")
        #expect(json(WatchEvent(change: .nothing, position: position)) == nil)
        // A line end inside a value is no other event, and no byte is lost to programs.
        let bytes = VersionedValue(
            Cell(version: version, base: nil, content: .value([0x0A, 0x64, 0xFF]), expiryMs: nil))
        let raw = WatchEvent(change: .put(Key([0xFE]), try #require(bytes)), position: nil)
        #expect(KeyCommand.Watch.line(raw) == #"put\t\xFE\t\nd\xFF"#.replacing(#"\t"#, with: "\t"))
        #expect(
            json(raw)
                == #"{"event":"put","key_base64":"/g==","value_base64":"CmT/","version":"00000000000000010000000000000002"}"#
                + "\n")
    }

    @Test func `errors have one line and the right code`() {
        #expect(CommandExit.code(of: ConfigurationError.refused("no")) == 78)
        #expect(CommandExit.code(of: FileError(path: "/x", reason: "gone")) == 1)
        #expect(CommandExit.code(of: ImportFailed(description: "", isPartial: true)) == 2)
        #expect(CommandExit.code(of: ImportFailed(description: "", isPartial: false)) == 1)
        struct Chatty: Error, CustomStringConvertible {
            let description = "first\n  second\n"
        }
        #expect(CommandExit.line(of: Chatty()) == "first; second")
    }

    private static func commands(below command: any ParsableCommand.Type) -> [any ParsableCommand.Type] {
        let own = command.configuration.subcommands
        return own.isEmpty ? [command] : own.flatMap { commands(below: $0) }
    }

    @Test func `every command that asks a cluster prints for programs too`() {
        let asking = Self.commands(below: StormoCommand.self).filter { command in
            let help = StormoCommand.helpMessage(for: command)
            // A context keeps the settings of the others.
            return help.contains("--seeds ") && help.contains("--timeout ") && command != ContextCommand.Add.self
        }
        #expect(asking.count > 50)
        for command in asking {
            #expect(StormoCommand.helpMessage(for: command).contains("-o, --output"), "\(command)")
        }
    }
}
