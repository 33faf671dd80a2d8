import EnergyGuardRules
import JSON

/// The state that Zigbee2MQTT publishes of a device: one JSON object, or one attribute per topic.
enum Zigbee2MQTTPayload {
    /// The names of each quantity, by preference.
    private static let quantities: [(quantity: MeterMessage.Quantity, names: [String], divisor: Double)] = [
        (.imported, ["energy", "current_summ_delivered", "consumption"], 1),
        (.exported, ["produced_energy", "energy_produced", "current_summ_received"], 1),
        (.power, ["total_power", "power", "total_active_power", "active_power"], 1_000),
        (.current, ["current", "rms_current"], 1),
        (.voltage, ["voltage", "rms_voltage"], 1),
    ]
    /// What is appended to those names for each phase.
    private static let phaseSuffixes = [
        ["_a", "_phase_a", "_l1"], ["_b", "_phase_b", "_l2", "_ph_b"], ["_c", "_phase_c", "_l3", "_ph_c"],
    ]

    static func messages(in payload: DevicePayload) -> [MeterMessage] {
        let (levels, state) = (payload.levels, payload.body)
        let base = levels.firstIndex { $0.hasPrefix("zigbee2mqtt") }
        let name = levels.dropFirst((base ?? 0) + 1)
        guard name.first != "bridge", !name.contains("set"), !name.contains("get") else { return [] }
        if payload.text != nil { return base == nil ? [] : attribute(state, at: name) }
        // Other systems use the same names with other units.
        guard base != nil || state["linkquality"] != nil || state["last_seen"] != nil else { return [] }
        let hasTwoClamps = state["power_ab"] != nil || state["energy_flow_a"] != nil
        let messages = hasTwoClamps ? ["a", "b"].map { clamp($0, of: state, name: name) } : [meter(state, name: name)]
        // Sensors report their battery as `voltage`, and some devices their switch as `power`.
        return messages.filter { $0.values.contains { $0.quantity.isRegister || $0.quantity == .power } }.map {
            var message = $0
            message.dropImplausibleCurrents()
            (message.time, message.isWhole) = (MeterMessage.Time(state["last_seen"]), true)
            return message
        }
    }

    private static func meter(_ state: JSONValue, name: ArraySlice<Substring>) -> MeterMessage {
        var message = MeterMessage(.zigbee2mqtt, name: name)
        for (quantity, names, divisor) in quantities {
            var total = names.lazy.compactMap { state[$0] }.first
            var phases = phaseSuffixes.map { suffixes in
                names.flatMap { name in suffixes.compactMap { state[name + $0] } }.first
            }
            if phases[0] == nil, phases[1] != nil, !quantity.isRegister,
                let plain = names.first(where: { !$0.hasPrefix("total_") && state[$0] != nil })
            {
                // The plain name is the first phase where only the others have a suffix.
                phases[0] = state[plain]
                total = names.lazy.filter { $0.hasPrefix("total_") }.compactMap { state[$0] }.first
            }
            message.add(quantity, total, per: divisor)
            let count = phases.lastIndex { $0 != nil }.map { $0 + 1 } ?? 0
            for index in 0..<count { message.add(quantity, part: index + 1, phases[index], per: divisor) }
            if quantity.isRegister {
                message.registerCount = max(message.registerCount, count)
            } else {
                message.phaseCount = max(message.phaseCount, count)
            }
        }
        return message
    }

    /// Reads one of two clamps that measure different circuits. Their power has no sign, and `energy_flow` gives its direction.
    private static func clamp(_ letter: String, of state: JSONValue, name: ArraySlice<Substring>) -> MeterMessage {
        var message = MeterMessage(.zigbee2mqtt, name: name, channel: letter[...])
        let isExporting = state["energy_flow_\(letter)"] == .string("producing")
        message.add(.imported, state["energy_\(letter)"])
        message.add(.exported, state["energy_produced_\(letter)"])
        message.add(.power, state["power_\(letter)"], per: isExporting ? -1_000 : 1_000)
        message.add(.current, state["current_\(letter)"])
        message.add(.voltage, state["voltage"])
        return message
    }

    /// Reads `zigbee2mqtt/NAME/ATTRIBUTE`. Only registers count: `power` may be one phase, and `voltage` a battery's.
    private static func attribute(_ value: JSONValue, at levels: ArraySlice<Substring>) -> [MeterMessage] {
        guard levels.count >= 2, value.measurement != nil,
            let field = quantities.first(where: {
                $0.quantity.isRegister && $0.names.contains { $0[...] == levels.last }
            })
        else { return [] }
        var message = MeterMessage(.zigbee2mqtt, name: levels.dropLast())
        message.add(field.quantity, value)
        return [message]
    }
}
