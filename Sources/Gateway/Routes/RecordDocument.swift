import HTTPTypes
import JSON
import StormoClient
import Wire

/// Records as JSON: what is published, and what is read.
enum RecordDocument {
    /// The last millisecond that RFC 3339 can express; a producer's clock may say more.
    private static let timestampMsMax: UInt64 = 253_402_300_799_999
    /// The delayed records of one request. They are stored by one transaction after another, within the request's timeout.
    static let delayedMax = 10_000
    static let delayMembers = ["delay_sec", "deliver_at", "id"]

    /// Whether a body has `records` of which one names a time.
    static func hasDelayedRecord(_ body: JSONValue) -> Bool {
        guard case .array(let records)? = body["records"] else { return false }
        return records.contains { record in delayMembers.contains { record[$0] != nil } }
    }

    // MARK: Reading

    /// The records of a body `{"records":[{"key"?,"value","headers"?,"timestamp"?}]}`, made at `nowMs` when they do not say
    /// when. Takes what a read gives as it is. 422 names all that is wrong; 413 for a record over the limit.
    /// `delayed` has those of the records that name a time, by their index.
    static func records(of call: Call, limits: GatewayLimits, nowMs: UInt64) throws(Problem) -> (
        all: [Record], delayed: [Int: DelayedRecord]
    ) {
        var fields = try FieldReader(call)
        let elements = fields.elements("records")
        if let elements, elements.isEmpty { fields.add("records", "expected at least 1") }
        var records: [Record] = []
        var delayed: [Int: DelayedRecord] = [:]
        var bytes = 0
        for (index, element) in (elements ?? []).enumerated() {
            let path = "records[\(index)]"
            guard case .object(let object) = element else {
                fields.add(path, "expected an object, found \(element.kind)")
                continue
            }
            var own = FieldReader(object, path: "\(path).")
            let record = record(&own, of: call.body, nowMs, besides: delayMembers)
            bytes += record.encodedCount
            // The room above the usual body is for the encoding of values, not for more records.
            guard call.body.count <= limits.bodyBytesMax || bytes <= WireLimits.recordBytesMax else {
                throw .bodyTooLarge(
                    "the records take \(bytes) bytes or more, at most \(WireLimits.recordBytesMax) are accepted")
            }
            records.append(record)
            if let later = delay(of: record, &own, nowMs) { delayed[index] = later }
            fields.addErrors(of: own)
        }
        if delayed.count > delayedMax {
            fields.add("records", "expected at most \(delayedMax) delayed records, found \(delayed.count)")
        }
        try fields.check()
        for (index, record) in records.enumerated() where record.encodedCount > WireLimits.recordBytesMax {
            let detail = "takes \(record.encodedCount) bytes, at most \(WireLimits.recordBytesMax) are possible"
            throw Problem(
                .contentTooLarge, "record_too_large", "A record is too large", "records[\(index)]: \(detail)",
                errors: [FieldError(field: "records[\(index)]", detail: detail)])
        }
        return (records, delayed)
    }

    /// Reads the `delayMembers` of a record; nil if it is to be appended at once, and after an error.
    static func delay(of record: Record, _ fields: inout FieldReader, _ nowMs: UInt64) -> DelayedRecord? {
        let due: DueTime?
        switch (fields.has("delay_sec"), fields.has("deliver_at")) {
        case (true, false): due = fields.seconds("delay_sec", msRange: 0...ScheduleLimits.delayMsMax).map(DueTime.after)
        case (false, true): due = fields.time("deliver_at").map(DueTime.at)
        case (true, true):
            fields.add("deliver_at", "stands in place of \"delay_sec\", not beside it")
            return nil
        case (false, false):
            if fields.has("id") { fields.add("id", "only a record with delay_sec or deliver_at has an id") }
            return nil
        }
        guard let due else { return nil }
        let delayed = DelayedRecord(record, due: due, id: fields.has("id") ? fields.string("id") : nil)
        if let (field, detail) = delayed.fault(nowMs: nowMs) { fields.add(field, detail) }
        return delayed
    }

    /// Reads one record from an object that may also have the members `others`.
    static func record(_ fields: inout FieldReader, of body: [UInt8], _ nowMs: UInt64, besides others: [String] = [])
        -> Record
    {
        fields.refuseOthers(
            than: others + [
                "key", "key_base64", "value", "value_base64", "headers", "headers_base64", "timestamp", "partition",
                "offset",
            ])
        // Both stand in a record that was read. One alone would be a wish that nobody follows.
        if fields.has("partition") != fields.has("offset") {
            fields.add(
                fields.has("partition") ? "partition" : "offset",
                "cannot be chosen: records of one key go to one partition, those without a key to all in turn")
        }
        let key = key(&fields)
        return Record(
            key: key, value: fields.storedValue("value", of: body, nullMeans: key == nil ? .value : .empty),
            headers: headers(&fields), timestampMs: fields.has("timestamp") ? fields.time("timestamp") ?? nowMs : nowMs)
    }

    private static func key(_ fields: inout FieldReader) -> [UInt8]? {
        switch (fields.has("key"), fields.has("key_base64")) {
        case (false, false): return nil
        case (false, true): return fields.base64("key_base64")
        case (true, true):
            fields.add("key_base64", "stands in place of \"key\", not beside it")
            return nil
        case (true, false):
            if case .string(let text)? = fields.object["key"] { return Array(text.utf8) }
            fields.add("key", "expected a string, found \(fields.object["key"]?.kind ?? "nothing")")
            return nil
        }
    }

