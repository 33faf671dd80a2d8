import ApplicationKit
import EnergyGuardRules
import Gateway
import JSON
import Settings
import Wire

/// The fields and spellings that clients of the original EnergyGuard use. `docs/migration.md` lists them.
enum OriginalEnergy {
    static let intervalSeconds = Setting.number(
        .energy, "interval-seconds", default: nil, in: 0.01...86_400, unit: "s",
        "Another name of energy.interval, which takes precedence.")
    static let indexSize = Setting.integer(
        .energy, "index-size", default: EnergyAgentSettings().indexMax, in: IndexSize.range, unit: "timestamps",
        "Length of each floor's key energy:pN:index. The ingestor that started last decides.")
    static let pollSeconds = Setting.number(
        .energy, "poll-secs", default: nil, in: 0...86_400, unit: "s",
        "Has no effect, because the detector evaluates each reading when it arrives.")

    /// The settings of synthetic history, with `HIST_BASE_KW_FLOORn` and `HIST_KW_NOISE_STD` applied.
    static func history(of floors: [Int], environment: [String: String]) throws(ConfigurationError) -> SimulatorSettings
    {
        func kilowatts(_ name: String) throws(ConfigurationError) -> Double? {
            guard let text = environment[name] else { return nil }
            guard let kw = Double(text), (0...1_000).contains(kw) else {
                throw .invalid(
                    setting: name, value: text, expected: "a number from 0 to 1000 kW", origin: "environment")
            }
            return kw
        }
        var settings = SimulatorSettings()
        settings.powerNoiseKw = try kilowatts("HIST_KW_NOISE_STD")
        for floor in floors { settings.meanKwByFloor[floor] = try kilowatts("HIST_BASE_KW_FLOOR\(floor)") }
        return settings
    }

    /// The prefix of the stored key that `alerts:{piano}:{epoch}` means, or a reading's key with its timestamp as it was sent.
    static func storedPrefix(of key: Key) -> String? {
        guard key.bytes.starts(with: "energy:p".utf8) || key.bytes.starts(with: EnergyKeys.alertsPrefix.utf8) else {
            return nil
        }
        let parts = key.description.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3 else { return nil }
        if parts[0] != "energy" { return Int(parts[1]) != nil && Int(parts[2]) != nil ? "\(key):" : nil }
        guard let time = EnergyTime.milliseconds(parts[2]).map({ EnergyTime.text($0) }), time != parts[2] else {
            return nil
        }
        return "energy:\(parts[1]):\(time)"
    }
}

// MARK: Limits

extension OriginalEnergy {
    private static let limitNames = [
        (original: "kw_max", own: "kw"), (original: "corrente_max", own: "amp"),
        (original: "tensione_max", own: "volt_max"), (original: "delta_kwh_max", own: "dkwh"),
    ]
    /// A response has each limit under two names. This member shows which of them a client has changed before sending it back.
    private static let asRead = "as_read"

    static let limitMembers: [Schema.Member] =
        limitNames.map { .optional($0.original, .number, "Another name of `\($0.own)`.") }
        + [.optional(asRead, .list(.number), "These four as they were read. Leave it unchanged.")]

    /// The limits under both names. Each floor gets all four, because the original's clients do not fall back to `default`.
    static func shown(_ thresholds: Thresholds) throws -> [UInt8] {
        let json = try JSONValue(input: ThresholdsDocument(thresholds).encoded())
        let document = try mapSets(of: json) { set in
            let values = limitNames.map { set[$0.own] ?? json["default"]?[$0.own] ?? .null }
            for (name, value) in zip(limitNames, values) { set[name.original] = value }
            set[asRead] = .array(values)
        }
        return JSONWriter.bytes(of: document)
    }

    static func hasLimitNames(_ json: JSONValue) -> Bool {
        let floors = Array((json["per_floor"]?.members ?? [:]).values)
        return (floors + [json["default"] ?? .null]).contains { set in
            set[asRead] != nil || limitNames.contains { set[$0.original] != nil }
        }
    }

    /// Copies limits from the original's names to Stormo's. A document in the original's form keeps the other limits of `current`.
    static func translated(limits json: JSONValue, current: Thresholds) throws(EnergyInputError) -> JSONValue {
        var conflicts: [FieldError] = []
        var document = try mapSets(of: json) { set in
            for (index, name) in limitNames.enumerated() {
                var read: JSONValue?
                if case .array(let values)? = set[asRead] { read = values.dropFirst(index).first }
                guard let value = set[name.original], value != read, value != .null || read != nil else { continue }
                if set[name.own] == nil || set[name.own] == read {
                    set[name.own] = value == .null ? nil : value
                } else if set[name.own] != value {
                    conflicts.append(
                        FieldError(
                            field: name.original, detail: "is another name of \(name.own), which has another value"))
                }
            }
        }
        guard conflicts.isEmpty else { throw .invalid(conflicts) }
        let names = Set((json["default"]?.members ?? [:]).keys)
        if !names.isEmpty, names.isSubset(of: limitNames.map(\.original)),
            let kept = try? JSONValue(input: ThresholdsDocument(current).encoded())
        {
            try keep(kept, in: &document)
        }
        return try JSONValue(members: document)
    }

