import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire
import WireProbe
import WireTransport

#if canImport(Glibc)
    import Glibc
#else
    import Musl
#endif

/// `stormo wire tap`: a node's frames as they pass.
struct WireTapCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tap", abstract: "Show a node's frames as they pass.",
        discussion: """
            Runs until an interrupt. The node spends at most `node.tap-cpu` of its time on it: under load some frames are not \
            looked at, and how many is printed. Each tap is recorded in the node's log.

              stormo wire tap n1 --key 'user:*' --slower 50ms
              stormo wire tap n1 --type writeRequest,writeAnswer --fields
              stormo wire tap n1 --type error             # with refused handshakes
              stormo wire tap n1 --write capture.pcap     # for Wireshark, decode and replay

            A file begins with a message that was not captured: it gives the names of all topics, as other frames have ids only.
            """)

    @Argument(help: "Name, id or address of the node; any when there is none.") var node: String?
    @OptionGroup var options: TapOptions
    @Flag(help: "Show every field of the frames.") var fields = false
    @Option(help: "Write the frames to a file in place of showing them; - for standard output.") var write: String?
    @Option(help: "End after this many frames.") var count: Int?
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        if let count, count < 1 { throw ValidationError("--count is at least 1") }
        guard format.output != .json || count != nil else {
            throw PrintedList.endless("--count")
        }
        let session = try ClientSession(flags, name: "wire")
        let filter = try await options.filter(session)
        let targets = ProbeTargets(session)
        guard let target = try await targets.find(node.map { [$0] } ?? []).first else {
            throw ValidationError("the cluster has no nodes")
        }
        let probe = try await targets.follow(target)
        guard probe.features.contains(.observation) else {
            throw MessageError("\(probe.peer.name) runs a version that cannot be tapped: upgrade it")
        }
        Console.error("\(probe.peer.name) at \(target.address); an interrupt ends it")
        // It often runs beside the node that it looks at, and must not take time from it.
        _ = nice(10)
        let topics = (try? await session.run { try await $0.topics() }) ?? []
        let output = TapOutput(
            node: probe.peer.name, address: target.address, format, withFields: fields, file: write, topics)
        let count = count ?? .max
        try await ClientSession.untilInterrupt { try await Self.show(filter, count: count, of: probe, on: output) }
        await probe.close()
    }

    /// Shows frames until there are enough of them, or the task is cancelled.
    private static func show(
        _ filter: TapFilter, count: Int, of probe: RenewingProbe, on output: TapOutput
    ) async throws {
        var output = output
        try output.open()
        defer { output.close() }
        var next: TapFilter? = filter
        var left = count
        var lastNote = SystemClock.monotonicMs
        var silent = true
        while left > 0, !Task.isCancelled {
            let answer = try await probe.ask(
                .tapRequest(TapRequest(filter: next, waitMs: 250)),
                opening: .tapRequest(TapRequest(filter: filter, waitMs: 250)), waitMs: 10_000)
            next = nil
            guard case .tapped(let tapped) = answer.message else {
                if case .error(let error) = answer.message { throw MessageError("\(probe.peer.name): \(error.detail)") }
                throw MessageError("\(probe.peer.name) answered with a \(answer.message.type)")
            }
            output.skipped += tapped.skipped
            output.dropped += tapped.dropped
            for frame in tapped.frames.prefix(left) { guard try output.show(frame) else { return } }
            left -= min(left, tapped.frames.count)
            silent = silent && tapped.frames.isEmpty
            let nowMs = SystemClock.monotonicMs
            if silent, nowMs >= lastNote + 3_000 {
                lastNote = nowMs
                Console.error("no frame has passed so far that fits\(filter.words)")
            }
            output.noteLosses(nowMs: nowMs)
        }
        output.noteAllLosses()
    }
}

