import JSON

/// An action's result, or a part of it, which can be written in either protocol.
enum SQSOutput: Sendable {
    typealias Members = [(name: String, value: SQSOutput)]

    case text(String)
    case flag(Bool)
    case number(UInt64)
    case structure(Members)
    /// XML has no element for the list itself, and calls each item `element`.
    case list(element: String, [SQSOutput])
    /// XML writes a map as a list of `key` and `Value`.
    case map(element: String, key: String = "Name", Members)

    var json: [UInt8] {
        var writer = JSONWriter(capacity: 2_048)
        write(to: &writer)
        return writer.bytes
    }

    /// An XML document with `members` in its root.
    static func xml(root: String, _ members: Members) -> [UInt8] {
        var bytes = Array(#"<?xml version="1.0"?><\#(root) xmlns="http://queue.amazonaws.com/doc/2012-11-05/">"#.utf8)
        for (name, value) in members { value.writeXML(named: name, to: &bytes) }
        bytes += "</\(root)>".utf8
        return bytes
    }

    private func write(to writer: inout JSONWriter) {
        switch self {
        case .text(let text): writer.string(text)
        case .flag(let flag): writer.bool(flag)
        case .number(let number): writer.integer(number)
        case .list(_, let items): writer.array { for item in items { item.write(to: &$0) } }
        case .structure(let members), .map(_, _, let members):
            writer.object {
                for (name, value) in members {
                    $0.name(name)
                    value.write(to: &$0)
                }
            }
        }
    }

    private func writeXML(named name: String, to bytes: inout [UInt8]) {
        func enclose(_ content: (inout [UInt8]) -> Void) {
            bytes += "<\(name)>".utf8
            content(&bytes)
            bytes += "</\(name)>".utf8
        }
        switch self {
        case .text(let text): enclose { Self.escape(text, to: &$0) }
        case .flag(let flag): enclose { $0 += String(flag).utf8 }
        case .number(let number): enclose { $0 += String(number).utf8 }
        case .structure(let members): enclose { for (name, value) in members { value.writeXML(named: name, to: &$0) } }
        case .list(let element, let items): for item in items { item.writeXML(named: element, to: &bytes) }
        case .map(let element, let key, let members):
            for (name, value) in members {
                Self.structure([(key, .text(name)), ("Value", value)]).writeXML(named: element, to: &bytes)
            }
        }
    }

    private static func escape(_ text: String, to bytes: inout [UInt8]) {
        var text = text
        // Messages are checked earlier, but an error may quote anything.
        if !SQSText.isCarried(text) { text.unicodeScalars.removeAll { !SQSText.isCarried($0) } }
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "<"): bytes += "&lt;".utf8
            case UInt8(ascii: ">"): bytes += "&gt;".utf8
            case UInt8(ascii: "&"): bytes += "&amp;".utf8
            // A parser would turn a bare carriage return into a line feed.
            case UInt8(ascii: "\r"): bytes += "&#xD;".utf8
            default: bytes.append(byte)
            }
        }
    }
}
