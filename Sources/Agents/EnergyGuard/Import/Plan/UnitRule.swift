/// Decides the units of energy and power: from flags and headers, or from other columns.
struct UnitRule {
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
            if energy == nil { throw refusal(withoutUnitOf: .energy) }
        }
        guard !roles.power.isEmpty else { return (energy, nil) }
        guard let energy else {
            guard let power else { throw refusal(withoutUnitOf: .power) }
            return (nil, power)
        }
        let fitting = Self.unit(of: .power, making: powerRate, near: energyRate / energy.divisor)
        if let power, let fitting, fitting != power {
            let reason =
                "\(roles.power.names) in \(power.symbol) and \(roles.energy.names) in \(energy.symbol) differ by a factor of 1,000 or more"
            guard roles.energy[0].channel.flag?.unit ?? options.unit != nil, roles.power[0].channel.flag?.unit != nil
            else {
                let other = Self.unit(of: .energy, making: energyRate, near: powerRate / power.divisor)
                throw MeterFileRefusal(
                    reason,
                    roles.energy.choices(form == .usage ? .usage : .energy, in: other.map { [$0] } ?? [])
                        + roles.power.choices(.power, in: [fitting]) + [.init(.power, "none")])
            }
            findings.warnings.append(reason + ".")
        }
        guard power ?? fitting == nil, roles.power[0].channel.flag != nil else { return (energy, power ?? fitting) }
        // Zero is the same in every unit.
        if !roles.power.contains(where: \.hasEnergy) { return (energy, .watt) }
        throw MeterFileRefusal(
            "the file does not state the unit of \(roles.power.names)",
            roles.power.choices(.power, in: MeterUnit.Quantity.power.units))
    }

    /// Voltage times current, summed over the phases.
    private var apparentKw: Double? {
        func mean(_ part: Candidate) -> Double {
            part.traits.meanRate(as: .meanPower) / (part.statedUnit?.divisor ?? 1)
        }
        guard let voltage = roles.voltage.first, !roles.current.isEmpty else { return nil }
        return mean(voltage) * roles.current.map(mean).reduce(0, +) / 1_000
    }

    /// The unit in which a mean rate is within a factor of five of a known power.
    private static func unit(of quantity: MeterUnit.Quantity, making rate: Double, near kw: Double) -> MeterUnit? {
        kw > 0 ? quantity.units.first { (0.2...5).contains(rate / $0.divisor / kw) } : nil
    }

    private func refusal(withoutUnitOf quantity: MeterUnit.Quantity) -> MeterFileRefusal {
        var choices = quantity.units.map { MeterFileRefusal.Choice(.unit, $0.symbol) }
        // The energy of an interval and its mean power have the same shape.
        let powers = form == .usage ? MeterUnit.Quantity.power.units : []
        if roles.main[0].meaning.quantity == nil, roles.main[0].channel.flag == nil {
            choices += powers.map { .init(.unit, $0.symbol) }
        } else {
            choices += roles.main.choices(.meanPower, in: powers)
        }
        return MeterFileRefusal("the file does not state the unit of \(roles.main.names)", choices)
    }

    private func check(_ candidate: Candidate, findings: inout Findings) throws(MeterFileRefusal) {
        if let (example, hasUsualMark) = candidate.channel.unclearNumber, candidate.meaning.mayBeLoad {
            let choices = MeterFileRefusal.Choice.decimalMarks(of: example)
            let doubt = "nothing shows whether \(example) in \(candidate.name) has a decimal \(choices[0].value)"
            // Thousands of watts are as likely as thousandths.
            guard hasUsualMark, ![.watt, .wattHour].contains(candidate.statedUnit ?? options.unit) else {
                throw MeterFileRefusal(doubt, choices)
            }
            if example.contains(",") {
                findings.warnings.append("It is assumed, but \(doubt): give --decimal point if it separates thousands.")
            }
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
        guard let given = flag.unit, given != written else { return }
        throw MeterFileRefusal(
            "\(candidate.name) is in \(written.symbol), but --\(flag.name.rawValue) says \(given.symbol): leave out the unit"
        )
    }
}

extension MeterFileRefusal.Choice {
    /// The two meanings of a number such as `1,190`, first that with a fraction.
    static func decimalMarks(of number: String) -> [Self] {
        let marks = number.contains(",") ? ["comma", "point"] : ["point", "comma"]
        return zip(marks, ["it has a fraction", "it is \(number.filter(\.isNumber))"]).map { .init(.decimal, $0, $1) }
    }
}
