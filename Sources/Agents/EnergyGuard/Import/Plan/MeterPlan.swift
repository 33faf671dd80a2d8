import EnergyGuardRules
import Tables

/// How the channels of a recording become readings. Making a plan either decides everything or refuses.
struct MeterPlan: Sendable {
    /// A channel and the value of a reading that it adds to.
    struct Input: Sendable {
        enum Target: Sendable {
            case energy, exportedEnergy, power, exportedPower, current, voltage
        }

        let channel: Int
        let target: Target
        let divisor: Double
        /// Nil for the total.
        var phase: Int?
    }

    private(set) var inputs: [Input] = []
    private(set) var conversion: ReadingBuilder.Conversion
    /// Whether times such as `00:14:59` are moved to the next minute.
    private(set) var roundsTimesUp = false
    /// Nil if rows of one time follow each other.
    private(set) var sameTime: MeterFileOptions.SameTime?
    /// Whether a reading without its register is a fault of the file.
    private(set) var expectsRegister = false
    /// Nil unless the rows are intervals.
    private(set) var blanks: BlankRule?

    init(_ recording: Recording, options: MeterFileOptions, findings: inout Findings, progress: ByteSource.Progress)
        throws
    {
        var candidates = try Self.candidates(in: recording, options: options, progress: progress)
        UnitRule.overruleHeaders(of: &candidates, options: options, findings: &findings)
        Self.inferDirections(of: &candidates)
        // In a title, the word "export" may mean the file.
        let isFeedIn = recording.titles.contains { $0.has(MeterVocabulary.exported) && !$0.has("export*") }
        for index in candidates.indices where isFeedIn && candidates[index].seemsGenerated {
            candidates[index].channel.meaning.direction = .exported
        }
        if candidates.isEmpty, let first = findings.firstSkipped {
            throw MeterFileRefusal("no row can be read, such as \(first)")
        }
        let hasStamps =
            recording.stamps ?? options.stamps != nil || candidates.contains { !$0.traits.lengthsMs.isEmpty }
        let roles = try ChannelRoles(candidates, hasStamps: hasStamps, options: options)
        let review = PlanReview(roles: roles, recording: recording, options: options)
        try review.checkHasEnergy(&findings)
        try review.checkColumns(&findings)
        let rule = IntervalRule(roles: roles, recording: recording, options: options)
        let sameTimes = SameTimeRule(main: roles.main, recording: recording, options: options)
        try sameTimes.requireSelection(ofIntervals: false)
        let form =
            roles.energy.isEmpty
            ? (roles.power.isEmpty ? nil : rule.powerIsMean ? .meanPower : .instantPower)
            : try EnergyFormRule(roles: roles, options: options).form(&findings)
        let hasIntervals = form == .usage || form == .meanPower
        sameTime = try sameTimes.decide(ofIntervals: hasIntervals, &findings) ?? (hasIntervals ? .skip : nil)
        try review.checkOtherColumns(than: form)
        let units = try UnitRule(roles: roles, form: form, options: options).defaults(findings: &findings)
        conversion = ReadingBuilder.Conversion(form: form, nominalVoltage: options.nominalVoltage, zone: options.zone)
        (conversion.isExportOnly, conversion.netsPhases) = (roles.isExportOnly, options[.netPhases] != nil)
        if form == .instantPower, recording.holdsSamples {
            // A row without a number says that the sensor was away, and a sample may then have held for any time.
            conversion.samples = roles.main.allSatisfy { $0.channel.blanks == nil } ? .heldAcrossGaps : .held
            findings.understood.append("Each value holds until the next row, as in Home Assistant's history.")
        } else if form == .instantPower, !roles.main.allSatisfy(\.traits.isRegular) {
            conversion.samples = .unknown
        }
        if form == .instantPower { try rule.checkSamplesAreNoMeans() }
        findings.understood.append(Self.sentence(roles, form: form, unit: units.energy ?? units.power))
        if hasIntervals {
            try Self.checkLengthsAgree(roles.main + roles.exportedEnergy + roles.exportedPower)
            conversion.intervals = try rule.intervals(findings: &findings)
        } else if options.everyMs != nil || options.stamps != nil {
            throw MeterFileRefusal.usage(
                "--every and --stamps describe intervals, but \(roles.main.names) is a register")
        }
        conversion.isSigned =
            (hasIntervals || form == .instantPower) && !roles.isExportOnly && roles.main.contains { $0.traits.isSigned }
        for part in roles.main where conversion.isSigned {
            guard let point = part.traits.negativeOutlier else { continue }
            throw MeterFileRefusal(
                "line \(point.line): \(point.value) in \(part.name) would be export, but is so much larger than all other values "
                    + "that it may be an error code: empty such cells")
        }
        if let first = roles.main.first, !roles.isExportOnly, first.channel.flag == nil, first.traits.positives == 0,
            first.traits.isSigned
        {
            throw MeterFileRefusal(
                "all values of \(first.name) are negative: if they are consumption and no export, remove their signs",
                first.channel.column.map { [.init(.export, $0)] } ?? [])
        }
        let exported = roles.energy.isEmpty ? roles.exportedPower : roles.exportedEnergy
        conversion.hasExportColumn = !exported.isEmpty || roles.isExportOnly
        if hasIntervals { blanks = BlankRule(drawn: roles.main, exported: exported, zone: options.zone) }
        roundsTimesUp =
            roles.main.first?.traits.stampsLastMoments == true && (conversion.intervals != nil || form == .dailyCounter)
        expectsRegister =
            form == .register && !roles.isExportOnly
            && (roles.energy[0].channel.flag != nil || roles.energy[0].channel.column == "sensore1_kwh")
        try addInputs(roles, units: units)
        describe(roles, hasPower: units.power != nil, findings: &findings)
        try review.checkResult(of: form ?? .usage, &findings)
    }

