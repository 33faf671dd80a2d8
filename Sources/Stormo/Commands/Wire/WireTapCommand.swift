import ArgumentParser
import CommandKit
import Glibc
import Settings
import StormoClient
import Wire
import WireProbe
import WireTransport

/// `stormo wire tap`: the frames of nodes as they pass.
struct WireTapCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tap", abstract: "Show the frames of one node or of all, as they pass.",
        discussion: """
            Runs until an interrupt. The node spends at most `node.tap-cpu` of its time on it: under load some frames are not \
            looked at, and how many is printed. Each tap is recorded in the node's log. Without a node it watches all \
            that can be tapped, and shows a frame between two of them once.

              stormo wire tap --key 'order:*'
              stormo wire tap n1 --key 'user:*' --slower 50ms
              stormo wire tap n1 --type writeRequest,writeAnswer --fields
              stormo wire tap n1 --type error             # with refused handshakes
              stormo wire tap n1 --write capture.pcap     # for Wireshark, decode and replay

            A file begins with a message that was not captured: it gives the names of all topics, as other frames have ids only.
            """)

    @Argument(help: "Name, id or address of the node; all nodes when there is none.") var node: String?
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
        let taps = try await connect(ProbeTargets(session))
        let places = taps.map { "\($0.name) at \($0.address)" }
        Console.error("\(places.joined(separator: ", ")); an interrupt ends it")
        // It often runs beside the node that it looks at, and must not take time from it.
        _ = nice(10)
        let topics = (try? await session.run { try await $0.topics() }) ?? []
        let output = TapOutput(taps, format, withFields: fields, file: write, topics)
        let count = count ?? .max
        try await ClientSession.untilInterrupt { try await Self.show(filter, count: count, of: taps, on: output) }
        await withDiscardingTaskGroup { group in
            for tap in taps { group.addTask { await tap.probe.close() } }
        }
    }

    /// Connects to the named node, or to all at once. Among several, one that fails is left out.
    private func connect(_ targets: ProbeTargets) async throws -> [NodeTap] {
        let found = try await targets.find(node.map { [$0] } ?? [])
        guard let first = found.first else { throw ValidationError("the cluster has no nodes") }
        guard found.count > 1 else { return [try await NodeTap(first, targets)] }
        let taps = await withTaskGroup(of: NodeTap?.self) { group in
            for target in found {
                group.addTask {
                    do { return try await NodeTap(target, targets) } catch {
                        Console.error("note: \(target.name) is left out: \(error)")
                        return nil
                    }
                }
            }
            var taps: [NodeTap] = []
            for await case let tap? in group { taps.append(tap) }
            return taps
        }
        guard !taps.isEmpty else { throw MessageError("no node can be tapped") }
        return taps.sorted { $0.name < $1.name }
    }

    /// Shows frames until there are enough of them, the task is cancelled, or the last tap fails.
    private static func show(_ filter: TapFilter, count: Int, of taps: [NodeTap], on output: TapOutput) async throws {
        var output = output
        try output.open()
        defer { output.close() }
        // Each tap has at most one response here. The tasks are not awaited, so a frozen node does not delay the end.
        let (responses, source) = AsyncStream.makeStream(of: (NodeTap, Result<Tapped, MessageError>).self)
        func poll(_ tap: NodeTap, isFirst: Bool) {
            Task {
                let result = await tap.next(filter, isFirst: isFirst)
                source.yield((tap, result))
            }
        }
        for tap in taps { poll(tap, isFirst: true) }
        var working = taps.count
        var left = count
        var lastNote = SystemClock.monotonicMs
        for await (tap, result) in responses {
            let tapped: Tapped
            do throws(MessageError) { tapped = try result.get() } catch {
                working -= 1
                guard working > 0 else { throw error }
                Console.error("note: \(tap.name) is left out: \(error)")
                continue
            }
            output.skipped += tapped.skipped
            output.dropped += tapped.dropped
            for frame in tapped.frames where left > 0 {
                switch try output.show(frame, of: tap) {
                case .shown: left -= 1
                case .repeated: break
                case .outputGone: return
                }
            }
            guard left > 0 else { break }
            let nowMs = SystemClock.monotonicMs
            if left == count, nowMs >= lastNote + 3_000 {
                lastNote = nowMs
                Console.error("no frame has passed so far that fits\(filter.words)")
            }
            output.noteLosses(nowMs: nowMs)
            poll(tap, isFirst: false)
        }
        output.noteAllLosses()
    }
}

