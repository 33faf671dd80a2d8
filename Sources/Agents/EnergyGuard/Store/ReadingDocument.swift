package import EnergyGuardRules
package import JSON

/// A reading as it is stored and served. A value that is unknown has no member.
///
/// A reading that release 0.1.0 could hold has the same bytes as it had there, and that release ignores the added members.
package struct ReadingDocument: Equatable, Sendable, Decodable {
    /// The reading.
    package var reading: Reading

    package init(_ reading: Reading) { self.reading = reading }

    /// Reads the members; what is missing or of the wrong type is thrown as ``EnergyInputError/invalid(_:)``.
    package init(from decoder: any Decoder) throws {
        let input = ReadingInput(try JSONValue(from: decoder))
        guard let reading = input.reading else { throw EnergyInputError.invalid(input.problems) }
        self.reading = reading
    }

    /// The document's bytes. They are written without `Encodable` because every reading is encoded several times.
    package func encoded() -> [UInt8] {
        var writer = JSONWriter(capacity: 192)
        writer.object {
            $0.member("piano", reading.piano)
            if let kwh = reading.kwh { $0.member("sensore1_kwh", kwh) }
            if let kw = reading.kw { $0.member("sensore2_kw", kw) }
            if let amp = reading.amp { $0.member("sensore3_corrente", amp) }
            if let volt = reading.volt { $0.member("sensore3_tensione", volt) }
            $0.member("timestamp", EnergyTime.text(reading.timestampMs))
            if let exportedKwh = reading.exportedKwh { $0.member("exported_kwh", exportedKwh) }
            guard !reading.phases.isEmpty else { return }
            $0.name("phases")
            $0.array {
                for phase in reading.phases {
                    $0.object {
                        if let kw = phase.kw { $0.member("kw", kw) }
                        if let amp = phase.amp { $0.member("amps", amp) }
                        if let volt = phase.volt { $0.member("volts", volt) }
                    }
                }
            }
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
        package var problems: [FieldError] = []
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
            throw .invalid([FieldError(field: "body", detail: "at most \(most) readings, found \(values.count)")])
        }
        var batch = Batch()
        batch.readings.reserveCapacity(values.count)
        for (index, value) in values.enumerated() {
            let input = ReadingInput(value, refusesUnknown: true)
            let problems = input.problems(nowMs: nowMs, limits: limits)
            if let reading = input.reading, problems.isEmpty {
                batch.readings.append(reading)
                continue
            }
            let prefix = isArray ? "[\(index)]." : ""
            batch.skipped += 1
            batch.problems += problems.map { FieldError(field: prefix + $0.field, detail: $0.detail) }
        }
        guard batch.problems.isEmpty || invalid == .skip else { throw .invalid(batch.problems) }
        return batch
    }
}
