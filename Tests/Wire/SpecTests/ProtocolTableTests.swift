import FoundationEssentials
import JSON
import Testing
import Wire
import WireProbe

/// A vector with its value as JSON, numbers in their text.
private struct ValueVector {
    let name: String
    let message: String
    let value: JSONValue
    let data: [UInt8]

    static func all(_ file: String) throws -> [ValueVector] {
        let document = try JSONValue(parsing: Array(try Specification.text("vectors/" + file).utf8))
        guard case .array(let vectors)? = document["vectors"] else { return [] }
        return vectors.compactMap { vector in
            guard case .string(let name)? = vector["name"], case .string(let message)? = vector["message"],
                case .string(let hex)? = vector["hex"], let value = vector["value"]
            else { return nil }
            return ValueVector(name: name, message: message, value: value, data: bytes(hex))
        }
    }
}

/// The table of `messages.json`, as tools read messages by it, says the same as the codec and the second implementation.
@Suite struct ProtocolTableTests {
    private static let inspector = FrameInspector()

    private static func decode(_ data: [UInt8]) -> DecodedFrame {
        data.withUnsafeBytes { inspector.decode($0) }
    }

    /// The values at the leaves of a vector's JSON, in their order, as text.
    private static func leaves(of value: JSONValue) -> [String] {
        switch value {
        case .null: []
        case .bool(let value): ["\(value)"]
        case .number(let number): [number.text]
        case .string(let text): [text]
        case .array(let values): values.flatMap(leaves)
        case .object(let object):
            object.members.flatMap { member -> [String] in
                // The kind of a structure is shown with it.
                if member.name == "kind", case .string = member.value { return [] }
                return leaves(of: member.value)
            }
        }
    }

    private static func leaves(of frame: DecodedFrame) -> [String] {
        frame.fields.drop { $0.name != "raw_length" && $0.name != "trace_flags" }.filter {
            $0.isLeaf && $0.path.split(separator: ".").count > 2 && !$0.path.hasPrefix("stormo.trace.")
                && !$0.path.hasPrefix("stormo.record")
        }.map { field in
            switch field.value {
            case .number(let number): "\(number)"
            case .bool(let value): "\(value)"
            case .text(let text): text
            case .bytes(let bytes): hex(bytes)
            default: ""
            }
        }
    }

    @Test(arguments: ["frames.json", "generated.json"])
    func fieldsAreThoseOfTheVectors(_ file: String) throws {
        let vectors = try ValueVector.all(file)
        #expect(vectors.count > 90)
        for vector in vectors where vector.message != "gossip" {
            let frame = Self.decode(vector.data)
            #expect(frame.problem == nil, "\(vector.name)")
            #expect(frame.message == vector.message && frame.count == vector.data.count, "\(vector.name)")
            #expect(Self.leaves(of: frame) == Self.leaves(of: vector.value), "\(vector.name)")
        }
    }

    @Test func gossipIsOpened() throws {
        for vector in try ValueVector.all("membership.json") + ValueVector.all("generated.json")
        where vector.message == "gossip" {
            let frame = Self.decode(vector.data)
            #expect(frame.problem == nil && frame.fields.contains { $0.path == "stormo.identity.incarnation" })
        }
    }

    /// Everything that the table can say, the codec takes, and writes as it was.
    @Test func theCodecTakesEveryCase() throws {
        let vectors: [FrameVector] = try Specification.vectors("generated.json")
        for vector in vectors {
            let data = bytes(vector.hex)
            let step = try data.withUnsafeBytes { try FrameDecoder.next($0) }
            guard case .frame(let frame, _) = step else {
                Issue.record("\(vector.name) is not whole")
                continue
            }
            var encoder = FrameEncoder()
            encoder.append(
                frame.message, requestID: frame.header.requestID, answer: frame.header.flags.contains(.answer),
                time: frame.header.time, epoch: frame.header.epoch, trace: frame.header.trace)
            #expect(hex(encoder.output.bytes) == vector.hex, "\(vector.name)")
        }
    }

    /// A vector's value as people give it: bytes marked as such, and names of cases.
    private static func given(_ value: JSONValue, isText: (String) -> Bool, name: String = "") -> JSONValue {
        switch value {
        case .array(let values): return .array(values.map { given($0, isText: isText, name: name) })
        case .object(let object):
            var text = "{"
            for (index, member) in object.members.enumerated() {
                var writer = JSONWriter()
                writer.string(member.name)
                text += (index > 0 ? "," : "") + String(decoding: writer.bytes, as: UTF8.self) + ":"
                text += Self.text(given(member.value, isText: isText, name: member.name))
            }
            return (try? JSONValue(parsing: Array((text + "}").utf8))) ?? .null
        case .string(let text) where !isText(name):
            return (try? JSONValue(parsing: Array("{\"hex\":\"\(text)\"}".utf8))) ?? .null
        default: return value
        }
    }

    private static func text(_ value: JSONValue) -> String {
        switch value {
        case .null: return "null"
        case .bool(let value): return "\(value)"
        case .number(let number): return number.text
        case .string(let text):
            var writer = JSONWriter()
            writer.string(text)
            return String(decoding: writer.bytes, as: UTF8.self)
        case .array(let values): return "[" + values.map(Self.text).joined(separator: ",") + "]"
        case .object(let object):
            return "{"
                + object.members.map { "\(Self.text(.string($0.name))):\(Self.text($0.value))" }.joined(separator: ",")
                + "}"
        }
    }

    @Test(arguments: ["frames.json", "generated.json"])
    func messagesAreMadeOfTheirValues(_ file: String) throws {
        let texts: Set<String> = [
            "host",
            "kind", "address", "zone", "detail", "owner", "cluster_name", "failure", "text", "series", "peer",
            "topic_name", "version", "place", "node", "replacement", "topic", "migration_obstacle",
        ]
        let bytesNamedLikeTexts: Set<String> = ["counts"]
        for vector in try ValueVector.all(file) where vector.message != "gossip" {
            let layout = try #require(ProtocolTable.current[vector.message])
            let value = Self.given(
                vector.value,
                isText: {
                    texts.contains($0) || $0 == "name" && !bytesNamedLikeTexts.contains(vector.message)
                        || $0 == "value" && vector.message == "about"
                })
            let body = try FieldEncoder.body(of: layout, from: value)
            let start = 32 + (vector.data[10] & 4 == 4 ? 25 : 0)
            guard vector.data[10] & 2 == 0 else { continue }
            #expect(hex(body) == hex(Array(vector.data[start...])), "\(vector.name)")
        }
    }

    @Test func numbersOfTheCodecAreThoseOfTheTable() {
        let messages = ProtocolTable.current.messages
        let types = MessageType.allCases.sorted { $0.rawValue < $1.rawValue }
        #expect(messages.map { "\($0.number) \($0.name)" } == types.map { "\($0.rawValue) \($0)" })
        for message in messages {
            #expect(MessageType(rawValue: message.number)?.bodyBytesMax == message.bodyBytesMax, "\(message.name)")
        }
    }
}