/// The connection to one tapped node.
private struct NodeTap: Sendable {
    let probe: RenewingProbe
    let address: String

    var name: String { probe.peer.name }

    init(_ target: ProbeTargets.Target, _ targets: ProbeTargets) async throws {
        probe = try await targets.follow(target)
        address = target.address
    }

    /// Returns the frames since the last call, and waits a moment if there are none.
    func next(_ filter: TapFilter, isFirst: Bool) async -> Result<Tapped, MessageError> {
        let opening = Message.tapRequest(TapRequest(filter: filter, waitMs: 250))
        let request = isFirst ? opening : .tapRequest(TapRequest(filter: nil, waitMs: 250))
        do throws(MessageError) {
            switch try await probe.ask(request, opening: opening, waitMs: 10_000).message {
            case .tapped(let tapped): return .success(tapped)
            case .error(let error): return .failure(MessageError("\(name): \(error.detail)"))
            case let other: return .failure(MessageError("\(name) answered with a \(other.type)"))
            }
        } catch { return .failure(error) }
    }
}

/// Where the frames of a tap go.
private struct TapOutput {
    enum Outcome {
        case shown
        /// The tap at the frame's other end has shown it.
        case repeated
        case outputGone
    }

    /// Frames that the node has not looked at, to spare itself.
    var skipped: UInt64 = 0
    /// Fitting frames that found no place.
    var dropped: UInt64 = 0
    /// What has been noted of both.
    private var noted: (skipped: UInt64, dropped: UInt64) = (0, 0)

    private let topics: [TopicInfo]
    private let names: TopicNames
    /// The addresses of the tapped nodes, by name.
    private let addresses: [String: CaptureWriter.End]
    private let file: String?
    private var printer: FramePrinter
    private var writer = CaptureWriter()
    private var descriptor: Int32 = -1
    private let inspector = FrameInspector()
    private var pairs = FramePairs()
    private var copies = FrameCopies()
    private var nextNoteMs: UInt64 = 0

    init(_ taps: [NodeTap], _ format: OutputOptions, withFields: Bool, file: String?, _ topics: [TopicInfo]) {
        addresses = Dictionary(taps.map { ($0.name, CaptureWriter.End($0.address)) }) { first, _ in first }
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
        guard !topics.isEmpty, let address = addresses.min(by: { $0.key < $1.key })?.value else { return }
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

    mutating func show(_ frame: Tapped.Frame, of tap: NodeTap) throws(FileError) -> Outcome {
        let (node, isReceived) = (tap.name, frame.direction == .received)
        let tappedPeer = frame.peer == node ? nil : addresses[frame.peer]
        let isRepeated = tappedPeer != nil && copies.isSecond(frame, at: node)
        guard file == nil else {
            guard !isRepeated else { return .repeated }
            // Each of two nodes sees another pair of ports, which would put a request and its response on two connections.
            let (own, other) = (CaptureWriter.End(tap.address), tappedPeer ?? CaptureWriter.End(frame.address))
            let packets = writer.packets(
                frame.bytes, count: Int(frame.byteCount), from: isReceived ? other : own, to: isReceived ? own : other,
                timeUs: frame.timeUs)
            return try write(packets) ? .shown : .outputGone
        }
        // A repeated request is recorded too, because this tap may be the first to report its response.
        let decoded = frame.bytes.withUnsafeBytes { inspector.decode($0) }
        let request = pairs.request(
            of: decoded, from: isReceived ? frame.address : node, to: isReceived ? node : frame.address,
            timeUs: frame.timeUs)
        guard !isRepeated else { return .repeated }
        let (source, destination) = isReceived ? (frame.peer, node) : (node, frame.peer)
        let printed = PrintedFrame(
            timeUs: frame.timeUs, source: source, destination: destination,
            latencyUs: frame.latencyUs.map { UInt64($0) }, requestSubject: request?.subject, names: names,
            count: Int(frame.byteCount), frame: decoded)
        return printer.print(printed) ? .shown : .outputGone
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
