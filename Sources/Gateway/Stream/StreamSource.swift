import JSON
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

    /// A record as an event; nil for one whose value is not JSON.
    /// - Parameter findsResource: whether a client filters by grants, for which the value must be parsed.
    func event(of record: PositionedValue, findsResource: Bool) -> StreamRecord? {
        guard JSONCheck.isValid(record.value) else { return nil }
        return StreamRecord(
            offset: record.offset, name: event, json: shown?(record.value) ?? record.value, trace: record.trace,
            resource: findsResource ? subject?.name(in: record.value) : nil)
    }

    /// Whether a client that is limited to some resources may see an event.
    func shows(_ record: StreamRecord, to reader: Identity) -> Bool {
        guard let subject, let name = record.resource else { return false }
        return reader.may(.read, subject.kind, name)
    }

    /// A record's place and value.
    struct PositionedValue {
        let offset: Offset
        let value: [UInt8]
        let trace: TraceContext?
    }
}
