package import EnergyGuardRules
package import JSON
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

    enum CodingKeys: String, CodingKey, CaseIterable {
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
        let input = try SilenceInput(JSONValue(from: decoder))
        guard let silence = input.silence else { throw EnergyInputError.invalid(input.problems) }
        self.silence = silence
        id = try decoder.container(keyedBy: CodingKeys.self).decode(String.self, forKey: .id)
    }

    /// The document's bytes.
    package func encoded() throws -> [UInt8] { try JSONDocument.encode(self) }

    /// Reads and validates what somebody wants silenced from `nowMs` (ms since 1970) on. A member that means nothing is
    /// refused: a misspelt `piano` would silence every floor.
    package static func parse(
        _ json: JSONValue, nowMs: Int64, rules: EnergySettings = EnergySettings()
    ) throws(EnergyInputError) -> Silence {
        let input = SilenceInput(json)
        var problems = input.problems
        for problem in input.silence?.problems(nowMs: nowMs, reading: rules.reading, limits: rules.silence) ?? [] {
            problems.append(
                problem.field == "piano" ? FieldError(field: input.floorName, detail: problem.detail) : problem)
        }
        guard let silence = input.silence, problems.isEmpty else { throw .invalid(problems) }
        return silence
    }

    /// The name of a silence that is made at `nowMs`.
    static func makeID(nowMs: Int64, using generator: inout some RandomNumberGenerator) -> String {
        Hex.fixed(UInt64(clamping: nowMs)) + Hex.fixed(generator.next())
    }

    /// Whether a text may be the name of a silence.
    static func isID(_ text: String) -> Bool {
        text.utf8.count == 32 && Hex.number(text.prefix(16)) != nil && Hex.number(text.suffix(16)) != nil
    }
}

/// A silence as it came, with all that is wrong about its members.
private struct SilenceInput {
    /// Nil when a member is missing or of the wrong type.
    let silence: Silence?
    let problems: [FieldError]
    /// The name under which the floor was sent.
    let floorName: String

    init(_ json: JSONValue) {
        guard var fields = FieldReader(json) else {
            silence = nil
            floorName = "piano"
            problems = [FieldError(field: "body", detail: "expected an object")]
            return
        }
        let known = SilenceDocument.CodingKeys.allCases.map(\.rawValue) + ["floor"]
        for name in fields.names where !known.contains(name) {
            fields.add(name, "is no member of a silence: expected floor, piano, type, until or comment")
        }
        if fields.has("floor"), fields.has("piano") {
            fields.add("floor", "is another name of piano; expected only one of them")
        }
        floorName = fields.has("floor") && !fields.has("piano") ? "floor" : "piano"
        let piano = fields.has(floorName) ? fields.integer(floorName) : nil
        let type = fields.has("type") ? fields.string("type") : nil
        if let type, !AlertDocument.types.contains(type) {
            fields.add("type", "expected one of \(AlertDocument.types.joined(separator: ", "))")
        }
        let untilMs = fields.timestamp("until")
        let comment = fields.string("comment")
        problems = fields.errors
        let isWhole = (piano != nil || !fields.has(floorName)) && (type != nil || !fields.has("type"))
        if isWhole, let untilMs, let comment {
            silence = Silence(piano: piano, type: type, untilMs: untilMs, comment: comment)
        } else {
            silence = nil
        }
    }
}

extension Silence {
    /// Whether a stored or reported alert that is raised at `nowMs` (ms since 1970) is silenced.
    package func covers(_ alert: AlertDocument, at nowMs: Int64) -> Bool {
        covers(piano: alert.piano, type: alert.type, at: nowMs)
    }
}
