import EnergyGuardRules
import JSON

/// Tasmota's sensor messages: the object `ENERGY` of its own meters, or the object of a smart meter script.
enum TasmotaPayload {
    /// The names of each total in small letters, by preference. `Total` may include exported energy, so it comes last.
    private static let totals: [(quantity: MeterMessage.Quantity, names: [String])] = [
        (.imported, scriptRegisters + ["total"]),
        (.exported, ["exportactive", "total_out", "e_out", "2_8_0"]),
        (.power, scriptPowers + ["power"]),
        (.current, ["current"]),
        (.voltage, ["voltage"]),
    ]
    private static let scriptRegisters = ["importactive", "total_in", "e_in", "1_8_0"]
    private static let scriptPowers = ["power_curr", "power_cur", "16_7_0"]
    /// Scripts append the phase to these names, as in `Volt_p1` or `power_L1`.
    private static let phaseStems: [(quantity: MeterMessage.Quantity, names: [String])] = [
        (.power, ["power"]), (.current, ["current", "curr", "amperage"]), (.voltage, ["voltage", "volt"]),
    ]

    static func messages(in payload: DevicePayload) -> [MeterMessage] {
        let body = payload.body["StatusSNS"] ?? payload.body
        guard let meter = body["ENERGY"] ?? scriptObject(in: body) else { return [] }
        let fields = Dictionary(meter.deviceFields.map { ($0.name.lowercased(), $0.value) }) { first, _ in first }
        var message = MeterMessage(.tasmota, name: payload.levels.dropLast().filter { $0 != "tele" && $0 != "stat" })
        message.time = MeterMessage.Time(body["Time"])
        message.isWhole = true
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
        return message.isOfMeter ? [message] : []
    }

    /// A script names its object freely. Other sensors have a `Power` too, so only the names that scripts use identify it.
    private static func scriptObject(in body: JSONValue) -> JSONValue? {
        guard body["Time"] != nil else { return nil }
        return body.deviceFields.map(\.value).first { sensor in
            sensor.deviceFields.contains { (scriptRegisters + scriptPowers).contains($0.name.lowercased()) }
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