    private static func keep(_ kept: JSONValue, in document: inout JSONMembers) throws(EnergyInputError) {
        func completed(_ set: JSONValue?, by others: JSONMembers) throws(EnergyInputError) -> JSONValue? {
            guard !others.isEmpty, let given = set == nil ? [:] : set?.members else { return set }
            return try JSONValue(members: others.merging(given) { $1 })
        }
        document["default"] = try completed(document["default"], by: kept["default"]?.members ?? [:])
        guard let given = document["per_floor"] else {
            document["per_floor"] = kept["per_floor"]
            return
        }
        guard var floors = given == .null ? [:] : given.members else { return }
        for (floor, set) in kept["per_floor"]?.members ?? [:] {
            let others = (set.members ?? [:]).filter { !limitNames.map(\.own).contains($0.key) }
            floors[floor] = try completed(floors[floor], by: others)
        }
        document["per_floor"] = try JSONValue(members: floors)
    }

    /// Changes the default and each floor's limits. Anything but an object is left for the schema to refuse.
    private static func mapSets(of json: JSONValue, _ change: (inout JSONMembers) -> Void) throws(EnergyInputError)
        -> JSONMembers
    {
        func changed(_ set: JSONValue?) throws(EnergyInputError) -> JSONValue? {
            guard var members = set?.members else { return set }
            change(&members)
            return try JSONValue(members: members)
        }
        var document = json.members ?? [:]
        document["default"] = try changed(json["default"])
        guard var floors = json["per_floor"]?.members else { return document }
        for (floor, set) in floors { floors[floor] = try changed(set) }
        document["per_floor"] = try JSONValue(members: floors)
        return document
    }
}

// MARK: Alerts

extension OriginalEnergy {
    static let alertMembers: [Schema.Member] = [
        .optional("floor", .count, "Another name of `piano`."), .optional("timestamp_ms", .count),
        .optional("message", .text, "A summary for people."),
    ]

    private static let event = Schema.object([
        .required("tipo", .words(AlertType.self)), .required("valore", .number), .optional("threshold", .number),
        .optional("zscore", .number),
    ])
    private static let broadcast = Schema.object([
        .required("piano", .count), .required("eventi", .list(event, 1...AlertType.allCases.count)),
        .optional("timestamp", .time), .optional("raw", .object([.optional("timestamp", .time)])),
    ])

    static func shown(_ alert: AlertDocument) throws -> [UInt8] { shown(alert: try alert.encoded()) }

    /// Adds ``alertMembers`` to an alert's JSON. Any other JSON is returned as it is.
    @Sendable static func shown(alert bytes: [UInt8]) -> [UInt8] {
        guard var alert = (try? JSONValue(parsing: bytes))?.members, case .string(let type)? = alert["type"],
            case .number(let value)? = alert["value"], case .string(let time)? = alert["timestamp"],
            let ms = EnergyTime.milliseconds(time), let floor = alert["piano"]
        else { return bytes }
        var message = "\(type): \(value.text)"
        if case .number(let limit)? = alert["threshold"] { message += ", limit \(limit.text)" }
        let added: JSONMembers = [
            "floor": floor, "timestamp_ms": .number(JSONNumber(checked: "\(ms)")), "message": .string(message),
        ]
        alert.merge(added) { own, _ in own }
        return JSONWriter.bytes(of: alert)
    }

    /// The alerts of a broadcast, at least one: each of the original's `eventi`, or else the body itself.
    static func reports(in json: JSONValue, nowMs: Int64) throws(EnergyInputError) -> [JSONValue] {
        guard json["eventi"] != nil, json["type"] == nil else { return [json] }
        let body = try broadcast.read(json)
        let ms = (body.given("raw")?.given("timestamp") ?? body.given("timestamp"))?.timeMs ?? nowMs
        return try body["eventi"].elements.map { event throws(EnergyInputError) in
            var report: JSONMembers = ["piano": body["piano"].json, "timestamp": .string(EnergyTime.text(ms))]
            for (own, original) in ["type": "tipo", "value": "valore", "threshold": "threshold", "score": "zscore"] {
                report[own] = event.given(original)?.json
            }
            return try JSONValue(members: report)
        }
    }
}
