import EnergyGuardRules
import JSON
import Tables

/// Tasmota's sensor messages: the object `ENERGY` of its own meters, or the object of a smart meter script.
enum TasmotaPayload {
    /// The names of each total in small letters, by preference. `Total` may include exported energy, so it comes last.
    private static let totals: [(quantity: MeterMessage.Quantity, names: [String])] = [
        (.imported, scriptRegisters + ["total"]),
        (.exported, ["exportactive", "total_out", "totalout", "e_out", "2_8_0"]),
        (.power, scriptPowers + ["power"]),
        (.current, ["current"]),
        (.voltage, ["voltage"]),
    ]
    private static let scriptRegisters = ["importactive", "total_in", "totalin", "e_in", "1_8_0"]
    private static let scriptPowers = ["power_curr", "power_cur", "16_7_0"]
    /// Scripts append the phase to these names, as in `Volt_p1` or `power_L1`.
    private static let phaseStems: [(quantity: MeterMessage.Quantity, names: [String])] = [
        (.power, ["power"]), (.current, ["current", "curr", "amperage"]), (.voltage, ["voltage", "volt"]),
    ]

    /// The fields of Tasmota's other sensors, which do not make a device a meter.
    private static let otherSensors: Words.Vocabulary = """
        temp* humidity dew* *pressure illuminance distance carbon* co_2 eco_2 tvoc pm cf pb gas battery rssi moisture id \
        counter analog ina weight* uv*
        """
    private static let scriptFieldsMax = 40

    static func messages(in payload: DevicePayload, mapping: (String) -> FieldMapping?) -> [MeterMessage] {
        let body = payload.body["StatusSNS"] ?? payload.body
        guard body["ENERGY"] ?? body["Time"] != nil else { return [] }
        var message = MeterMessage(.tasmota, name: payload.levels.dropLast().filter { $0 != "tele" && $0 != "stat" })
        message.time = MeterMessage.Time(body["Time"])
        message.isWhole = true
        let mapping = mapping(message.device)
        let numbers = body["ENERGY"] == nil || mapping != nil ? numbers(in: body) : [:]
        if !numbers.isEmpty { message.scriptFields = numbers }
        if let mapping {
            mapping.addValues(of: numbers, to: &message)
        } else if let meter = body["ENERGY"] ?? scriptObject(in: body) {
            addKnownFields(of: meter, to: &message)
        }
        if !message.isOfMeter, payload.levels.last == "SENSOR",
            numbers.keys.contains(where: { !Words($0).has(otherSensors) })
        {
            message.isUnmapped = true
            message.problem =
                "none of the fields \(numbers.keys.sorted().cited) is \(mapping == nil ? "known" : "mapped"): map them to energy and power"
        }
        return message.isOfMeter ? [message] : []
    }

    private static func numbers(in body: JSONValue) -> [String: Double] {
        let all = body.deviceFields.flatMap { sensor in
            sensor.value.deviceFields.compactMap { field in
                field.value.measurement.map { ("\(sensor.name).\(field.name)", $0) }
            }
        }
        return Dictionary(all.filter { $0.0.utf8.count <= FieldMapping.pathBytesMax }.prefix(scriptFieldsMax)) {
            first, _ in first
        }
    }

    private static func addKnownFields(of meter: JSONValue, to message: inout MeterMessage) {
        let fields = Dictionary(meter.deviceFields.map { ($0.name.lowercased(), $0.value) }) { first, _ in first }
        for (quantity, names) in totals {
            add(quantity, names.lazy.compactMap { fields[$0] }.first, to: &message)
        }
        for (quantity, stems) in phaseStems {
            for phase in 1...Reading.phasesMax {
                let names = stems.flatMap { ["\($0)_l\(phase)", "\($0)_p\(phase)"] }
                guard let value = names.lazy.compactMap({ fields[$0] }).first else { continue }
                message.add(quantity, part: phase, value, per: divisor(of: quantity))
                message.phaseCount = Reading.phasesMax
            }
        }
    }

    /// A script names its object freely. Other sensors have a `Power` too, so only the names that scripts use identify it.
    private static func scriptObject(in body: JSONValue) -> JSONValue? {
        guard body["Time"] != nil else { return nil }
        return body.deviceFields.map(\.value).first { sensor in
            let names = Set(sensor.deviceFields.map { $0.name.lowercased() })
            return !names.isDisjoint(with: scriptRegisters + scriptPowers) || names.isSuperset(of: ["total", "power"])
        }
    }

    private static func divisor(of quantity: MeterMessage.Quantity) -> Double { quantity == .power ? 1_000 : 1 }

    /// Adds a number, or an array with one number per phase or channel.
    private static func add(_ quantity: MeterMessage.Quantity, _ json: JSONValue?, to message: inout MeterMessage) {
        guard case .array(let elements)? = json else { return message.add(quantity, json, per: divisor(of: quantity)) }
        if !quantity.isRegister, elements.count <= Reading.phasesMax {
            message.phaseCount = max(message.phaseCount, elements.count)
            for (index, element) in elements.enumerated() {
                message.add(quantity, part: index + 1, element, per: divisor(of: quantity))
            }
            return
        }
        let numbers = elements.compactMap(\.measurement)
        guard quantity.isRegister || quantity == .power, !numbers.isEmpty, numbers.count == elements.count else {
            return
        }
        message.add(quantity, number: numbers.reduce(0, +) / divisor(of: quantity))
    }
}