    private static func headers(_ fields: inout FieldReader) -> [Record.Header] {
        let headers =
            headers(&fields, "headers", "a string, or an array of strings") { Array($0.utf8) }
            + headers(&fields, "headers_base64", "a string of base 64, or an array of them", Base64.decode)
        if headers.count > WireLimits.recordHeadersMax {
            fields.add("headers", "expected at most \(WireLimits.recordHeadersMax), found \(headers.count)")
        }
        return headers
    }

    /// The headers of one member: each name with its value, or with several.
    private static func headers(
        _ fields: inout FieldReader, _ member: String, _ expected: String, _ bytes: (String) -> [UInt8]?
    ) -> [Record.Header] {
        guard fields.has(member) else { return [] }
        guard case .object(let object)? = fields.object[member] else {
            fields.add(member, "expected an object")
            return []
        }
        var headers: [Record.Header] = []
        for (name, value) in object.members.map({ ($0.name, $0.value) }) {
            let path = "\(member).\(name.prefix(64))"
            guard (1...WireLimits.nameBytesMax).contains(name.utf8.count) else {
                fields.add(path, "expected a name of 1 to \(WireLimits.nameBytesMax) bytes")
                continue
            }
            let repeated = if case .array(let values) = value { values } else { [value] }
            for value in repeated {
                if case .string(let text) = value, let bytes = bytes(text) {
                    headers.append(Record.Header(name: name, value: bytes))
                } else {
                    fields.add(path, "expected \(expected), found \(value.kind)")
                }
            }
        }
        return headers
    }

    // MARK: Writing

    /// Writes a record with its place. A null beside a key is a record without a value, which deletes its key on a compacted
    /// topic. Keys and headers that are no text stand in base 64, in members of their own.
    static func write(_ found: PositionedRecord, to writer: inout JSONWriter) {
        var times = Timestamps()
        writer.object { writeMembers(of: found.record, at: found.position, &times, to: &$0) }
    }

    /// Writes the members of ``write(_:to:)`` into an object that is already open.
    static func writeMembers(
        of record: Record, at position: RecordPosition, _ times: inout Timestamps, to writer: inout JSONWriter
    ) {
        writer.member("partition", position.partition)
        writer.member("offset", position.offset)
        writeMembers(of: record, &times, to: &writer)
    }

    /// The same for a record that has no place yet.
    static func writeMembers(of record: Record, _ times: inout Timestamps, to writer: inout JSONWriter) {
        writer.member("timestamp", times.text(of: min(record.timestampMs, timestampMsMax)))
        writeContent(of: record, to: &writer)
    }

    /// Writes the key, the value and the headers.
    static func writeContent(of record: Record, to writer: inout JSONWriter) {
        let key = record.key.flatMap(text)
        writer.member("key", key)
        if key == nil, let bytes = record.key { writer.member("key_base64", Base64.encode(bytes)) }
        writer.storedValue(record.value, nullMeans: record.key == nil ? .value : .empty)
        write(record.headers, to: &writer)
    }

    /// Formats a time once for consecutive records that share it, as those of one publish do.
    struct Timestamps {
        private var last: (ms: UInt64, text: String)?

        fileprivate mutating func text(of ms: UInt64) -> String {
            if let last, last.ms == ms { return last.text }
            let text = Timestamp.rfc3339(milliseconds: ms)
            last = (ms, text)
            return text
        }
    }

    /// Writes headers by name: one value as a string, several as an array in their order. All values of a name stand in base
    /// 64 when one of them is no text.
    private static func write(_ headers: [Record.Header], to writer: inout JSONWriter) {
        guard !headers.isEmpty else { return writer.headers("headers", []) }
        var named: [(name: String, values: [[UInt8]])] = []
        for header in headers {
            if let index = named.firstIndex(where: { $0.name.utf8.elementsEqual(header.name.utf8) }) {
                named[index].values.append(header.value)
            } else {
                named.append((header.name, [header.value]))
            }
        }
        let binary = named.filter { $0.values.contains { text($0) == nil } }
        let readable = named.filter { !$0.values.contains { text($0) == nil } }
        writer.headers("headers", readable.map { ($0.name, $0.values.compactMap(text)) })
        if !binary.isEmpty { writer.headers("headers_base64", binary.map { ($0.name, $0.values.map(Base64.encode)) }) }
    }

    private static func text(_ bytes: [UInt8]) -> String? { String(validating: bytes, as: UTF8.self) }
}

extension JSONWriter {
    fileprivate mutating func headers(_ member: String, _ headers: [(name: String, values: [String])]) {
        name(member)
        object {
            for header in headers {
                $0.name(header.name)
                if header.values.count == 1 {
                    $0.string(header.values[0])
                } else {
                    $0.array { for value in header.values { $0.string(value) } }
                }
            }
        }
    }

    /// A place in a partition.
    mutating func position(_ position: RecordPosition) {
        object {
            $0.member("partition", position.partition)
            $0.member("offset", position.offset)
        }
    }

    /// A member that lists places in partitions.
    mutating func positions(_ name: String, _ positions: [RecordPosition]) {
        self.name(name)
        array { for position in positions { $0.position(position) } }
    }

    /// A member with an entry for each record of a publish: its place, null when it is not in the topic, `"unknown"` when
    /// nobody knows.
    mutating func fates(_ name: String, _ fates: [PublishOutcome.Fate]) {
        self.name(name)
        array { for fate in fates { $0.fate(fate) } }
    }

    mutating func fate(_ fate: PublishOutcome.Fate) {
        switch fate {
        case .stored(let place): position(place)
        case .absent: null()
        case .unknown: string("unknown")
        }
    }

    /// The members that a delayed record has in place of a position.
    mutating func idAndTime(of scheduled: ScheduledRecord) {
        member("id", scheduled.id)
        member("deliver_at", Timestamp.rfc3339(milliseconds: scheduled.dueMs))
    }
}