    /// Beside a block that is never negative, one that is never positive is the export, and one with both signs is net.
    private static func inferDirections(of candidates: inout [Candidate]) {
        let drawn = Set(
            candidates.filter { $0.meaning.mayBeLoad && $0.traits.negatives == 0 && $0.hasEnergy }.map {
                [$0.channel.column, $0.channel.meter]
            })
        for (index, one) in candidates.enumerated()
        where one.meaning.direction == nil && !one.meaning.isPart && one.traits.isSigned
            && one.channel.labels.contains(where: TableBlocks.isName)
            && drawn.contains([one.channel.column, one.channel.meter])
        {
            candidates[index].channel.meaning.direction = one.traits.positives == 0 ? .exported : .net
        }
    }

    private static func candidates(in recording: Recording, options: MeterFileOptions, progress: ByteSource.Progress)
        throws -> [Candidate]
    {
        try recording.channels.enumerated().compactMap { index, channel in
            try progress(Double(index) / Double(recording.channels.count))
            var channel = channel
            if channel.flag == nil, channel.meaning.unit == nil, channel.meaning.mayBeLoad,
                options.unit?.quantity == .power
            {
                channel.meaning.quantity = .power
            }
            let traits = try SeriesTraits(channel: index, in: recording, zone: options.zone)
            return traits.count == 0 ? nil : Candidate(index: index, channel: channel, traits: traits)
        }
    }

    private static func checkLengthsAgree(_ parts: [Candidate]) throws(MeterFileRefusal) {
        guard let first = parts.first, !first.traits.lengthsMs.isEmpty,
            let odd = parts.first(where: {
                $0.traits.lengthsMs.isDisjoint(with: first.traits.lengthsMs) && $0.channel.meter == first.channel.meter
            })
        else { return }
        throw MeterFileRefusal(
            "\(first.name) and \(odd.name) have intervals of different lengths: choose one with --select, or give --export none"
        )
    }

