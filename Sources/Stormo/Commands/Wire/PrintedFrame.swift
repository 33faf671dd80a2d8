import CommandKit
import JSON
import Settings
import Wire
import WireProbe

/// A frame as it is printed: a line, its fields, or a JSON document.
struct PrintedFrame {
    /// When it was seen, in microseconds since 1970.
    var timeUs: UInt64?
    var source = ""
    var destination = ""
    /// Of an answer: microseconds since its request.
    var latencyUs: UInt64?
    /// Of an answer: what its request was about.
    var requestSubject: String?
    /// Names of topics for ids.
    var names = TopicNames()
    /// Bytes on the wire.
    var count: Int
    let frame: DecodedFrame

    /// Time, who to whom, message, what it is about, size and latency.
    var line: String {
        var parts: [String] = []
        if let timeUs {
            let text = Timestamp.rfc3339(milliseconds: timeUs / 1_000)
            let micros = String(timeUs % 1_000)
            parts.append(text.dropFirst(11).dropLast() + String(repeating: "0", count: 3 - micros.count) + micros)
        }
        if !source.isEmpty { parts.append("\(source) → \(destination)") }
        let name = frame.message ?? (count < FrameHeader.size ? "part of a frame" : "type \(frame.type)")
        parts.append(frame.requestID == 0 ? name : "\(name) #\(frame.requestID)")
        if let subject { parts.append(subject) }
        parts.append(Text.size(bytes: UInt64(count)))
        if let latencyUs { parts.append("after " + Text.time(ms: Double(latencyUs) / 1_000)) }
        if let problem = frame.problem { parts.append("(\(problem))") }
        return parts.joined(separator: "  ")
    }

    /// The key, topic or prefix that it is about; of an answer, its request's.
    private var subject: String? { (frame.subject ?? requestSubject).map(names.resolved) }

    /// Every field on a line: offset, name, value.
    var fieldLines: [String] {
        let width = frame.fields.map { $0.name.count + 2 * $0.depth }.max() ?? 0
        var source = DecodedField.Source.frame
        var lines: [String] = []
        for field in frame.fields {
            if field.source != source {
                source = field.source
                lines.append(source == .frame ? "  in the frame" : "  in the \(source) after decompression")
            }
            let offset = String(field.offset, radix: 16)
            let name = String(repeating: "  ", count: field.depth) + field.name
            var line =
                "  \(String(repeating: "0", count: max(0, 4 - offset.count)))\(offset)  \(Text.padded(name, width))"
            let value = names.resolved(field.text)
            if !value.isEmpty { line += "  \(value)" }
            while line.last == " " { line.removeLast() }
            lines.append(line)
        }
        if let problem = frame.problem { lines.append("  problem: \(problem)") }
        return lines
    }

    /// The frame as a JSON document.
    func json(withFields: Bool) -> [UInt8] {
        var writer = JSONWriter(capacity: 4_096)
        writer.object { writer in
            if let timeUs {
                writer.member("time", Timestamp.rfc3339(milliseconds: timeUs / 1_000))
                writer.member("time_us", timeUs)
            }
            if !source.isEmpty {
                writer.member("from", source)
                writer.member("to", destination)
            }
            writer.member("message", frame.message)
            writer.member("type", frame.type)
            writer.member("request_id", frame.requestID)
            writer.member("answer", frame.isAnswer)
            writer.member("bytes", count)
            if let subject { writer.member("about", subject) }
            if let latencyUs { writer.member("latency_us", latencyUs) }
            if let problem = frame.problem { writer.member("problem", problem) }
            guard withFields else { return }
            writer.name("fields")
            writer.array { writer in
                for field in frame.fields { Self.write(field, &writer) }
            }
        }
        return writer.bytes
    }

    private static func write(_ field: DecodedField, _ writer: inout JSONWriter) {
        writer.object { writer in
            writer.member("name", field.name)
            if !field.path.isEmpty { writer.member("filter", field.path) }
            writer.member("depth", field.depth)
            writer.member("in", field.source.rawValue)
            writer.member("offset", field.offset)
            writer.member("length", field.count)
            switch field.value {
            // Many readers keep numbers in 53 bits.
            case .number(let number) where field.count == 8: writer.member("value", "\(number)")
            case .number(let number): writer.member("value", number)
            case .bool(let value): writer.member("value", value)
            case .text(let text): writer.member("value", text)
            case .bytes(let bytes):
                writer.member("hex", Hex.text(bytes))
                if let text = String(validating: bytes, as: UTF8.self) { writer.member("value", text) }
            case .absent: writer.member("value", String?.none)
            case .list(let count): writer.member("elements", count)
            case .choice(let name): writer.member("case", name)
            case .structure: break
            }
            if !field.note.isEmpty { writer.member("note", field.note) }
        }
    }
}

extension DecodedField {
    /// Bytes of a value that are shown of a long one.
    private static let shownBytesMax = 64

    /// The value as people read it; empty for a structure.
    var text: String {
        switch value {
        case .number(let number): return note.isEmpty ? "\(number)" : "\(number) (\(note))"
        case .bool(let isTrue): return isTrue ? "yes" : "no"
        case .text(let text): return PrintedBytes.line(Array(text.utf8))
        case .bytes(let bytes):
            // Keys of the system are text behind a zero.
            let letters = bytes.dropFirst(bytes.first == 0 ? 1 : 0).prefix(Self.shownBytesMax)
            let isText = !letters.isEmpty && letters.allSatisfy { $0 >= 0x20 && $0 != 0x7F }
            let shown = bytes.prefix(Self.shownBytesMax)
            let text = isText ? PrintedBytes.line(Array(shown)) : Hex.text(shown)
            return bytes.count > Self.shownBytesMax ? "\(text)… (\(bytes.count) bytes)" : text
        case .absent: return "none"
        case .list(let count): return count == 1 ? "1 element" : "\(count) elements"
        case .choice(let name): return name
        case .structure: return ""
        }
    }
}

/// Prints frames one after the other in the wanted format.
struct FramePrinter {
    private let format: OutputFormat
    private let withFields: Bool
    private var count = 0

    /// `withFields`: every field under each line.
    init(_ options: OutputOptions, withFields: Bool) {
        format = options.output
        self.withFields = withFields
    }

    /// Prints a frame; false when it has not arrived.
    mutating func print(_ frame: PrintedFrame) -> Bool {
        defer { count += 1 }
        switch format {
        case .json: return Console.bytes(Array((count == 0 ? "[\n" : ",\n").utf8) + frame.json(withFields: withFields))
        case .jsonl: return Console.bytes(frame.json(withFields: withFields) + [0x0A])
        case .table:
            let lines = [frame.line] + (withFields ? frame.fieldLines + [""] : [])
            return Console.line(lines.joined(separator: "\n"))
        }
    }

    /// Ends the list.
    func end() {
        guard format == .json else { return }
        Console.bytes(Array((count == 0 ? "[]\n" : "\n]\n").utf8))
    }
}
