import EnergyGuardRules
import Gateway
import HTTPTypes

extension Operation.Group {
    private static let naming = "Some field names are Italian: `piano` is the floor."

    static let meters = Operation.Group(
        name: "Meters",
        note: "The readings, baselines and consumption of a building, with one meter per floor. \(naming)")
    static let alerts = Operation.Group(
        name: "Alerts", note: "Alerts about exceeded thresholds and unusual patterns, and their silences. \(naming)")
}

extension Schema {
    static func floor(_ rules: EnergySettings) -> Schema { whole(rules.reading.floors) }

    /// A reading as it is served.
    static func reading(_ rules: EnergySettings) -> Schema {
        let values = readingValues(rules.reading)
        let place: [Member] = [
            .required("piano", floor(rules), "The floor."),
            .required("timestamp", moment, "Not before 2000, and not in the future."),
        ]
        let details = readingDetails(rules.reading)
        return either([
            object(place + values.map { .required($0.name, $0.schema) } + details).named("Reading"),
            object(place + values.map { .optional($0.name, $0.schema) } + details).named("PartialReading")
                .described("The reading of a meter that does not report every value."),
        ])
    }

    /// A reading as it may be sent.
    static func sentReading(_ rules: EnergySettings) -> Schema {
        let limits = rules.reading
        func totalOrPhases(_ range: ClosedRange<Double>) -> Schema {
            either([number(range), list(number(range).orNull, 1...Reading.phasesMax)]).orNull
        }
        let fields: [(name: String, italian: String, schema: Schema, note: String)] = [
            ("floor", "piano", floor(rules).orNull, "The floor; required under one of its names."),
            ("kwh", "sensore1_kwh", number(limits.register).orNull, "The register of imported energy, kilowatt-hours."),
            ("kw", "sensore2_kw", totalOrPhases(limits.kw), "Power, kilowatts: the total, or one value per phase."),
            ("amps", "sensore3_corrente", totalOrPhases(limits.amp), "Current, amperes: one value, or one per phase."),
            ("volts", "sensore3_tensione", totalOrPhases(limits.volt), "Voltage, volts: one value, or one per phase."),
        ]
        let phase = closed([
            .optional("kw", number(limits.kw)), .optional("amps", number(limits.amp)),
            .optional("volts", number(limits.volt)),
        ])
        let time = Member.required("timestamp", moment, "Not before 2000, and not in the future.")
        let english: [Member] = fields.map { .optional($0.name, $0.schema, $0.note) }
        let aliases: [Member] = fields.map { .optional($0.italian, $0.schema, "Another name of `\($0.name)`.") }
        let details: [Member] = [
            .optional("exported_kwh", number(limits.kwh), "The register of exported energy, kilowatt-hours."),
            .optional("phases", list(phase, 0...Reading.phasesMax), "The values of each phase, from L1 on."),
        ]
        return either([
            closed(english + details + [time] + aliases).named("NewReading").described(
                "A reading with at least one value."),
            object(fields.map { .required($0.italian, $0.schema) } + [time])
                .described("A reading with all Italian fields, which may have unknown fields too."),
        ])
    }

    private static func readingValues(_ limits: ReadingLimits) -> [(name: String, schema: Schema)] {
        [
            (
                "sensore1_kwh",
                number(limits.register).described(
                    "The meter's register, kilowatt-hours. A negative value is an error code.")
            ),
            (
                "sensore2_kw",
                number(limits.kw).described("Power, kilowatts; negative when the floor feeds into the grid.")
            ),
            ("sensore3_corrente", number(limits.amp).described("Current, amperes.")),
            ("sensore3_tensione", number(limits.volt).described("Voltage, volts.")),
        ]
    }

    private static func readingDetails(_ limits: ReadingLimits) -> [Member] {
        let phase = object([
            .optional("kw", number(limits.kw)), .optional("amps", number(limits.amp)),
            .optional("volts", number(limits.volt)),
        ])
        return [
            .optional("exported_kwh", number(limits.kwh), "The register of exported energy, kilowatt-hours."),
            .optional("phases", list(phase, 0...Reading.phasesMax), "The values of each phase, from L1 on."),
        ]
    }
}

extension Operation.Parameter {
    static func floor(_ rules: EnergySettings) -> Self {
        .path("n", .floor(rules), "The floor.").checked { try $0.floor(rules) }
    }

    static let span: [Self] = [
        .query("from", .time, "The start of the time range."), .query("to", .time, "The end of the time range."),
        .query("since", .time, "An alias of `from`."), .query("until", .time, "An alias of `to`."),
    ]
}

extension Operation.Answer {
    static let noFloor = Self.problem(.notFound, "floor_not_found", "the floor does not exist")
}

extension Call {
    /// The floor that the path parameter `n` names.
    func floor(_ rules: EnergySettings) throws -> Int {
        let text = parameter("n")
        guard let floor = Int(text), String(floor) == text, rules.reading.floors.contains(floor) else {
            throw Problem.notFound("floor", "there is no floor \(text)")
        }
        return floor
    }
}
