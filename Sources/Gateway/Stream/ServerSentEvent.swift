import Wire

/// The text of an event stream, as the HTML standard defines it (section "Server-sent events").
enum ServerSentEvent {
    /// Event streams are always UTF-8, but clients such as Python's `requests` decode `text/*` without a charset as Latin-1.
    static let contentType = "text/event-stream; charset=utf-8"

    /// Appends an event. Line breaks in JSON stand between its tokens only, where a space means the same. The trace that
    /// the event belongs to is a field of its own, which browsers skip.
    static func append(
        id: String?, name: String, json: [UInt8], trace: TraceContext? = nil, to bytes: inout [UInt8]
    ) {
        if let trace { bytes.append(contentsOf: "traceparent: \(trace.traceparent)\n".utf8) }
        if let id {
            bytes.append(contentsOf: "id: ".utf8)
            bytes.append(contentsOf: id.utf8)
            bytes.append(0x0A)
        }
        bytes.append(contentsOf: "event: ".utf8)
        bytes.append(contentsOf: name.utf8)
        bytes.append(contentsOf: "\ndata: ".utf8)
        let start = bytes.count
        bytes.append(contentsOf: json)
        for index in start..<bytes.count where bytes[index] == 0x0A || bytes[index] == 0x0D { bytes[index] = 0x20 }
        bytes.append(contentsOf: "\n\n".utf8)
    }

    /// The first words of a stream: how long to wait before a new connection in ms, and where the stream stands, so that
    /// somebody who is cut off before the first event still resumes here. A stream that begins with `reset` passes no id,
    /// or a client that is cut off between the two would resume without having heard of its loss.
    static func opening(id: String?) -> [UInt8] { Array("retry: 2000\n".utf8) + (id.map(position) ?? [0x0A]) }

    /// Moves the client's position. It needs data, because Firefox drops a block without any, and its id too.
    static func position(id: String) -> [UInt8] { Array("event: position\ndata: {}\nid: \(id)\n\n".utf8) }

    /// Keeps a silent connection open.
    static let comment = Array(":\n\n".utf8)
}
