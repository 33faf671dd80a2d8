import EnergyGuardRules
import JSON

/// The values of a smart meter's P1 port: as JSON, one per topic, or as the telegram itself.
enum DSMRPayload {
    private typealias Field = (quantity: MeterMessage.Quantity, part: Int)

    /// Each field under the name of DSMR-reader, the name of the loggers built on the Arduino library, and its OBIS code.
    private static let fields: [String: Field] = {
        var rows: [(field: Field, names: [String])] = [
            ((.imported, 0), ["energy_delivered_lux", "energy_delivered_total", "1-0:1.8.0"]),
            ((.exported, 0), ["energy_returned_lux", "energy_returned_total", "1-0:2.8.0"]),
            ((.power, 0), ["electricity_currently_delivered", "power_delivered", "1-0:1.7.0"]),
            ((.returnedPower, 0), ["electricity_currently_returned", "power_returned", "1-0:2.7.0"]),
        ]
        for n in 1...2 {
            rows.append(
                ((.imported, n), ["electricity_delivered_\(n)", "energy_delivered_tariff\(n)", "1-0:1.8.\(n)"]))
            rows.append(((.exported, n), ["electricity_returned_\(n)", "energy_returned_tariff\(n)", "1-0:2.8.\(n)"]))
        }
        for n in 1...Reading.phasesMax {
            func code(_ group: Int) -> String { "1-0:\(20 * n + group).7.0" }
            rows.append(((.power, n), ["phase_currently_delivered_l\(n)", "power_delivered_l\(n)", code(1)]))
            rows.append(((.returnedPower, n), ["phase_currently_returned_l\(n)", "power_returned_l\(n)", code(2)]))
            rows.append(((.current, n), ["phase_power_current_l\(n)", "current_l\(n)", code(11)]))
            rows.append(((.voltage, n), ["phase_voltage_l\(n)", "voltage_l\(n)", code(12)]))
        }
        return Dictionary(uniqueKeysWithValues: rows.flatMap { row in row.names.map { ($0, row.field) } })
    }()

    private static let timeNames = ["timestamp", "0-0:1.0.0"]

    static func messages(in payload: DevicePayload) -> [MeterMessage] {
        let levels = payload.levels
        var name = levels.count > 1 ? levels.dropLast() : levels[...]
        if name.count > 1, name.last == "reading" { name.removeLast() }
        var message = MeterMessage(.dsmr, name: name)
        (message.phaseCount, message.registerCount) = (Reading.phasesMax, 2)
        let entries = entries(in: payload)
        if let text = payload.text, entries.contains(where: { fields[$0.name] != nil }), !TelegramChecksum.isValid(text)
        {
            message.problem = TelegramChecksum.problem
            return [message]
        }
        for (name, value) in entries {
            if timeNames.contains(name) { message.time = time(value) }
            guard let field = fields[name] else { continue }
            let (number, divisor) = measurement(value)
            message.add(field.quantity, part: field.part, number, per: divisor)
        }
        let registers = message.values.filter { $0.quantity == .imported }
        message.isWhole = entries.count > 1 && !registers.isEmpty
        // A meter with one tariff has no second register.
        if message.isWhole, message.problem == nil, registers.map(\.part) == [1] { message.registerCount = 1 }
        // Zigbee2MQTT and others use `voltage_l1`, `current_l1` and `timestamp` as well.
        let isDistinct = entries.contains { name, _ in
            name == timeNames[1] || fields[name] != nil && !name.hasPrefix("voltage_") && !name.hasPrefix("current_")
        }
        let isOwnTopic =
            entries.count == 1
            && levels.contains { level in
                level == "reading" || level.lowercased().contains("dsmr") || level.lowercased().hasPrefix("p1")
            }
        return (isDistinct || isOwnTopic) && (message.isOfMeter || message.time != nil) ? [message] : []
    }

    /// The names and values in a payload.
    private static func entries(in payload: DevicePayload) -> [(name: String, value: JSONValue)] {
        guard let text = payload.text else { return payload.body.deviceFields.map { ($0.name, $0.value) } }
        guard text.contains("(") else { return payload.levels.suffix(1).map { (String($0), payload.body) } }
        // A telegram's lines look like `1-0:1.8.1(000123.456*kWh)`.
        return text.split(whereSeparator: \.isNewline).compactMap { line in
            guard let open = line.firstIndex(of: "("), line.last == ")" else { return nil }
            return (String(line[..<open]), .string(String(line[open...].dropFirst().dropLast())))
        }
    }

    /// Separates a number from its unit, in `1.193*kW` and in `[{"value":1.193,"unit":"kW"}]`.
    private static func measurement(_ json: JSONValue) -> (number: JSONValue?, divisor: Double) {
        var (number, unit) = (unwrapped(json), "")
        if case .array(let elements) = json, case .string(let text)? = elements.first?["unit"] { unit = text }
        if case .string(let text) = number, let star = text.firstIndex(of: "*") {
            (number, unit) = (.string(String(text[..<star])), String(text[star...].dropFirst()))
        }
        // DSMR-reader publishes Python's word for a value that the meter lacks.
        return (number == .string("None") ? nil : number, unit == "W" || unit == "Wh" ? 1_000 : 1)
    }

    private static func unwrapped(_ json: JSONValue) -> JSONValue {
        if case .array(let elements) = json, let value = elements.first?["value"] { value } else { json }
    }

    /// Reads a time, also as a telegram has it: `YYMMDDhhmmss`, then W for UTC+1 or S for UTC+2.
    private static func time(_ json: JSONValue) -> MeterMessage.Time? {
        guard case .string(let text) = unwrapped(json), text.count == 13, let season = text.last, "WS".contains(season)
        else { return MeterMessage.Time(unwrapped(json)) }
        let pairs = (0..<6).map { text.dropFirst(2 * $0).prefix(2) }
        let (date, clock) = (pairs[..<3].joined(separator: "-"), pairs[3...].joined(separator: ":"))
        return MeterMessage.Time(.string("20\(date)T\(clock)\(season == "W" ? "+01:00" : "+02:00")"))
    }
}
