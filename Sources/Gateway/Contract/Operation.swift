package import HTTPTypes
import JSON
import Wire

/// What a call takes and answers, as clients have to know it. The gateway checks requests by it, and `/openapi.json` and
/// `docs/http.md` are made of it.
package struct Operation: Sendable {
    /// Calls that belong together.
    package struct Group: Sendable, Hashable {
        /// Its name.
        package let name: String
        /// What its calls are for.
        package let note: String

        package init(name: String, note: String) {
            self.name = name
            self.note = note
        }
    }

    /// A value beside the body.
    package struct Parameter: Sendable {
        enum Place: String, Sendable {
            case path, query, header
        }

        let name: String
        let place: Place
        let schema: Schema
        var isRequired = false
        private(set) var check: (@Sendable (Call) throws -> Void)?

        /// The same with a function that throws for a bad value. Its refusal takes precedence over that of the body.
        package func checked<Value>(by read: @escaping @Sendable (Call) throws -> Value) -> Parameter {
            var parameter = self
            parameter.check = { _ = try read($0) }
            return parameter
        }

        /// A part of the path, as in `/drones/{id}`; without a description it is a text of 1 to 255 characters.
        package static func path(_ name: String, _ schema: Schema, _ note: String? = nil) -> Parameter {
            Parameter(name: name, place: .path, schema: schema.described(note), isRequired: true)
        }

        /// A parameter of the query.
        package static func query(
            _ name: String, _ schema: Schema, _ note: String? = nil, isRequired: Bool = false
        ) -> Parameter {
            Parameter(name: name, place: .query, schema: schema.described(note), isRequired: isRequired)
        }

        /// A header.
        package static func header(_ name: String, _ schema: Schema, _ note: String? = nil) -> Parameter {
            Parameter(name: name, place: .header, schema: schema.described(note))
        }
    }

    /// One of the answers that are possible.
    package struct Answer: Sendable {
        enum Content: Sendable {
            case none
            case json(Schema)
            case text(type: String)
            case events([(name: String, data: Schema)])
            case problem(code: String)
        }

        let status: HTTPResponse.Status
        let content: Content
        let note: String
        var headers: [String] = []

        /// JSON.
        package static func json(
            _ schema: Schema, _ note: String = "", status: HTTPResponse.Status = .ok, headers: [String] = []
        ) -> Answer { Answer(status: status, content: .json(schema), note: note, headers: headers) }

        /// Nothing but a status.
        package static func empty(
            _ note: String, status: HTTPResponse.Status = .noContent, headers: [String] = []
        ) -> Answer { Answer(status: status, content: .none, note: note, headers: headers) }

        /// Text of a type, such as `text/csv`.
        package static func text(_ type: String, _ note: String = "") -> Answer {
            Answer(status: .ok, content: .text(type: type), note: note)
        }

        /// Server-Sent Events without end: their names, with the schema of their data.
        package static func events(_ events: [(name: String, data: Schema)], _ note: String = "") -> Answer {
            Answer(status: .ok, content: .events(events), note: note)
        }

        /// An error: when its code is given.
        package static func problem(_ status: HTTPResponse.Status, _ code: String, _ when: String) -> Answer {
            Answer(status: status, content: .problem(code: code), note: when)
        }
    }

    /// What `Idempotency-Key` does.
    package enum IdempotencyKey: Sendable {
        /// Nothing.
        case ignored
        /// The gateway keeps the first answer and gives it again.
        case keepsAnswer
        /// The same, and the handler runs again after an attempt with an unknown outcome. It must not repeat what that has done.
        case isRepeatable
        /// Like `isRepeatable`, for a deletion or a setting. Full disks take its claim.
        case setsState
        /// Like `isRepeatable`, and it runs while the disks are full.
        case takesLock
        /// The gateway claims nothing, because the handler's transaction stores the key together with the effects.
        case isKeptInCommit
    }

    /// Its name in generated clients; no other has it.
    package var id: String
    /// What it belongs to.
    package var group: Group
    /// The same for a call that computes next to nothing.
    package var quick: Operation {
        var operation = self
        operation.isQuick = true
        return operation
    }

    /// The same for a call whose write ids begin with `w2`.
    var takingNamedIDsOnly: Operation {
        var operation = self
        operation.needsNamedID = true
        return operation
    }

    /// Whether an `Idempotency-Key` that looks like an id with `w1` is an ordinary key.
    var needsNamedID = false
    /// Whether it is another name of a call that is described already.
    var isAlias = false
    /// What it does, in a sentence.
    package var summary: String
    /// What else one has to know.
    package var details = ""
    /// Parameters, without those of the path that need no description.
    package var parameters: [Parameter] = []
    /// The body; nil for none.
    package var body: Schema?
    /// What `Idempotency-Key` does, if the route honours it: see `Route.idempotencyKey`.
    package var idempotencyKey = IdempotencyKey.keepsAnswer
    /// The same for a call that refuses numbers which are not finite (`NaN`, `Infinity`) each by itself: programs write them into
    /// what is meant to be JSON, and the rest of the body may be good.
    package var takingNonFinite: Operation {
        var operation = self
        operation.takesNonFinite = true
        return operation
    }

    /// The same for a call whose body the gateway does not validate before the handler runs. The handler either calls
    /// ``Call/reviewBody()`` and adds errors that depend on stored data, or has a reader of its own.
    package var checkedByHandler: Operation {
        var operation = self
        operation.isCheckedByHandler = true
        return operation
    }

    /// The same for a call whose body carries `count` stored values as a read returns them, which may be far longer than the values.
    func carryingValues(_ count: Int) -> Operation {
        var operation = self
        operation.valuesInBody = count
        return operation
    }

    /// The same for a call whose body is a file of up to `bytesMax` bytes, which the handler finds unparsed in ``Call/body``.
    package func takingFile(bytesMax: Int) -> Operation {
        var operation = self
        operation.fileBytesMax = bytesMax
        return operation
    }

    /// The longest body that it accepts, in bytes.
    func bodyBytesMax(_ limits: GatewayLimits) -> Int {
        fileBytesMax ?? max(limits.bodyBytesMax, valuesInBody * limits.valueTextBytesMax)
    }

    /// The most JSON values in a body that it could accept. Each takes two bytes of what is stored, apart from a few that frame it.
    func jsonValuesMax(_ limits: GatewayLimits) -> Int {
        max(limits.bodyBytesMax, valuesInBody * WireLimits.valueBytesMax) / 2 + 16_384
    }

    /// See ``takingFile(bytesMax:)``.
    private(set) var fileBytesMax: Int?
    /// See ``carryingValues(_:)``.
    private var valuesInBody = 0
    /// See ``checkedByHandler``.
    private(set) var isCheckedByHandler = false
    /// See ``takingNonFinite``.
    var takesNonFinite = false
    /// Whether it computes next to nothing: such calls are answered by the thread that read them, which must not be held up.
    var isQuick = false
    /// What it answers, without the problems that every call has.
    package var answers: [Answer]

    /// What a call takes and answers.
    package init(
        _ id: String, _ group: Group, _ summary: String, details: String = "", parameters: [Parameter] = [],
        body: Schema? = nil, idempotencyKey: IdempotencyKey = .keepsAnswer, answers: [Answer]
    ) {
        self.id = id
        self.group = group
        self.summary = summary
        self.details = details
        self.parameters = parameters
        self.body = body
        self.idempotencyKey = idempotencyKey
        self.answers = answers
    }

    /// Whether it answers by events without end.
    var isStream: Bool {
        answers.contains { if case .events = $0.content { true } else { false } }
    }

    /// Refuses parameters of the query that mean nothing here: a misspelt one would silently not be in force.
    func check(_ query: Query) throws(Problem) {
        guard !query.isEmpty else { return }
        let known = queryNames
        let unknown = query.names.filter { !known.contains($0) }
        guard !unknown.isEmpty else {
            // Which one was meant is for the caller to say.
            guard let repeated = query.repeated else { return }
            throw .invalidParameter(repeated, "is given more than once")
        }
        let expected = known.isEmpty ? "this call has no parameters" : "expected \(known.joined(separator: ", "))"
        throw .invalidParameters(unknown.prefix(16).map { FieldError(field: $0, detail: "is not known; \(expected)") })
    }

    var queryNames: [String] { parameters.filter { $0.place == .query }.map(\.name) }
}

