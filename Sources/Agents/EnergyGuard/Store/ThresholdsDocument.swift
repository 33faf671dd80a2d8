package import EnergyGuardRules
import FoundationEssentials
import Gateway
package import JSON

/// The building's limits as JSON: `{"default":{"kw","amp","volt_min","volt_max","dkwh",…},"per_floor":{"1":{…}}}`.
///
/// It is stored in that form too. Up to 0.8.0 the stored form had everything but those five limits under `added`, which is still read.
package struct ThresholdsDocument: Equatable, Sendable {
    /// The version of a stored document that has `added`. One without a version is of version 1.
    static let version = 2

    package var thresholds: Thresholds

    package init(_ thresholds: Thresholds) { self.thresholds = thresholds }

    /// The numbers of limits that passed validation are finite, so this does not throw for them.
    package func encoded() throws -> [UInt8] {
        try JSONDocument.encode(BuildingJSON(thresholds.standard, thresholds.perFloor))
    }

    /// Reads and validates limits in either form. The default must have the required ones. An unknown name is refused, because a
    /// misspelt limit would silently not be in force.
    package static func parse(_ json: JSONValue, limits: ReadingLimits = ReadingLimits()) throws(EnergyInputError)
        -> Thresholds
    {
        guard OriginalEnergy.hasLimitNames(json) else { return Thresholds(try schema(limits).read(json)) }
        let translated = try OriginalEnergy.translated(limits: json, current: Thresholds())
        return Thresholds(try schema(limits, adding: OriginalEnergy.limitMembers).read(translated))
    }

    /// Reads and validates limits in a file, in the form of `GET /admin/thresholds`.
    /// - Throws: `ReadFailure` for a file that cannot be read, or ``EnergyInputError``.
    package static func read(path: String) throws -> Thresholds {
        let data: Data
        do { data = try Data(contentsOf: URL(fileURLWithPath: path)) } catch {
            throw ReadFailure(error)
        }
        // Windows editors begin a file with a byte order mark.
        return try parse(JSONValue(input: Array(data.trimmingPrefix([0xEF, 0xBB, 0xBF]))))
    }
}

private struct BuildingJSON: Encodable {
    let standard: FloorJSON
    let perFloor: [String: FloorJSON]

    enum CodingKeys: String, CodingKey {
        case standard = "default"
        case perFloor = "per_floor"
    }

    init(_ standard: FloorThresholds, _ floors: [Int: FloorThresholds]) {
        self.standard = FloorJSON(limits: standard)
        perFloor = Dictionary(uniqueKeysWithValues: floors.map { (String($0.key), FloorJSON(limits: $0.value)) })
    }
}

private struct FloorJSON: Encodable {
    let limits: FloorThresholds

    private struct Name: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(_ name: String) { stringValue = name }

        init?(stringValue: String) { self.init(stringValue) }

        init?(intValue: Int) { nil }
    }

    func encode(to encoder: any Encoder) throws {
        func named<Key: RawRepresentable<String>, Value>(_ values: [Key: Value]) -> [String: Value]? {
            values.isEmpty ? nil : Dictionary(uniqueKeysWithValues: values.map { ($0.key.rawValue, $0.value) })
        }
        var container = encoder.container(keyedBy: Name.self)
        for limit in Limit.allCases { try container.encodeIfPresent(limits[limit], forKey: Name(limit.rawValue)) }
        try container.encodeIfPresent(named(limits.minutes), forKey: Name("for_minutes"))
        try container.encodeIfPresent(named(limits.phases.compactMapValues { named($0) }), forKey: Name("phases"))
    }
}

extension ThresholdsDocument {
    /// The form of the HTTP API, which also accepts `added`.
    static func schema(_ limits: ReadingLimits, adding otherNames: [Schema.Member] = []) -> Schema {
        func value(_ limit: Limit) -> Schema {
            let range = limit.range(within: limits)
            return limit.isUpper ? .number(above: 0, upTo: range.upperBound) : .number(range)
        }
        let minutes = Schema.closed(
            Limit.allCases.map { .optional($0.rawValue, .number(0...FloorThresholds.minutesMax)) }
        ).named("LimitDurations")
        let phase = Schema.closed(Limit.ofPhases.map { .optional($0.rawValue, value($0)) }).named("PhaseLimits")
        func floor(requiring required: [Limit]) -> Schema {
            let limits: [Schema.Member] = Limit.allCases.map { limit in
                let bound = limit.isUpper ? "Maximum" : "Minimum"
                let note = "\(bound), in \(limit.metric.unit)\(limit == .dkwh ? " between two readings" : "")."
                return (required.contains(limit) ? Schema.Member.required : Schema.Member.optional)(
                    limit.rawValue, value(limit), note)
            }
            return .closed(
                limits + otherNames + [
                    .optional(
                        "for_minutes", minutes,
                        "How long a value must stay beyond a limit to raise an alert. Default: 0."),
                    .optional(
                        "phases", .closed(PhaseName.allCases.map { .optional($0.rawValue, phase) }),
                        "Limits of single phases. Without one, the floor's current and voltage limits apply to the phase."
                    ),
                ])
        }
        let floors = Schema.map(floor(requiring: [])).relating {
            // "01" would be a second name for floor 1.
            $0.members.filter { Int($0.name).map(String.init) != $0.name }
                .map { FieldError(field: $0.name, detail: "expected a floor number") }
        }
        func building(requiring required: [Limit]) -> Schema {
            .object([
                .required("default", floor(requiring: required), "The thresholds of every floor."),
                .optional("per_floor", floors.orNull, "Overrides, by floor number."),
            ])
        }
        return building(requiring: Limit.required).named("Thresholds")
            .alsoAccepting([.optional("version", .whole(1...version)), .optional("added", building(requiring: []))])
            .relating { $0.given("default") == nil ? [] : Thresholds($0).problems(limits: limits) }
    }
}

extension Thresholds {
    /// Reads a value of ``ThresholdsDocument/schema(_:adding:)``.
    init(_ body: BodyValue) {
        self.init(standard: FloorThresholds(body["default"]))
        for (name, limits) in body.given("per_floor")?.members ?? [] {
            if let floor = Int(name) { perFloor[floor] = FloorThresholds(limits) }
        }
        guard let added = body.given("added").map(Thresholds.init) else { return }
        standard = added.standard.applied(to: standard)
        perFloor.merge(added.perFloor) { $1.applied(to: $0) }
    }
}

extension FloorThresholds {
    fileprivate init(_ body: BodyValue) {
        func numbers(_ object: BodyValue?) -> [Limit: Double] {
            Limit.allCases.reduce(into: [:]) { $0[$1] = object?.given($1.rawValue)?.number }
        }
        self.init()
        for (limit, value) in numbers(body) { self[limit] = value }
        minutes = numbers(body.given("for_minutes"))
        for phase in PhaseName.allCases {
            let limits = numbers(body.given("phases")?.given(phase.rawValue))
            if !limits.isEmpty { phases[phase] = limits }
        }
    }
}
