import JSON
import StormoClient
import Wire

/// The environment variables in which `stormo queue work` describes a message to its command.
enum MessageVariables {
    /// A longer variable is left empty: Linux refuses to start a program with one over 128 KiB.
    private static let bytesMax = 64 << 10

    /// Every variable is always set, so that none is inherited from an outer worker. One without a value is empty.
    static func of(_ message: QueueMessage, queue: String, topic: String) -> [String: String] {
        let record = message.record
        let key = record.key ?? []
        return [
            "STORMO_QUEUE": queue, "STORMO_MESSAGE_TOPIC": topic, "STORMO_MESSAGE_ID": message.id,
            "STORMO_MESSAGE_PARTITION": "\(message.position.partition)",
            "STORMO_MESSAGE_OFFSET": "\(message.position.offset)", "STORMO_MESSAGE_ATTEMPT": "\(message.attempt)",
            "STORMO_MESSAGE_TIMESTAMP": Timestamp.rfc3339(milliseconds: record.timestampMs),
            "STORMO_MESSAGE_KEY": key.contains(0) ? "" : String(validating: key, as: UTF8.self) ?? "",
            "STORMO_MESSAGE_KEY_BASE64": Base64.encode(key), "STORMO_MESSAGE_HEADERS": json(record.headers),
        ].mapValues { $0.utf8.count <= bytesMax ? $0 : "" }
    }

    /// An object with the last value of each name, as text.
    private static func json(_ headers: [Record.Header]) -> String {
        let values = Dictionary(headers.map { ($0.name, String(decoding: $0.value, as: UTF8.self)) }) { $1 }
        var writer = JSONWriter()
        writer.object { writer in
            for (name, value) in values.sorted(by: { $0.key < $1.key }) { writer.member(name, value) }
        }
        return String(decoding: writer.bytes, as: UTF8.self)
    }
}
