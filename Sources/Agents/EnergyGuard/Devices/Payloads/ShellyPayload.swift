import EnergyGuardRules
import JSON

/// Shelly's messages: one value per topic in the first generation, and the JSON status of components in later ones.
enum ShellyPayload {
    private typealias Field = (quantity: MeterMessage.Quantity, divisor: Double)

    /// The last levels of `…/emeter/N/…`. Its `energy` is left out because it restarts with the device.
    private static let emeterFields: [Substring: Field] = [
        "total": (.imported, 1_000), "total_returned": (.exported, 1_000), "power": (.power, 1_000),
        "current": (.current, 1), "voltage": (.voltage, 1),
    ]
    /// The last levels of `…/relay/N/…`, whose energy is in watt-minutes.
    private static let relayFields: [Substring: Field] = ["energy": (.imported, 60_000), "power": (.power, 1_000)]

    private static let threePhaseComponents: Set<Substring> = ["em", "emdata"]
    private static let channelComponents: Set<Substring> = ["em1", "em1data", "pm1", "switch", "cover", "light"]

    static func messages(in payload: DevicePayload) -> [MeterMessage] {
        if payload.text != nil { return firstGeneration(payload) }
        let levels = payload.levels
        if levels.count >= 3, levels[levels.count - 2] == "status", let component = levels.last {
            return [message(of: component, payload.body, name: levels.dropLast(2))].compactMap(\.self)
        }
        guard case .string(let source)? = payload.body["src"], case .string(let method)? = payload.body["method"],
            method == "NotifyStatus" || method == "NotifyFullStatus", let parameters = payload.body["params"]
        else { return [] }
        // The topic's prefix also names the device in its status topics.
        let name =
            levels.count > 2 && levels.suffix(2) == ["events", "rpc"] ? levels.dropLast(2) : ArraySlice([source[...]])
        return parameters.deviceFields.compactMap { component in
            var message = message(of: component.name[...], component.value, name: name)
            message?.time = MeterMessage.Time(parameters["ts"])
            return message
        }
    }

    /// Reads the status of a component such as `em:0`. A notification has only the members that changed.
    private static func message(of component: Substring, _ status: JSONValue, name: ArraySlice<Substring>)
        -> MeterMessage?
    {
        let parts = component.split(separator: ":")
        guard parts.count == 2, UInt8(parts[1]) != nil else { return nil }
        if threePhaseComponents.contains(parts[0]) { return threePhases(status, name: name) }
        guard channelComponents.contains(parts[0]) else { return nil }
        var message = MeterMessage(.shelly, name: name, channel: parts[1])
        message.add(.imported, status["total_act_energy"], per: 1_000)
        message.add(.gross, status["aenergy"]?["total"], per: 1_000)
        message.add(.exported, status["total_act_ret_energy"] ?? status["ret_aenergy"]?["total"], per: 1_000)
        message.add(.power, status["act_power"] ?? status["apower"], per: 1_000)
        message.add(.current, status["current"])
        message.add(.voltage, status["voltage"])
        return message.isOfMeter ? message : nil
    }

    private static func threePhases(_ status: JSONValue, name: ArraySlice<Substring>) -> MeterMessage? {
        var message = MeterMessage(.shelly, name: name)
        (message.phaseCount, message.registerCount) = (3, 3)
        message.add(.imported, status["total_act"], per: 1_000)
        message.add(.exported, status["total_act_ret"], per: 1_000)
        message.add(.power, status["total_act_power"], per: 1_000)
        message.add(.current, status["total_current"])
        for (phase, letter) in zip(1..., ["a", "b", "c"]) {
            message.add(.imported, part: phase, status["\(letter)_total_act_energy"], per: 1_000)
            message.add(.exported, part: phase, status["\(letter)_total_act_ret_energy"], per: 1_000)
            message.add(.power, part: phase, status["\(letter)_act_power"], per: 1_000)
            message.add(.current, part: phase, status["\(letter)_current"])
            message.add(.voltage, part: phase, status["\(letter)_voltage"])
        }
        return message.isOfMeter ? message : nil
    }

    /// Reads `shellies/NAME/emeter/N/FIELD` and its like. The channels of a 3EM are phases, and those of other models are meters of
    /// their own. A name that does not show the model yields both.
    private static func firstGeneration(_ payload: DevicePayload) -> [MeterMessage] {
        let levels = payload.levels
        guard levels.count >= 4, let channel = UInt8(levels[levels.count - 2]) else { return [] }
        let kind = levels[levels.count - 3]
        let fields = kind == "emeter" ? emeterFields : ["relay", "light", "roller"].contains(kind) ? relayFields : [:]
        guard let field = fields[levels[levels.count - 1]] else { return [] }
        let name = levels.dropLast(3).drop { $0 == "shellies" }
        var single = MeterMessage(.shelly, name: name, channel: "\(channel)")
        single.add(field.quantity, payload.body, per: field.divisor)
        let model = name.last?.prefix { $0 != "-" }
        guard kind == "emeter", model != "shellyem", channel < Reading.phasesMax else { return [single] }
        var phases = MeterMessage(.shelly, name: name)
        (phases.phaseCount, phases.registerCount, phases.isGuess) = (3, 3, model != "shellyem3")
        phases.add(field.quantity, part: Int(channel) + 1, payload.body, per: field.divisor)
        return phases.isGuess ? [single, phases] : [phases]
    }
}
