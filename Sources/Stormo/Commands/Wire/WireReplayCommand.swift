import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire
import WireProbe
import WireTransport

/// `stormo wire replay`: the requests of a capture, asked again.
struct WireReplayCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replay", abstract: "Send the requests of a capture to a test cluster.",
        discussion: """
            Requests of clients are sent in their order and with the pauses between them; what nodes say to each other is left \
            out. Topics are found by their names, when the capture has them. Requests that change something are only sent with \
            --writes, to a cluster that --seeds or --context names: they overwrite what is there.

              stormo wire tap n1 --write capture.pcap --count 100000
              stormo wire replay capture.pcap --seeds test-1:7400 --secret-file test-secret --writes --speed 10
            """)

    @Argument(help: "The capture: a file of tap, tcpdump or Wireshark.") var file: String
    @Option(help: "How much faster than it was captured; 0: as fast as possible.") var speed = 1.0
    @Flag(help: "Send requests that change something too.") var writes = false
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        guard speed.isFinite, speed >= 0 else { throw ValidationError("--speed is 0 or more") }
        let context = try CommandContext(flags)
        let naming = [CommonSettings.seeds.definition.key, CommonSettings.context.definition.key]
        guard !writes || naming.contains(where: { context.flags[$0] != nil }) else {
            throw ValidationError(
                "--writes overwrites what is there: name the cluster that it is meant for, with --seeds or --context")
        }
        let requests = try ReplayedRequests.read(file, withWrites: writes)
        guard !requests.requests.isEmpty else {
            throw MessageError(
                "\(file) has no request that can be sent"
                    + (requests.skipped.isEmpty ? "" : "; left out: " + requests.skippedWords)
                    + (requests.lastNote.map { "; \($0)" } ?? ""))
        }
        let session = try ClientSession(context, name: "wire")
        let speed = speed
        let report = try await session.run { client in
            var requests = requests
            requests.rename(try await client.topics())
            return try await Replay(client: client, speed: speed).run(requests)
        }
        format.print(report, lines: report.lines)
        if report.failed > 0 { throw ExitCode(CommandExit.failure) }
    }
}
