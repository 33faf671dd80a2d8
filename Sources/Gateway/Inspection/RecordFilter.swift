import Glibc
import JSON
import Wire

/// The conditions of a search, all of which a record must meet. They compare bytes, so case matters. A text is also looked for
/// in the decoded forms that the console shows.
struct RecordFilter: Sendable {
    /// The longest key or text, in bytes.
    static let bytesMax = 1_024

    let key: [UInt8]?
    /// Looked for in the key, the value and the values of the headers.
    let text: [UInt8]?
    /// Nil unless the text has a backslash. The console decodes only some escapes, so a text copied from it may have others.
    private let unescapedText: [UInt8]?

    init(_ query: Query) throws(Problem) {
        func bytes(_ name: String) throws(Problem) -> [UInt8]? {
            guard let value = query[name] else { return nil }
            guard (1...Self.bytesMax).contains(value.utf8.count) else {
                throw .invalidParameter(name, "expected 1 to \(Self.bytesMax) bytes, found \(value.utf8.count)")
            }
            return Array(value.utf8)
        }
        (key, text) = (try bytes("key"), try bytes("contains"))
        unescapedText = text.flatMap(JSONEscapes.decoded)
    }

    var isEmpty: Bool { key == nil && text == nil }

    func matches(_ record: Record) -> Bool {
        guard key == nil || record.key == key else { return false }
        guard let text else { return true }
        if shows(text, in: record.value) || Self.has(text, in: record.key ?? []) { return true }
        if record.headers.contains(where: { shows(text, in: $0.value) }) { return true }
        // Celery's SQS transport sends a task as a JSON object in Base64, where `{"` and a letter begin with these characters.
        guard record.value.starts(with: "eyJ".utf8),
            let object = Base64.decode(String(decoding: record.value, as: UTF8.self))
        else { return false }
        return shows(text, in: object)
    }

    private func shows(_ text: [UInt8], in bytes: [UInt8]) -> Bool {
        if Self.has(text, in: bytes) { return true }
        guard let decoded = JSONEscapes.decoded(bytes) else { return false }
        return Self.has(text, in: decoded) || unescapedText.map { Self.has($0, in: decoded) } == true
    }

    private static func has(_ text: [UInt8], in bytes: [UInt8]) -> Bool {
        bytes.withUnsafeBytes { buffer in
            guard var place = buffer.baseAddress, buffer.count >= text.count else { return false }
            let end = place + (buffer.count - text.count + 1)
            while place < end, let found = memchr(place, Int32(text[0]), end - place) {
                if memcmp(found, text, text.count) == 0 { return true }
                place = UnsafeRawPointer(found) + 1
            }
            return false
        }
    }
}
