import EnergyGuardRules
import JSON

/// A reading as a client sent it, with Italian or English names, and everything that is wrong with its members.
struct ReadingInput {
    /// The members that have two names.
    private enum Field: String, CaseIterable {
        case floor, kwh, kw, amps, volts

        var italian: String {
            switch self {
            case .floor: "piano"
            case .kwh: "sensore1_kwh"
            case .kw: "sensore2_kw"
            case .amps: "sensore3_corrente"
            case .volts: "sensore3_tensione"
            }
        }

        /// The name that an object uses; the Italian one if it has both or neither.
        func name(in fields: FieldReader) -> String {
            !fields.has(italian) && fields.has(rawValue) ? rawValue : italian
        }
    }

    private static let knownNames =
        Field.allCases.map(\.rawValue) + ["exported_kwh", "phases", "timestamp"] + Field.allCases.map(\.italian)

    /// Nil when a member is missing or of the wrong type.
    private(set) var reading: Reading?
    /// The members that are missing or of the wrong type.
    private(set) var problems = [FieldError(field: "reading", detail: "expected an object")]
    private var fields: FieldReader?

    /// Reads an object. With `refusesUnknown` a misspelled name is an error, where it would otherwise be a missing value.
    ///
    /// An object with all Italian members may have any others, as it could in release 0.1.0.
    init(_ json: JSONValue, refusesUnknown: Bool = false) {
        guard var fields = FieldReader(json) else { return }
        let hasReleasedForm = Field.allCases.allSatisfy { fields.has($0.italian) }
        if !hasReleasedForm {
            if refusesUnknown { fields.refuseOthers(than: Self.knownNames) }
            for field in Field.allCases where fields.has(field.italian) && fields.has(field.rawValue) {
                fields.add(field.rawValue, "is another name of \(field.italian); expected only one of them")
            }
        }
        var phases: [Reading.Phase] = []
        if case .array? = fields.object["phases"] {
            phases = fields.phases(refusesUnknown: refusesUnknown)
        } else if !hasReleasedForm, fields.has("phases") {
            _ = fields.elements("phases")
        }
        let piano = fields.integer(Field.floor.name(in: fields))
        let kwh = fields.optionalNumber(Field.kwh.name(in: fields))
        let kw = fields.total(Field.kw.name(in: fields), orEach: \.kw, of: &phases)
        let amp = fields.total(Field.amps.name(in: fields), orEach: \.amp, of: &phases)
        let volt = fields.total(Field.volts.name(in: fields), orEach: \.volt, of: &phases)
        let exportedKwh = fields.optionalNumber("exported_kwh")
        let timestampMs = fields.timestamp("timestamp")
        (self.fields, problems) = (fields, fields.errors)
        guard problems.isEmpty, let piano, let timestampMs else { return }
        reading = Reading(
            piano: piano, kwh: kwh, exportedKwh: exportedKwh, kw: kw, amp: amp, volt: volt, phases: phases,
            timestampMs: timestampMs)
    }

    /// The floor that an object reports for, which is the one that ``reading`` would have.
    static func floor(of json: JSONValue) -> Int? {
        guard var fields = FieldReader(json) else { return nil }
        return fields.integer(Field.floor.name(in: fields))
    }

    /// All problems, including values outside the limits, under the names that the client used.
    func problems(nowMs: Int64, limits: ReadingLimits) -> [FieldError] {
        guard let reading, let fields else { return problems }
        return reading.problems(nowMs: nowMs, limits: limits).map { problem in
            guard let field = Field.allCases.first(where: { $0.italian == problem.field }), !fields.has(field.italian)
            else { return problem }
            return FieldError(field: field.rawValue, detail: problem.detail)
        }
    }
}

extension FieldReader {
    fileprivate mutating func optionalNumber(_ name: String) -> Double? { has(name) ? number(name) : nil }

    /// Reads the member `phases`, an array of objects.
    fileprivate mutating func phases(refusesUnknown: Bool) -> [Reading.Phase] {
        perPhase("phases").enumerated().map { index, element in
            guard case .object(let object) = element else {
                add("phases[\(index)]", "expected an object, found \(element.kind)")
                return Reading.Phase()
            }
            var phase = FieldReader(object, path: "phases[\(index)].")
            defer { addErrors(of: phase) }
            if refusesUnknown { phase.refuseOthers(than: ["kw", "amps", "volts"]) }
            return Reading.Phase(
                kw: phase.optionalNumber("kw"), amp: phase.optionalNumber("amps"), volt: phase.optionalNumber("volts"))
        }
    }

    /// Returns a member that is a number. A member that is an array has one number or null per phase, and goes into `phases`.
    fileprivate mutating func total(
        _ name: String, orEach value: WritableKeyPath<Reading.Phase, Double?>, of phases: inout [Reading.Phase]
    ) -> Double? {
        guard case .array? = object[name] else { return optionalNumber(name) }
        let elements = perPhase(name)
        if object[name] == .array([]) || has("phases") {
            add(name, "expected a number, or one number per phase in a reading without the member phases")
        }
        for (index, element) in elements.enumerated() {
            if index == phases.count { phases.append(Reading.Phase()) }
            switch element {
            case .null: break
            case .number(let number): phases[index][keyPath: value] = number.double
            default: add("\(name)[\(index)]", "expected a number, found \(element.kind)")
            }
        }
        return nil
    }

    private mutating func perPhase(_ name: String) -> [JSONValue] {
        let elements = elements(name) ?? []
        guard elements.count > Reading.phasesMax else { return elements }
        add(name, "expected at most \(Reading.phasesMax) phases, found \(elements.count)")
        return []
    }
}
