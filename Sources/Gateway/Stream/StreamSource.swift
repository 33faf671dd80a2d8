import JSON
import StormoClient
package import Wire

/// A topic that is streamed as events of one name.
package struct StreamSource: Sendable {
    /// The topic.
    let topic: String
    /// The event's name.
    let event: String
    /// What two copies of one event have in common; nil where there are none.
    let identity: @Sendable (Record) -> String?

    /// What its events are about; nil if only `read:*:*` lets a client with grants see them.
    let subject: Subject?
    private var shown: (@Sendable ([UInt8]) -> [UInt8])?
    private var showsWholeRecords = false

    /// The member of an event that names a resource, as a string or a number.
    package struct Subject: Sendable {
        let kind: ResourceKind
        let member: String

        package init(_ kind: ResourceKind, namedBy member: String) {
            self.kind = kind
            self.member = member
        }

        func name(in json: [UInt8]) -> String? {
            switch (try? JSONValue(parsing: json))?[member] {
            case .string(let text)?: text
            case .number(let number)?: number.text
            default: nil
            }
        }
    }

    /// A topic whose values are JSON.
    /// - Parameters:
    ///   - event: the name of the events.
    ///   - identity: what two copies of one event have in common; nil for a record that has no copies.
    package init(
        topic: String, event: String, about subject: Subject? = nil,
        identity: @escaping @Sendable (Record) -> String? = { _ in nil }
    ) {
        self.topic = topic
        self.event = event
        self.subject = subject
        self.identity = identity
    }

    /// The same source, with each record's JSON passed through `transform`.
    package func showing(_ transform: @escaping @Sendable ([UInt8]) -> [UInt8]) -> StreamSource {
        var source = self
        source.shown = transform
        return source
    }

    /// A topic of any records, each with its place, key and headers.
    static func records(of topic: String) -> StreamSource {
        var source = StreamSource(topic: topic, event: "record")
        source.showsWholeRecords = true
        return source
    }

    /// The JSON of a record's event; nil for a record that has none, because its value is not JSON.
    func data(of found: PositionedRecord) -> [UInt8]? {
        let value = found.record.value
        guard showsWholeRecords else { return JSONCheck.isValid(value) ? shown?(value) ?? value : nil }
        var json = JSONWriter(capacity: value.count + 256, losesLineBreaks: true)
        RecordDocument.write(found, to: &json)
        return json.bytes
    }
}
