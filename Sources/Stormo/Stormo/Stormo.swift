import ArgumentParser
import Backup
import Certificates
import CommandKit
import Commands
import Glibc
import NodeShell
import Settings
import StormoClient
import Telemetry
import Wire
import WireTransport

/// The program that people run.
package enum Program {
    /// Sets up what belongs to the whole process, before anything else runs in it.
    package static func prepare() {
        CommandGuard.runIfAsked()
        EndingSignals.acceptInterrupts()
        ProcessStatistics.begin()
        // Before anything is opened: that takes the lowest free number.
        Descriptor.reserveStandard()
        // A reader that went away is an error of the write, not the end of the process.
        signal(SIGPIPE, SIG_IGN)
        DescriptorLimit.raise()
        BatchScheduling.beginIfServing(CommandLine.arguments)
        Lifeline.followIfAsked()
    }

    /// Does what the arguments ask for, and ends the process.
    package static func run() async {
        await CommandContext.$catalogue.withValue(SettingCatalogue.all) { await StormoCommand.main() }
    }
}

/// The command `stormo`.
struct StormoCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stormo",
        abstract: "Replicated keys, topics and job queues in one binary.",
        discussion: """
            Settings are taken from flags, then from the environment (STORMO_…), then from the file given by --config, \
            then from their defaults. docs/configuration.md lists all of them.

            Exit codes: 0 done, 1 failed, 2 done in part, 3 outcome unknown (\(CommandExit.unknownAdvice)), \
            64 wrong arguments, 78 wrong configuration, 130 interrupted.
            """,
        version: ProgramVersion.text,
        groupedSubcommands: [
            CommandGroup(
                name: "Cluster",
                subcommands: [UpCommand.self, NodeCommand.self, GatewayCommand.self] + ClientCommands.cluster + access),
            CommandGroup(name: "Data", subcommands: ClientCommands.data + [BackupCommand.self]),
            CommandGroup(name: "Application", subcommands: [AgentCommand.self] + Applications.commands),
            CommandGroup(name: "Tool", subcommands: ClientCommands.diagnostic + tools),
        ])

    private static let access: [any ParsableCommand.Type] = [UserCommand.self, TokenCommand.self, CertCommand.self]
    private static let tools: [any ParsableCommand.Type] = [
        CallCommand.self, BenchCommand.self, ContextCommand.self, ConfigCommand.self, ReferenceCommand.self,
        AttachedPagesCommand.self, ProtocolVersionCommand.self,
    ]

    /// Runs the command and ends the process: whatever goes wrong is one line on standard error and an exit code.
    static func main() async {
        if let index = CommandArguments.firstThatIsNoText() {
            Console.error("stormo: argument \(index) is not UTF-8: keys and names on the command line are text")
            end(CommandExit.usage)
        }
        var running: (any ParsableCommand.Type)?
        do {
            let command = try parseAsRoot()
            running = type(of: command)
            if command is any ServiceCommand { ServiceLog.begin() }
            if CommandLine.arguments.dropFirst().first == "bench" { ProgramVersion.warning.map(Console.warning) }
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                var command = command
                try command.run()
            }
        } catch { end(report(error, of: running)) }
        end(0)
    }

    /// Informs people how a command has ended; the result is the exit code.
    /// - Parameter command: what was run; nil when the arguments did not get so far.
    private static func report(_ error: any Error, of command: (any ParsableCommand.Type)?) -> Int32 {
        if let interrupted = error as? ClientSession.Interrupted { return interrupted.code }
        if let code = error as? ExitCode { return code.rawValue }
        // Help, versions and wrong arguments are ArgumentParser's to report.
        switch exitCode(for: error) {
        case .success:
            let text = fullMessage(for: error)
            if !text.isEmpty { Console.line(text) }
            return 0
        case .validationFailure:
            let usage = command.map { "Error: \(message(for: error))\n\(usageString(for: $0))" }
            Console.error((usage ?? fullMessage(for: error)) + CommandArguments.hint(for: error))
            return CommandExit.usage
        default:
            Console.error("stormo: \(CommandExit.line(of: error))\(CommandExit.advice(for: error))")
            return CommandExit.code(of: error)
        }
    }

    /// Ends the process. A command whose output has not arrived has failed, whatever it knows of it.
    private static func end(_ code: Int32) -> Never {
        var code = code
        // A service's writer that is still blocked holds the lock of the output.
        do throws(FileError) { if ServiceLog.flush() { try Console.output.finish() } } catch {
            Console.error("stormo: \(error)")
            ServiceLog.flush()
            if code == 0 { code = CommandExit.failure }
        }
        fflush(nil)
        // Threads of the network may still be at work, and exit(3) would take libraries apart under them.
        _exit(code)
    }
}

/// The arguments as the system has handed them over: bytes.
enum CommandArguments {
    /// The number of the first one that is not UTF-8; nil when all are. Swift would read it with replacement characters in
    /// place of its bytes, which is another key.
    static func firstThatIsNoText() -> Int? {
        (1..<max(1, Int(CommandLine.argc))).first { index in
            CommandLine.unsafeArgv[index].map { String(validatingCString: $0) == nil } ?? false
        }
    }

    /// What to say beside an error about arguments: how a value is given that looks like an option, such as `-5`.
    static func hint(for error: any Error) -> String {
        let message = StormoCommand.message(for: error)
        let isTakenForOption = CommandLine.arguments.contains {
            $0.first == "-" && $0.dropFirst().first?.isNumber == true
        }
        let isUnknown =
            message.firstRange(of: "Unknown option '-").map { message[$0.upperBound...].first != "-" } ?? false
        guard isUnknown || (isTakenForOption && message.contains("Missing expected argument")) else { return "" }
        return "\nA value that begins with '-' stands last, behind '--': stormo kv put temperature -- -5"
    }
}

/// What a failed command says and with which code it ends.
extension CommandExit {
    /// The exit code of an error.
    static func code(of error: any Error) -> Int32 {
        if let error = error as? any ExitingError { return error.exitCode }
        if (error as? ClientError)?.isOutcomeUnknown == true { return unknown }
        if case .refused(let code, _)? = error as? ClientError, code.isPermanent { return configuration }
        if (error as? NodeError)?.needsOtherVersion == true { return configuration }
        return error is ConfigurationError || error is CertificateProblem ? configuration : failure
    }

    /// What follows the line of an error that ends a command; empty for most errors.
    static func advice(for error: any Error) -> String {
        guard case .noQuorum? = error as? ClientError else { return "" }
        return
            "; 'stormo status' names the nodes that are down. If a majority is lost for good, see 'stormo backup salvage --help'"
    }
}
