package import EnergyGuardRules
package import JSON

/// A reading as JSON, with the field names of the source system.
package struct ReadingDocument: Equatable, Sendable, Codable {
    /// The reading.
    package var reading: Reading

    package init(_ reading: Reading) { self.reading = reading }

    enum CodingKeys: String, CodingKey {
        case piano
        case kwh = "sensore1_kwh"
        case kw = "sensore2_kw"
        case amp = "sensore3_corrente"
        case volt = "sensore3_tensione"
        case timestamp
    }

    /// Writes the members of the contract.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(reading.piano, forKey: .piano)
        try container.encode(reading.kwh, forKey: .kwh)
        try container.encode(reading.kw, forKey: .kw)
        try container.encode(reading.amp, forKey: .amp)
        try container.encode(reading.volt, forKey: .volt)
        try container.encode(EnergyTime.text(reading.timestampMs), forKey: .timestamp)
    }

    /// Reads the members; what is missing or of the wrong type is thrown as ``EnergyInputError/invalid(_:)``.
    package init(from decoder: any Decoder) throws {
        let input = ReadingInput(try JSONValue(from: decoder))
        guard let reading = input.reading else { throw EnergyInputError.invalid(input.problems) }
        self.reading = reading
    }

    /// The document's bytes, members in the order of their names. By hand: it is done for every reading, several times.
    package func encoded() -> [UInt8] {
        var writer = JSONWriter(capacity: 192)
        writer.object {
            $0.member(CodingKeys.piano.rawValue, reading.piano)
            $0.member(CodingKeys.kwh.rawValue, reading.kwh)
            $0.member(CodingKeys.kw.rawValue, reading.kw)
            $0.member(CodingKeys.amp.rawValue, reading.amp)
            $0.member(CodingKeys.volt.rawValue, reading.volt)
            $0.member(CodingKeys.timestamp.rawValue, EnergyTime.text(reading.timestampMs))
        }
        return writer.bytes
    }

    /// What is done with an array in which some readings are not valid.
    package enum Invalid: String, CaseIterable, Sendable {
        /// None is taken in.
        case refuse
        /// The others are.
        case skip
    }

    /// Readings that came together.
    package struct Batch: Equatable, Sendable {
        /// The valid ones.
        package var readings: [Reading] = []
        /// How many are not valid.
        package var skipped = 0
        /// What is wrong with those. Fields are named with their place in the array: `[3].sensore2_kw`.
        package var problems: [FieldProblem] = []
    }

    /// Reads one reading or an array of them and validates each.
    /// - Throws: what is wrong with every one that is not valid, unless those are skipped.
    package static func parse(
        _ json: JSONValue, nowMs: Int64, limits: ReadingLimits = ReadingLimits(), most: Int = 10_000,
        invalid: Invalid = .refuse
    ) throws(EnergyInputError) -> Batch {
        let elements: [JSONValue]? = if case .array(let elements) = json { elements } else { nil }
        let isArray = elements != nil
        let values = elements ?? [json]
        guard values.count <= most else {
            throw .invalid([FieldProblem(field: "body", reason: "at most \(most) readings, found \(values.count)")])
        }
        var batch = Batch()
        batch.readings.reserveCapacity(values.count)
        for (index, value) in values.enumerated() {
            let input = ReadingInput(value)
            let problems = input.problems + (input.reading?.problems(nowMs: nowMs, limits: limits) ?? [])
            if let reading = input.reading, problems.isEmpty {
                batch.readings.append(reading)
                continue
            }
            let prefix = isArray ? "[\(index)]." : ""
            batch.skipped += 1
            batch.problems += problems.map { FieldProblem(field: prefix + $0.field, reason: $0.reason) }
        }
        guard batch.problems.isEmpty || invalid == .skip else { throw .invalid(batch.problems) }
        return batch
    }
}

/// A reading as it came, with all that is wrong about its members.
struct ReadingInput {
    /// Nil when a member is missing or of the wrong type.
    let reading: Reading?
    let problems: [FieldProblem]

    init(_ json: JSONValue) {
        guard var fields = FieldReader(json) else {
            reading = nil
            problems = [FieldProblem(field: "reading", reason: "expected an object")]
            return
        }
        let piano = fields.integer("piano")
        let kwh = fields.number("sensore1_kwh")
        let kw = fields.number("sensore2_kw")
        let amp = fields.number("sensore3_corrente")
        let volt = fields.number("sensore3_tensione")
        let timestampMs = fields.timestamp("timestamp")
        problems = fields.problems
        if let piano, let kwh, let kw, let amp, let volt, let timestampMs {
            reading = Reading(piano: piano, kwh: kwh, kw: kw, amp: amp, volt: volt, timestampMs: timestampMs)
        } else {
            reading = nil
        }
    }
}
