import StormoClient
import Wire

/// Which of a feed's records a stream gets.
enum StreamFilter: Hashable, Sendable {
    case all
    /// Those with this record key.
    case key([UInt8])
    /// Those about resources that this client's grants let it read.
    case readable(by: Identity)
}

/// Events as they are sent.
struct StreamText: Sendable {
    var bytes: [UInt8] = []
    var events = 0
}

/// Where a stream stands, and what it gets. All events of records are made here, for one stream or for many that stand together.
struct StreamCursor: Sendable {
    var position: StreamPosition
    let filter: StreamFilter

    /// Appends the events of a page that lie after the position, as far as `text` stays within `bytesMax`.
    /// - Returns: the bytes that the next event needs; nil if the page has been read to its end.
    mutating func read(_ page: RecordPage, of source: StreamSource, into text: inout StreamText, bytesMax: Int) -> Int?
    {
        precondition(page.offsets.lowerBound <= position[page.partition] && !page.isGone, "a stream has no gaps")
        for found in page.records(from: position[page.partition]) where passes(found, in: page, of: source) {
            let offset = found.position.offset
            // What is passed over so far stays passed over.
            position[page.partition] = offset
            // A large record is rendered only once there is room for it.
            let valueBytes = found.record.value.count
            guard text.bytes.count + valueBytes <= bytesMax else { return valueBytes * 4 / 3 + 1_024 }
            guard let json = source.data(of: found) else { continue }
            position[page.partition] = offset + 1
            let start = text.bytes.count
            ServerSentEvent.append(
                id: position.text, name: source.event, json: json, trace: found.record.trace, to: &text.bytes)
            guard text.bytes.count <= bytesMax else {
                position[page.partition] = offset
                defer { text.bytes.removeSubrange(start...) }
                return text.bytes.count - start
            }
            text.events += 1
        }
        position[page.partition] = max(position[page.partition], page.offsets.upperBound)
        return nil
    }

    /// What keeps a silent connection open. A stream of one key passes over most records, so its client also learns the position,
    /// and does not have them searched again when it resumes.
    var keepAlive: [UInt8] {
        guard case .key = filter else { return ServerSentEvent.comment }
        return ServerSentEvent.position(id: position.text)
    }

    private func passes(_ found: PositionedRecord, in page: RecordPage, of source: StreamSource) -> Bool {
        switch filter {
        case .all: return true
        case .key(let key): return found.record.key == key
        case .readable(let reader):
            let name = page.resources.map { $0[found.position.offset] } ?? source.subject?.name(in: found.record.value)
            guard let subject = source.subject, let name else { return false }
            return reader.may(.read, subject.kind, name)
        }
    }
}
