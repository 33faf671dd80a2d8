package import EnergyGuardRules
import FoundationEssentials
package import JSON

/// The building's limits as JSON: `{"default":{"kw","amp","volt_min","volt_max","dkwh",…},"per_floor":{"1":{…}}}`.
///
/// Release 0.1.0 rejects a document in which a floor has more than those five limits, but ignores unknown members at the top. The
/// stored form therefore keeps everything else under `added`, so that an older detector still applies the five.
package struct ThresholdsDocument: Equatable, Sendable, Encodable {
    /// The version of a stored document that has `added`. One without a version is of version 1.
    static let version = 2

    package var thresholds: Thresholds

    package init(_ thresholds: Thresholds) { self.thresholds = thresholds }

    private enum CodingKeys: String, CodingKey {
        case standard = "default"
        case perFloor = "per_floor"
        case version, added
    }

    /// Whether a limit is set that release 0.1.0 does not know.
    var hasAddedLimits: Bool {
        ([thresholds.standard] + thresholds.perFloor.values).contains { $0.added != FloorThresholds() }
    }

    /// Writes the stored form.
    package func encode(to encoder: any Encoder) throws {
        let floors = thresholds.perFloor
        let released = BuildingJSON(thresholds.standard.released, floors.mapValues(\.released))
        try released.encode(to: encoder)
        let added = floors.mapValues(\.added).filter { $0.value != FloorThresholds() }
        guard hasAddedLimits else { return }
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(Self.version, forKey: .version)
        try container.encode(BuildingJSON(thresholds.standard.added, added), forKey: .added)
    }

    /// The form of the HTTP API. The numbers of limits that passed validation are finite, so this does not throw for them.
    package func encoded() throws -> [UInt8] {
        try JSONDocument.encode(BuildingJSON(thresholds.standard, thresholds.perFloor))
    }

    /// Reads and validates limits in either form. The default must have the required ones. An unknown name is refused, because a
    /// misspelt limit would silently not be in force.
    package static func parse(_ json: JSONValue, limits: ReadingLimits = ReadingLimits()) throws(EnergyInputError)
        -> Thresholds
    {
        guard var fields = FieldReader(json) else {
            throw .invalid([FieldError(field: "body", detail: "expected an object with default and per_floor")])
        }
        if fields.has("version") { _ = fields.whole("version", 1...version) }
        var found = fields.building(requiring: Limit.required)
        if fields.has("added"), var members = fields.fields("added") {
            if let added = members.building(requiring: []), let released = found {
                found = Thresholds(
                    standard: added.standard.applied(to: released.standard),
                    perFloor: released.perFloor.merging(added.perFloor) { $1.applied(to: $0) })
            }
            fields.addErrors(of: members)
        }
        let problems = fields.errors + (found?.problems(limits: limits) ?? [])
        guard let found, problems.isEmpty else { throw .invalid(problems) }
        return found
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

extension FloorThresholds {
    /// The limits that release 0.1.0 knows.
    fileprivate var released: FloorThresholds {
        FloorThresholds(kw: kw, amp: amp, voltMin: voltMin, voltMax: voltMax, dkwh: dkwh)
    }

    /// Everything else.
    fileprivate var added: FloorThresholds {
        var added = self
        for limit in Limit.required { added[limit] = nil }
        return added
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

// A member that is null counts as absent.
extension FieldReader {
    /// Reads `default` and `per_floor`; nil if the default lacks a required limit.
    fileprivate mutating func building(requiring required: [Limit]) -> Thresholds? {
        let standard = nested("default") { $0.floor(requiring: required) }
        var perFloor: [Int: FloorThresholds] = [:]
        if has("per_floor") {
            nested("per_floor") { floors in
                for name in floors.names {
                    // "01" would be a second name for floor 1.
                    guard let floor = Int(name), String(floor) == name else {
                        floors.add(name, "expected a floor number")
                        continue
                    }
                    perFloor[floor] = floors.nested(name) { $0.floor(requiring: []) }
                }
            }
        }
        guard let standard, required.allSatisfy({ standard[$0] != nil }) else { return nil }
        return Thresholds(standard: standard, perFloor: perFloor)
    }

    private mutating func floor(requiring required: [Limit]) -> FloorThresholds {
        var floor = FloorThresholds()
        for (limit, value) in numbers(Limit.allCases, requiring: required, beside: ["for_minutes", "phases"]) {
            floor[limit] = value
        }
        if has("for_minutes") { floor.minutes = nested("for_minutes") { $0.numbers(Limit.allCases) } ?? [:] }
        guard has("phases") else { return floor }
        nested("phases") { phases in
            phases.refuseOthers(than: PhaseName.allCases.map(\.rawValue))
            for phase in PhaseName.allCases where phases.has(phase.rawValue) {
                let limits = phases.nested(phase.rawValue) { $0.numbers(Limit.ofPhases) }
                if limits?.isEmpty == false { floor.phases[phase] = limits }
            }
        }
        return floor
    }

    private mutating func numbers(_ limits: [Limit], requiring required: [Limit] = [], beside others: [String] = [])
        -> [Limit: Double]
    {
        refuseOthers(than: limits.map(\.rawValue) + others)
        var values: [Limit: Double] = [:]
        for limit in limits where has(limit.rawValue) || required.contains(limit) {
            values[limit] = number(limit.rawValue)
        }
        return values
    }

    /// Reads the object of this name, and keeps its errors.
    @discardableResult
    private mutating func nested<Value>(_ name: String, _ read: (inout FieldReader) -> Value) -> Value? {
        guard var members = fields(name) else { return nil }
        defer { addErrors(of: members) }
        return read(&members)
    }
}