// What several calls have.
extension Operation.Parameter {
    /// How many items a page has.
    package static func limit(_ limits: GatewayLimits) -> Operation.Parameter {
        .query("limit", .whole(1...limits.pageMax), "Items per page. Default: \(limits.pageDefault).")
    }

    /// Where a page begins.
    package static let cursor = query("cursor", .text, "The `next_cursor` of the previous page.")
    /// A condition on the present version.
    package static let ifMatch = header(
        "If-Match", .text(matching: #"^(\*|"[!#-~]*")$"#),
        "The required version, quoted as in `ETag`; `*` matches any.")
    /// The condition that there is nothing yet.
    package static let ifNoneMatch = header(
        "If-None-Match", .words(["*"]), "Succeeds only if the resource does not exist.")
    /// A version that the reader has.
    package static let ifChanged = header(
        "If-None-Match", .text,
        "A version, quoted as in `ETag`. The response is 304 while it is current.")
    /// Where a stream goes on.
    package static let lastEventID = [
        header(
            "Last-Event-ID", .text, "The `id` of the last event received. The stream resumes after it, at any gateway."),
        query("last_event_id", .text, "The same, for clients that cannot set headers."),
    ]
}

extension Operation.Answer {
    /// The response to a read whose `If-Match` names another version.
    package static let otherVersion = problem(
        .preconditionFailed, "precondition_failed", "`If-Match` names another version")
}

extension Schema {
    /// A page of a list.
    package static func page(of item: Schema, _ more: [Member] = []) -> Schema {
        .object(
            more + [
                .required("items", .list(item)),
                .required("next_cursor", .text.orNull, "The `cursor` of the next page; null on the last page."),
            ])
    }

    /// A whole list with the number of its items.
    package static func counted(_ item: Schema) -> Schema {
        .object([.required("count", .count), .required("items", .list(item))])
    }

    /// An error (RFC 9457).
    static let problem = Schema.object([
        .required("type", .text),
        .required("title", .text, "The kind of error."),
        .required("status", .whole(400...599)),
        .required("detail", .text, "What happened and what to do."),
        .required("instance", .text, "Identifies this occurrence in the gateway's log."),
        .required("code", .text, "A stable identifier for programs."),
        .optional("errors", .badFields, "Every invalid field."),
    ]).named("Problem")

    /// Bad fields and what is wrong with them.
    package static let badFields = Schema.list(.object([.required("field", .text), .required("detail", .text)]))
}
