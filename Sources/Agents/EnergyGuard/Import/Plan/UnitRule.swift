/// Decides the units of energy and power: from flags and headers, from other columns, and last from the size of the values.
struct UnitRule {
    /// Below this mean power a meter in kWh is plausible, and one in Wh, which would draw as many watts, is not.
    private static let plausibleKw = 100.0
    /// No low-voltage connection carries more on one phase.
    private static let plausibleAmp = 4_000.0

    let roles: ChannelRoles
    let form: ChannelMeaning.Form?
    let options: MeterFileOptions

    /// Replaces the unit in a header by the one that a flag gives. `--unit` does so if the file has only one unit of load.
    static func overruleHeaders(of candidates: inout [Candidate], options: MeterFileOptions, findings: inout Findings) {
        let hasOneUnit = Set(candidates.filter(\.meaning.mayBeLoad).map(\.meaning.unit)).count == 1
        for (index, candidate) in candidates.enumerated() {
            guard let written = candidate.meaning.unit, candidate.channel.flag != nil || options.unit != nil else {
                continue
            }
            let flag = candidate.channel.flag
            // Labels may give the rows of one column several units, and the flag then chooses among the rows.
            guard
                !candidates.contains(where: {
                    $0.channel.column == candidate.channel.column && $0.meaning.unit ?? written != written
                })
            else { continue }
            let general =
                candidate.meaning.mayBeLoad && (hasOneUnit || flag?.name == .usage || flag?.name == .energy)
                ? options.unit : nil
            let implied =
                flag?.name == .usage && candidate.traits.isDaily ? MeterUnit(symbol: written.symbol + "h") : nil
            guard let given = flag?.unit ?? general ?? implied, given != written else { continue }
            var meaning = candidate.meaning
            if given.quantity != written.quantity { meaning.form = given.quantity == .energy ? .usage : .meanPower }
            (meaning.unit, meaning.quantity) = (given, given.quantity)
            candidates[index].channel.meaning = meaning
            findings.warnings.append(
                "\(candidate.name) is read in \(given.symbol) as requested, although the file says \(written.symbol)."
            )
        }
    }

    /// The units of the channels that state none. `power` is nil where it cannot be told, and the energy makes it unnecessary.
    func defaults(findings: inout Findings) throws(MeterFileRefusal) -> (energy: MeterUnit?, power: MeterUnit?) {
        for candidate in roles.used { try check(candidate, findings: &findings) }
        var (energy, power) = (roles.energy.compactMap(\.statedUnit).first, roles.power.compactMap(\.statedUnit).first)
        if let given = options.unit, let first = roles.main.first {
            guard first.statedUnit ?? given == given, (given.quantity == .energy) != roles.energy.isEmpty else {
                throw MeterFileRefusal(
                    "\(first.name) is \(first.statedUnit.map { "in " + $0.symbol } ?? "not " + given.quantity.rawValue), but --unit says \(given.symbol)"
                )
            }
            if given.quantity == .energy { energy = given } else { power = given }
        }
        let energyRate = roles.energy.reduce(0) { $0 + $1.traits.meanRate(as: form ?? .usage) }
        let powerRate = roles.power.reduce(0) { $0 + $1.meanRate }
        power = power ?? apparentKw.flatMap { Self.unit(of: .power, making: powerRate, near: $0) }
        if energy == nil, power == nil, powerRate > 0,
            Self.unit(of: .power, making: powerRate, near: energyRate) == .watt
        {
            (energy, power) = (MeterUnit.Quantity.energy.baseUnit, .watt)
        }
        if energy == nil, !roles.energy.isEmpty {
            let referenceKw = power.map { powerRate / $0.divisor } ?? apparentKw
            energy = referenceKw.flatMap { Self.unit(of: .energy, making: energyRate, near: $0) }
            if energy == nil { energy = try guess(.energy, rate: energyRate, &findings) }
        }
        guard !roles.power.isEmpty else { return (energy, nil) }
        guard let energy else {
            if let power { return (nil, power) }
            return (nil, try guess(.power, rate: powerRate, &findings))
        }
        let fitting = Self.unit(of: .power, making: powerRate, near: energyRate / energy.divisor)
        if let power, let fitting, fitting != power {
            let reason =
                "\(roles.power.names) in \(power.symbol) and \(roles.energy.names) in \(energy.symbol) differ by a factor of 1,000 or more"
            guard
                roles.main.contains(where: { $0.channel.flag?.unit != nil }) || roles.power[0].channel.flag?.unit != nil
            else {
                findings.warnings.append(
                    reason + ". A unit after the column's name in --energy, as in NAME:Wh, corrects that.")
                return (energy, power)
            }
            throw MeterFileRefusal(reason + ": correct the unit after the colon")
        }
        return (
            energy, power ?? fitting ?? (roles.power[0].channel.flag == nil ? nil : MeterUnit.Quantity.power.baseUnit)
        )
    }

    /// Voltage times current, summed over the phases.
    private var apparentKw: Double? {
        guard let volt = meanVolt, !roles.current.isEmpty else { return nil }
        return volt
            * roles.current.reduce(0) { $0 + $1.traits.meanRate(as: .meanPower) / ($1.statedUnit?.divisor ?? 1) }
            / 1_000
    }

    private var meanVolt: Double? {
        roles.voltage.first.map { $0.traits.meanRate(as: .meanPower) / ($0.statedUnit?.divisor ?? 1) }
    }

    /// The unit in which a mean rate is within a factor of five of a known power.
    private static func unit(of quantity: MeterUnit.Quantity, making rate: Double, near kw: Double) -> MeterUnit? {
        kw > 0 ? quantity.units.first { (0.2...5).contains(rate / $0.divisor / kw) } : nil
    }

