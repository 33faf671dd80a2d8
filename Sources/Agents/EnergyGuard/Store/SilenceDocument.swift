package import EnergyGuardRules
import Gateway
import JSON
import Wire

/// A silence as JSON, as it is stored and listed: `{"id","piano"?,"type"?,"until","comment"}`.
package struct SilenceDocument: Equatable, Sendable, Codable {
    /// Its name: 32 hexadecimal digits that sort by the time it was made.
    package var id: String

    /// What is silenced, until when and why.
    package var silence: Silence

    /// A silence under a name.
    package init(id: String, silence: Silence) {
        self.id = id
        self.silence = silence
    }

    enum CodingKeys: String, CodingKey {
        case id, piano, type, until, comment
    }

    /// Writes the members of the contract.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(id, forKey: .id)
        try container.encodeIfPresent(silence.piano, forKey: .piano)
        try container.encodeIfPresent(silence.type, forKey: .type)
        try container.encode(EnergyTime.text(silence.untilMs), forKey: .until)
        try container.encode(silence.comment, forKey: .comment)
    }

    /// Reads a stored document; a bad member is thrown as ``EnergyInputError/invalid(_:)``.
    package init(from decoder: any Decoder) throws {
        let body = try Self.stored.read(JSONValue(from: decoder))
        (id, silence) = (body["id"].text, Silence(body))
    }

    /// The document's bytes.
    package func encoded() throws -> [UInt8] { try JSONDocument.encode(self) }

    /// The name of a silence that is made at `nowMs`.
    static func makeID(nowMs: Int64, using generator: inout some RandomNumberGenerator) -> String {
        Hex.fixed(UInt64(clamping: nowMs)) + Hex.fixed(generator.next())
    }

    /// Whether a text may be the name of a silence.
    static func isID(_ text: String) -> Bool {
        text.utf8.count == 32 && Hex.number(text.prefix(16)) != nil && Hex.number(text.suffix(16)) != nil
    }
}

extension SilenceDocument {
    private static let stored = Schema.closed([.required("id", .text)] + members(EnergySettings()))

    /// The members of a silence without its id.
    static func members(_ rules: EnergySettings) -> [Schema.Member] {
        [
            .optional("piano", .floor(rules), "The floor. Default: all floors."),
            .optional("type", .words(AlertType.self), "The alert type. Default: all types."),
            .required("until", .moment),
            .required("comment", .text(1...rules.silence.commentBytesMax), "The reason for the silence."),
        ]
    }

    /// A request for a silence. An unknown member is refused, because a misspelt `piano` would silence every floor.
    static func request(_ rules: EnergySettings, nowMs: @escaping @Sendable () -> Int64) -> Schema {
        .closed([.optional("floor", .floor(rules), "Another name of `piano`. Send only one of them.")] + members(rules))
            .alsoAccepting([.optional("id", .any)]).relating { body in
                let twice = FieldError(field: "floor", detail: "is another name of piano; expected only one of them")
                let errors = body.has("floor") && body.has("piano") ? [twice] : []
                guard body.given("until") != nil, body.given("comment") != nil else { return errors }
                return errors
                    + Silence(body).problems(nowMs: nowMs(), reading: rules.reading, limits: rules.silence)
            }
    }
}

extension Silence {
    /// Reads a request or a stored silence.
    init(_ body: BodyValue) {
        self.init(
            piano: (body.given("piano") ?? body.given("floor"))?.whole, type: body.given("type")?.text,
            untilMs: body["until"].timeMs, comment: body["comment"].text)
    }

    /// Whether a stored or reported alert that is raised at `nowMs` (ms since 1970) is silenced.
    package func covers(_ alert: AlertDocument, at nowMs: Int64) -> Bool {
        covers(piano: alert.piano, type: alert.type, at: nowMs)
    }
}