/// Where the frames of a tap go.
private struct TapOutput {
    /// Frames that the node has not looked at, to spare itself.
    var skipped: UInt64 = 0
    /// Fitting frames that found no place.
    var dropped: UInt64 = 0
    /// What has been noted of both.
    private var noted: (skipped: UInt64, dropped: UInt64) = (0, 0)

    private let topics: [TopicInfo]
    private let names: TopicNames
    private let node: String
    private let address: CaptureWriter.End
    private let file: String?
    private var printer: FramePrinter
    private var writer = CaptureWriter()
    private var descriptor: Int32 = -1
    private let inspector = FrameInspector()
    private var pairs = FramePairs()
    private var nextNoteMs: UInt64 = 0

    init(node: String, address: String, _ format: OutputOptions, withFields: Bool, file: String?, _ topics: [TopicInfo])
    {
        self.node = node
        self.address = CaptureWriter.End(address)
        self.file = file
        self.topics = topics
        names = TopicNames(topics)
        printer = FramePrinter(format, withFields: withFields)
    }

    mutating func open() throws(FileError) {
        guard let file else { return }
        if file != "-" { descriptor = try Files.openNew(file) }
        _ = try write(CaptureWriter.beginning)
        // Their names first: frames have the ids only.
        guard !topics.isEmpty else { return }
        var encoder = FrameEncoder()
        encoder.append(
            .topics(Topics(topics: topics)), requestID: RequestID(1), answer: true,
            time: HybridTime(milliseconds: SystemClock.wallMs), epoch: .none)
        let bytes = encoder.output.bytes
        _ = try write(
            writer.packets(
                bytes, count: bytes.count, from: address, to: CaptureWriter.End("stormo wire tap"),
                timeUs: SystemClock.wallUs))
    }

    private func write(_ bytes: [UInt8]) throws(FileError) -> Bool {
        guard descriptor >= 0 else { return Console.bytes(bytes) }
        do throws(SystemError) { try Descriptor.writeAll(bytes, to: descriptor) } catch {
            throw FileError(path: file ?? "", reason: "\(error)")
        }
        return true
    }

    /// False when the output is gone.
    mutating func show(_ frame: Tapped.Frame) throws(FileError) -> Bool {
        let isReceived = frame.direction == .received
        guard file == nil else {
            let other = CaptureWriter.End(frame.address)
            return try write(
                writer.packets(
                    frame.bytes, count: Int(frame.byteCount), from: isReceived ? other : address,
                    to: isReceived ? address : other, timeUs: frame.timeUs))
        }
        let decoded = frame.bytes.withUnsafeBytes { inspector.decode($0) }
        let (source, destination) = isReceived ? (frame.peer, node) : (node, frame.peer)
        let request = pairs.request(
            of: decoded, from: isReceived ? frame.address : "", to: isReceived ? "" : frame.address,
            timeUs: frame.timeUs)
        return printer.print(
            PrintedFrame(
                timeUs: frame.timeUs, source: source, destination: destination,
                latencyUs: frame.latencyUs.map { UInt64($0) }, requestSubject: request?.subject,
                names: names, count: Int(frame.byteCount), frame: decoded))
    }

    /// Says now and then what was not shown so far.
    mutating func noteLosses(nowMs: UInt64) {
        guard nowMs >= nextNoteMs, noted != (skipped, dropped) else { return }
        nextNoteMs = nowMs + 5_000
        noteAllLosses()
    }

    /// Says what was not shown, unless the last note did.
    mutating func noteAllLosses() {
        guard noted != (skipped, dropped) else { return }
        noted = (skipped, dropped)
        var parts: [String] = []
        if skipped > 0 { parts.append("\(skipped) frames were not looked at, to spare the node (node.tap-cpu)") }
        if dropped > 0 {
            parts.append("\(dropped) fitting frames are missing, as they came faster than they were read")
        }
        Console.error("note: so far " + parts.joined(separator: "; "))
    }

    func close() {
        if file == nil { printer.end() }
        if descriptor >= 0 { Descriptor.close(descriptor) }
    }
}
