import ArgumentParser
import CommandKit
import Settings
import Wire
import WireProbe

/// `stormo wire decode`: frames out of files and digits.
struct WireDecodeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "decode", abstract: "Explain captured frames, field by field.",
        discussion: """
            Reads captures of tcpdump and Wireshark (pcap, pcapng), frames as they are, and hexadecimal digits. Bodies are \
            decompressed, and what is damaged is explained. Exits with 1 when a frame is damaged or none is found. \
            TLS traffic cannot be decoded: record it at a node with 'stormo wire tap --write'.

              tcpdump -i any -w capture.pcap port 7400
              stormo wire decode capture.pcap --summary
              stormo wire decode capture.pcap --key 'user:*' --slower 50ms
              stormo wire decode --hex 1c0000002b3c1e0a1000000001000000…
              stormo wire tap n1 --write - | stormo wire decode -

            The filters are those of a tap. A process has a name only if its handshake was captured. A topic has one only after \
            a list of topics, with which a tap's file begins; otherwise give its id.
            """)

    @Argument(help: "The file; - for standard input.") var file: String?
    @Option(help: "Hexadecimal digits in place of a file.") var hex: String?
    @Flag(help: "One line for each frame, without its fields.") var summary = false
    @Flag(help: "Only count the frames, by message.") var count = false
    @OptionGroup var options: TapOptions
    @OptionGroup var format: OutputOptions

    func validate() throws {
        guard (file == nil) != (hex == nil) else { throw ValidationError("give a file, or --hex with digits") }
        guard let hex else { return }
        // In a file such bytes are a frame as it is.
        var digits = HexDigits()
        do throws(CaptureError) { _ = try digits.add(Array(hex.utf8)) } catch { throw ValidationError("\(error)") }
    }

    func run() async throws {
        let filter = try options.unresolvedFilter()
        var decoder = CaptureDecoder(
            printer: count ? nil : FramePrinter(format, withFields: !summary),
            filter: filter == TapFilter() ? nil : CaptureFilter(filter))
        let isWhole: Bool
        if let hex {
            isWhole = try decoder.take(Array(hex.utf8))
        } else if file == "-" {
            let input = StandardInput()
            isWhole = try decoder.read { try input.next() }
        } else {
            let input = try FileInput(file ?? "")
            isWhole = try decoder.read { try input.next() }
        }
        guard isWhole else { return }
        decoder.finish()
        if decoder.frames == 0, filter != TapFilter() { Console.error("note: no frame fits\(filter.words)") }
        if count { format.print(decoder.counts, lines: decoder.countLines) }
        if decoder.damaged > 0 || decoder.frames == 0 { throw ExitCode(CommandExit.failure) }
    }
}

/// Reads a capture, and prints what is in it.
private struct CaptureDecoder {
    private(set) var frames = 0
    private(set) var damaged = 0
    private(set) var counts: [String: Int] = [:]
    private var capture = Capture()
    private var pairs = FramePairs()
    private var printer: FramePrinter?
    /// Without a filter, damaged frames are printed like the others.
    private var filter: CaptureFilter?
    /// As the capture itself says: frames have ids only.
    private var names = TopicNames()
    private let inspector = FrameInspector()

    /// Damaged places that are explained; one without its beginning may be damaged everywhere.
    private static let damageLinesMax = 20

    init(printer: FramePrinter?, filter: CaptureFilter?) {
        self.printer = printer
        self.filter = filter
    }

    var countLines: [String] {
        var table = TextTable([.init("MESSAGE"), .init("FRAMES", right: true)])
        for (name, count) in counts.sorted(by: { ($1.value, $0.key) < ($0.value, $1.key) }) {
            table.add([name, "\(count)"])
        }
        return table.lines
    }

    /// Reads up to the end; false when the output is gone.
    mutating func read(_ next: () throws -> [UInt8]) throws -> Bool {
        while true {
            let bytes = try next()
            if bytes.isEmpty { return true }
            guard try take(bytes) else { return false }
        }
    }

    mutating func take(_ bytes: [UInt8]) throws -> Bool {
        for part in try capture.feed(bytes) { guard show(part) else { return false } }
        return true
    }

    mutating func finish() {
        for part in capture.finish() { guard show(part) else { return } }
        if damaged > Self.damageLinesMax { Console.error("damaged: \(damaged) places in all") }
        if let topic = filter?.unknownTopic {
            Console.error(
                "note: the capture does not have the id of the topic '\(topic)': give the id in place of the name")
        }
        printer?.end()
    }

    private mutating func show(_ part: Capture.Part) -> Bool {
        switch part {
        case .note(let text): Console.error("note: \(text)")
        case .damage(let text): reportDamage(text)
        case .frame(let frame): return show(captured: frame)
        }
        return true
    }

    private mutating func reportDamage(_ text: String) {
        damaged += 1
        if damaged <= Self.damageLinesMax { Console.error("damaged: \(text)") }
    }

    /// Frames that the filter leaves out still supply the names of topics, and the requests of responses.
    private mutating func show(captured frame: CapturedFrame) -> Bool {
        let decoded = frame.bytes.withUnsafeBytes { inspector.decode($0) }
        if let problem = decoded.problem {
            guard filter == nil else {
                reportDamage(problem)
                return true
            }
            damaged += 1
        }
        if decoded.type == MessageType.topics.rawValue, decoded.problem == nil,
            case .frame(let whole, _)? = frame.bytes.withUnsafeBytes({ try? FrameDecoder.next($0) })
        {
            names.learn(from: whole.message)
        }
        var request: FramePairs.Request?
        if printer != nil, let timeUs = frame.timeUs {
            request = pairs.request(of: decoded, from: frame.source, to: frame.destination, timeUs: timeUs)
        }
        let selected: [CapturedFrame] = filter?.select(frame) ?? [frame]
        for earlier in selected.dropLast() {
            let slowRequest = earlier.bytes.withUnsafeBytes { inspector.decode($0) }
            guard output(earlier, slowRequest, request: nil) else { return false }
        }
        guard !selected.isEmpty else { return true }
        return output(frame, decoded, request: request)
    }

    /// Prints or counts a frame. Returns false when the output is gone.
    private mutating func output(_ frame: CapturedFrame, _ decoded: DecodedFrame, request: FramePairs.Request?) -> Bool
    {
        frames += 1
        guard printer != nil else {
            counts[decoded.message ?? "type \(decoded.type)", default: 0] += 1
            return true
        }
        let printed = PrintedFrame(
            timeUs: frame.timeUs, source: frame.source, destination: frame.destination,
            latencyUs: request.map { (frame.timeUs ?? 0) - min(frame.timeUs ?? 0, $0.timeUs) },
            requestSubject: request?.subject, names: names, count: decoded.count, frame: decoded)
        return printer?.print(printed) ?? true
    }
}