    /// Splits a choice of columns into one for each unit, if the default of its flag could be 1,000 times too high.
    static func withUnits(_ choice: MeterFileRefusal.Choice, among candidates: [Candidate]) -> [MeterFileRefusal.Choice]
    {
        let forms: [MeterFileOptions.Name: ChannelMeaning.Form] = [
            .energy: .register, .usage: .usage, .power: .meanPower, .meanPower: .meanPower,
        ]
        let columns = ColumnChoice(choice.value)
        guard columns.unit == nil, let flag = MeterFileOptions.Name(rawValue: choice.option), let form = forms[flag],
            let parts = columns.terms({ name in candidates.filter { $0.channel.column == name } }),
            parts.allSatisfy({ $0.meaning.unit == nil })
        else { return [choice] }
        let rate = parts.reduce(0) { $0 + $1.traits.meanRate(as: form) }
        guard !isLargeUnitEvident(rate, of: parts, form: form) else { return [choice] }
        let quantity: MeterUnit.Quantity = form == .meanPower ? .power : .energy
        return quantity.units.prefix(2).reversed().map { unit in
            let meaning = [choice.meaning, mean(rate, in: unit)].filter { !$0.isEmpty }.joined(separator: ", ")
            return .init(flag, "\(choice.value):\(unit.symbol)", meaning)
        }
    }

    private static func isLargeUnitEvident(_ rate: Double, of parts: [Candidate], form: ChannelMeaning.Form?) -> Bool {
        // Whole numbers are how small units are written.
        rate < (parts.allSatisfy(\.traits.isWhole) && form != .register ? plausibleKw / 10 : plausibleKw)
    }

    private static func mean(_ rate: Double, in unit: MeterUnit) -> String {
        "a mean of \((rate / unit.divisor * 1_000).rounded() / 1_000) kW"
    }

    private func guess(_ quantity: MeterUnit.Quantity, rate: Double, _ findings: inout Findings)
        throws(MeterFileRefusal) -> MeterUnit
    {
        let (large, small) = (quantity.units[0], quantity.units[1])
        // A flag without a unit has meant kWh or kW in every release.
        let isLarge = roles.main[0].channel.flag != nil || Self.isLargeUnitEvident(rate, of: roles.main, form: form)
        let isSmall = meanVolt.map { $0 < 1_000 && rate * 1_000 / (3 * $0) > Self.plausibleAmp } ?? false
        let doubt = "does not state the unit of \(roles.main.names)"
        let unit = isLarge ? large : small
        var choices = quantity.units.map {
            // Large values may be skipped, and the validation of a register depends on the size of its steps.
            let isLinear = $0 == unit || $0.divisor > unit.divisor && form != .register
            return MeterFileRefusal.Choice(
                .unit, $0.symbol, total: isLinear ? .scaled(unit.divisor / $0.divisor) : .read)
        }
        // The energy of an interval and its mean power have the same shape.
        for unit in form == .usage ? MeterUnit.Quantity.power.units : [] {
            if roles.main[0].meaning.quantity == nil, roles.main[0].channel.flag == nil {
                choices.append(.init(.unit, unit.symbol, total: .read))
            } else if let columns = roles.main.flagValue {
                choices.append(.init(.meanPower, "\(columns):\(unit.symbol)", total: .read))
            }
        }
        guard isLarge || isSmall else { throw MeterFileRefusal("the file \(doubt)", choices) }
        findings.ask("The file \(doubt). It is taken as \(unit.symbol), \(Self.mean(rate, in: unit)).", choices)
        return unit
    }

    private func check(_ candidate: Candidate, findings: inout Findings) throws(MeterFileRefusal) {
        if let example = candidate.channel.unclearNumber ?? candidate.channel.assumedNumber,
            candidate.meaning.mayBeLoad,
            candidate.channel.flag?.unit?.divisor ?? 1 >= 1
        {
            let marks = example.contains(",") ? ["comma", "point"] : ["point", "comma"]
            let doubt = "nothing shows whether \(example) in \(candidate.name) has a decimal \(marks[0])"
            guard candidate.channel.flag != nil || candidate.channel.unclearNumber == nil else {
                throw MeterFileRefusal(
                    doubt,
                    [
                        .init(.decimal, marks[0], "it has a fraction"),
                        .init(.decimal, marks[1], "it is \(example.filter(\.isNumber))"),
                    ])
            }
            findings.warnings.append(
                "It is assumed, but \(doubt): give --decimal \(marks[1]) if it separates thousands.")
        }
        guard let flag = candidate.channel.flag, let written = candidate.meaning.unit, flag.name != .export else {
            return
        }
        let quantity = MeterFileOptions.quantities.first { $0.key == flag.name }?.value
        guard written.quantity == quantity else {
            let column = candidate.channel.column ?? ""
            let right: MeterFileOptions.Name =
                written.quantity == .power ? .meanPower : candidate.energyForm == .usage ? .usage : .energy
            throw MeterFileRefusal(
                "\(candidate.name) is in \(written.symbol), but --\(flag.name.rawValue) names \(quantity?.rawValue ?? "")",
                written.quantity.isLoad
                    ? [
                        .init(right, column, "in its place"),
                        .init(flag.name, "\(column):\(quantity?.baseUnit.symbol ?? "")", "the header is wrong"),
                    ] : [])
        }
        // A unit a thousand times larger is the released way to say that a mark separates thousands.
        guard let given = flag.unit, given != written, candidate.channel.unclearNumber == nil else { return }
        throw MeterFileRefusal(
            "\(candidate.name) is in \(written.symbol), but --\(flag.name.rawValue) says \(given.symbol): leave out the unit"
        )
    }
}
