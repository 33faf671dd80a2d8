import ArgumentParser
import CommandKit
import JSON
import Settings
import StormoClient
import Wire
import WireProbe
import WireTransport

/// `stormo wire send`: one message, made by hand.
struct WireSendCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "send", abstract: "Send one message to a node, and show its answer.",
        discussion: """
            The fields are those of proto-spec/messages.md; what is left out is nothing, or the least number. Text stands for \
            bytes too; other bytes are given as {"hex":"00ff"}.

              stormo wire send readRequest key=user/7
              stormo wire send writeRequest key=a change.kind=put change.value=hello
              stormo wire send readRequest '{"key":"user/7","consistency":"local"}' --node n2
              stormo wire send readRequest key=user/7 --dry-run | stormo wire decode -
            """)

    @Argument(help: "The message's name.") var message: String
    @Argument(help: "Its fields: name=value for each, or one JSON object.") var fields: [String] = []
    @Option(help: "Name, id or address of the node; any when there is none.") var node: String?
    @Flag(help: "Print the frame in hexadecimal digits, and send nothing.") var dryRun = false
    @Flag(help: "Let the nodes record the trace, and print its id.") var trace = false
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        let name = message
        let message: Message
        do { message = try FieldEncoder.message(named: name, from: try MessageArguments.value(fields)) } catch {
            throw ValidationError("\(error)")
        }
        let context = TraceContext(
            trace: TraceID(high: .random(in: 1 ... .max), low: .random(in: .min ... .max)),
            span: .random(in: 1 ... .max),
            isSampled: true)
        if dryRun {
            var encoder = FrameEncoder()
            encoder.append(
                message, requestID: RequestID(1), time: HybridTime(milliseconds: SystemClock.wallMs), epoch: .none,
                trace: trace ? context : nil)
            let frame = Hex.text(encoder.output.bytes)
            format.print(["frame": frame], lines: [frame])
            return
        }
        let session = try ClientSession(flags, name: "wire")
        let targets = ProbeTargets(session)
        guard let target = try await targets.find(node.map { [$0] } ?? []).first else {
            throw ValidationError("the cluster has no nodes")
        }
        let probe = try await targets.connect(to: target)
        guard ProtocolTable.current[name]?.answers.isEmpty == false else {
            try await probe.tell(message, trace: trace ? context : nil)
            await probe.close()
            return Console.error("sent; \(name) has no answer")
        }
        let answer = try await probe.ask(message, waitMs: session.timeoutMs, trace: trace ? context : nil)
        await probe.close()
        if trace { Console.error("trace \(context.trace): `stormo trace \(context.trace)` shows where the time went") }
        var encoder = FrameEncoder()
        encoder.append(
            answer.message, requestID: answer.header.requestID, answer: true, time: answer.header.time,
            epoch: answer.header.epoch)
        let decoded = encoder.output.bytes.withUnsafeBytes { FrameInspector().decode($0) }
        var printer = FramePrinter(format, withFields: true)
        _ = printer.print(
            PrintedFrame(
                source: probe.peer.name, destination: "here", latencyUs: answer.afterUs,
                count: encoder.output.bytes.count, frame: decoded))
        printer.end()
        if case .error = answer.message { throw ExitCode(CommandExit.failure) }
    }
}
