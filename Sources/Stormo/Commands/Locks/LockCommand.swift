import ArgumentParser
import CommandKit
import Glibc
import Settings
import StormoClient
import Wire

/// `stormo lock`: runs a command under a lock, or shows the lock's holder.
struct LockCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lock", abstract: "Run a command while holding a lock, or show who holds it.",
        usage: """
            stormo lock <name> [<options>] -- <command> ...
            stormo lock <name> --holder | --watch [<options>]
            """,
        discussion: """
            Waits for the lock, runs the command with the fencing token in \(InternalVariables.lockToken), renews the \
            lease while it runs, forwards signals to it, and exits with its exit code. If the lock is lost or cannot be \
            renewed, or this process dies, the command and its descendants get SIGTERM, and SIGKILL before the lease \
            can end. Processes that outlive the command are stopped after half a second, and the lock is held until they \
            are gone. A daemon with a session of its own is never stopped.

            Exits with \(LockedRun.busyCode) when the lock is still held after --wait, with \(LockedRun.lostCode) when the \
            command was stopped because the lock was lost, and with 126 or 127 when the command cannot be run.

              stormo lock nightly-report -- ./report.sh
              stormo lock migration --wait 0 --ttl 10s -- make migrate
              stormo lock migration --holder
            """)

    private struct Printed: Encodable {
        let name: String
        let held: Bool
        let owner: String?
        let expiresAt: String?
    }

    @Argument(help: "The lock's name.") var name: String
    @Argument(parsing: .postTerminator, help: "The program to run and its arguments.") var command: [String] = []
    @Option(help: "The length of the lease, from 2s to 1h. If this process dies, others wait up to that long.")
    var ttl = "30s"
    @Option(help: "How long to wait for the lock, as in 0 or 5m. Default: without limit.") var wait: String?
    @Option(help: "The name shown to others while the lock is held. Default: user, host and process id.")
    var owner: String?
    @Flag(help: "Print the lock's owner instead. Exits with 1 when the lock is free.") var holder = false
    @Flag(help: "Print the lock's state instead, and then every change of holder.") var watch = false
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        guard (1...StormoClient.lockNameBytesMax).contains(name.utf8.count) else {
            throw ValidationError("a lock's name has 1 to \(StormoClient.lockNameBytesMax) bytes")
        }
        guard [!command.isEmpty, holder, watch].count(where: \.self) == 1 else {
            throw ValidationError("give one of: a command after '--', --holder, --watch")
        }
        if holder { return try await printHolder() }
        if watch { return try await printChanges() }
        let run = try lockedRun()
        let code = try await ClientSession(flags, name: "lock").run { try await run.run(on: $0) }
        if code == 128 + SIGINT {
            // A shell stops its script after Ctrl-C only if the program was ended by the signal.
            signal(SIGINT, SIG_DFL)
            kill(getpid(), SIGINT)
        }
        if code != 0 { throw ExitCode(code) }
    }

    private func lockedRun() throws -> LockedRun {
        guard let ttlMs = Quantity.durationMs(ttl, unit: "s"), LeaseSchedule.ttlMsRange.contains(ttlMs) else {
            throw ValidationError("--ttl is a time from 2s to 1h, as in 30s")
        }
        guard let waitMs = wait.map({ Quantity.durationMs($0, unit: "s") }) ?? .max else {
            throw ValidationError("--wait is a time, as in 0, 30s or 5m")
        }
        let owner = owner ?? "\(ClientSession.person.prefix(128)):\(getpid())"
        guard (1...WireLimits.nameBytesMax).contains(owner.utf8.count) else {
            throw ValidationError("--owner has 1 to \(WireLimits.nameBytesMax) bytes")
        }
        return LockedRun(name: name, owner: owner, ttlMs: ttlMs, waitMs: waitMs, arguments: command)
    }

    private func printHolder() async throws {
        let name = name
        let lock = try await ClientSession(flags, name: "lock").run { try await $0.holder(ofLock: name) }
        format.print(Self.printed(name, lock), lines: lock.map { [PrintedBytes.line(Array($0.owner.utf8))] } ?? [])
        if lock == nil { throw KeyCommand.Refused(description: "the lock \"\(name)\" is free") }
    }

    private func printChanges() async throws {
        guard format.output != .json else { throw ValidationError("--watch has no end: use -o jsonl") }
        let (name, format) = (name, format)
        try await ClientSession(flags, name: "lock").runUntilInterrupt { client in
            var list = PrintedList(format)
            for try await lock in client.watchLock(name) {
                let line = lock.map { "held\t\(PrintedBytes.line(Array($0.owner.utf8)))" } ?? "free"
                guard list.add([Self.printed(name, lock)], lines: [line]) else { return }
            }
        }
    }

    private static func printed(_ name: String, _ lock: HeldLock?) -> Printed {
        Printed(
            name: name, held: lock != nil, owner: lock?.owner,
            expiresAt: lock?.expiryMs.map { Timestamp.rfc3339(milliseconds: $0) })
    }
}
