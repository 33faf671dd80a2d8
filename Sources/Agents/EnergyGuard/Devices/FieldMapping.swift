import Tables

/// Says which fields of a Tasmota script hold a meter's values. Each is a path such as `SML.Bezug`, or several joined by `+`, with
/// an optional unit after a colon.
struct FieldMapping: Equatable, Sendable, Codable {
    /// The values that can be mapped, under their names in the API, with the unit that Tasmota's own meters use.
    static let targets:
        [(name: String, flag: MeterFileOptions.Name, quantity: MeterMessage.Quantity, unit: MeterUnit)] = [
            ("kwh", .energy, .imported, MeterUnit.Quantity.energy.baseUnit),
            ("exported_kwh", .export, .exported, MeterUnit.Quantity.energy.baseUnit),
            ("kw", .power, .power, .watt), ("amps", .current, .current, MeterUnit.Quantity.current.baseUnit),
            ("volts", .voltage, .voltage, MeterUnit.Quantity.voltage.baseUnit),
        ]
    static let pathBytesMax = 100

    /// By the name of the target. The member's name is stored.
    var paths: [String: String]

    /// Adds the mapped values among a message's numbers. Scripts also send single fields, so one that is missing is no fault.
    func addValues(of numbers: [String: Double], to message: inout MeterMessage) {
        for target in Self.targets {
            guard let choice = paths[target.name].map(ColumnChoice.init) else { continue }
            let terms = choice.terms { name in
                numbers.filter { $0.key == name || $0.key.hasSuffix("." + name) }.sorted { $0.key < $1.key }.prefix(1)
                    .map(\.value)
            }
            if let terms {
                message.add(target.quantity, number: terms.reduce(0, +) / (choice.unit ?? target.unit).divisor)
            }
        }
    }
}

extension FieldMapping {
    /// The mapping that the words of some paths suggest; nil unless just one of them is the register.
    init?(guessingFrom fields: [String]) {
        var found: [String: [String]] = [:]
        for path in fields {
            let name = String(path.drop { $0 != "." })
            let meaning = ChannelMeaning([name])
            guard meaning.mayBeLoad, meaning.phase == nil, meaning.form != .dailyCounter,
                meaning.direction != .generated
            else { continue }
            let isExport = meaning.direction == .exported || Words(name).has("out")
            guard
                meaning.quantity != nil || meaning.direction != nil || meaning.isTotal || meaning.form == .register
                    || isExport
            else { continue }
            let target = meaning.quantity == .power ? "kw" : isExport ? "exported_kwh" : "kwh"
            found[target, default: []].append(path + (meaning.unit.map { ":" + $0.symbol } ?? ""))
        }
        paths = found.compactMapValues { $0.count == 1 ? $0[0] : nil }
        if paths["kwh"] == nil { return nil }
    }

    /// The mapping that the flags of an import give; nil if they name no field.
    init?(_ options: MeterFileOptions) {
        paths = Self.targets.reduce(into: [:]) { $0[$1.name] = options.column($1.flag) }
        if paths.isEmpty { return nil }
    }
}