    private mutating func addInputs(_ roles: ChannelRoles, units: (energy: MeterUnit?, power: MeterUnit?))
        throws(MeterFileRefusal)
    {
        func add(
            _ parts: [Candidate], _ target: Input.Target, _ unit: MeterUnit?,
            phase: (Int, Candidate) -> Int? = { _, _ in nil }
        ) {
            guard let unit else { return }
            inputs += parts.enumerated().map {
                Input(channel: $1.index, target: target, divisor: ($1.statedUnit ?? unit).divisor, phase: phase($0, $1))
            }
        }
        add(roles.energy, roles.isExportOnly ? .exportedEnergy : .energy, units.energy)
        add(roles.exportedEnergy, .exportedEnergy, units.energy)
        add(roles.power, roles.isExportOnly ? .exportedPower : .power, units.power)
        add(roles.exportedPower, .exportedPower, units.power)
        let isPowerByPhase =
            roles.power.count > 1 && Set(roles.power.compactMap(\.meaning.phase)).count == roles.power.count
        add(isPowerByPhase ? roles.power : roles.phasePower, .power, units.power) { $1.meaning.phase }
        for (parts, target, quantity) in [
            (roles.current, Input.Target.current, MeterUnit.Quantity.current), (roles.voltage, .voltage, .voltage),
        ] {
            let areNamed = parts.count > 1 && parts[0].channel.flag != nil
            guard !areNamed || parts.count <= Reading.phasesMax else {
                throw .usage("--\(quantity.rawValue) names one column, or one for each of three phases")
            }
            add(parts, target, quantity.baseUnit) { areNamed ? $0 : parts.count == 1 ? nil : $1.meaning.phase }
        }
    }

    private static func sentence(_ roles: ChannelRoles, form: ChannelMeaning.Form?, unit: MeterUnit?) -> String {
        guard let form, let unit else { return "The file has neither energy nor power, so it adds no consumption." }
        let kind =
            switch form {
            case .register: "a register"
            case .dailyCounter: "a counter that starts again each day"
            case .usage: "the energy of each interval"
            case .meanPower: "the mean power of each interval"
            case .instantPower: "samples of the power"
            }
        return
            "\(roles.isExportOnly ? "Export" : "Consumption") is from \(roles.main.names): \(kind), in \(unit.symbol)."
    }

    private func describe(_ roles: ChannelRoles, hasPower: Bool, findings: inout Findings) {
        let power = roles.energy.isEmpty || !hasPower ? [] : roles.power
        let lists = [
            ("Export", roles.exportedEnergy + roles.exportedPower), ("Power", power), ("Current", roles.current),
            ("Voltage", roles.voltage),
        ]
        for (title, parts) in lists where !parts.isEmpty {
            findings.understood.append("\(title) is from \(parts.map(\.channel.name).cited).")
        }
        if conversion.isSigned { findings.understood.append("Negative values are export.") }
        let unused = roles.unused + (hasPower ? [] : roles.power)
        let series = unused.map(\.channel).filter { channel in !findings.unused.contains { $0.value == channel.column }
        }
        let names =
            findings.unused.map { "\($0.value.cited) (\($0.meaning))" }
            + (series.isEmpty ? [] : [series.map(\.name).cited])
        if !names.isEmpty { findings.understood.append("Not used: \(names.joined(separator: ", ")).") }
        let meters = Set(roles.used.map(\.channel.meter))
        if let other = unused.first(where: { $0.meaning.mayBeLoad && !meters.contains($0.channel.meter) }) {
            findings.warnings.append(
                "The file has other meters too, such as \(other.channel.meter.cited); --select chooses one.")
        }
        for part in roles.main {
            if let blanks = part.channel.blanks, self.blanks?.zeroTimes[.drawn] == nil,
                !part.meaning.isPart || !blanks.text.isEmpty || part.meaning.phase != nil
            {
                findings.warnings.append(
                    "\(part.name) has no number in \(blanks.count) rows, first in line \(blanks.line): \(blanks.text.cited)."
                )
            }
            guard sameTime != .add else { continue }
            if part.traits.repeats > 0 {
                findings.warnings.append("\(part.traits.repeats) rows of \(part.name) repeat others, and count once.")
            }
            if part.traits.conflicts.count > 0 {
                findings.warnings.append(
                    "\(part.traits.conflicts.count) values of \(part.name) have the time of another, as in line \(part.traits.conflicts.lines[1])."
                )
            }
        }
    }
}
