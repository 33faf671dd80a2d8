import Tables

/// Judges the chosen series by their result, against the other ways to read the file.
///
/// Unless a flag has decided, a doubt refuses the file.
struct PlanReview {
    let roles: ChannelRoles
    let recording: Recording
    let options: MeterFileOptions

    private var isDecided: Bool { roles.main.contains { $0.channel.flag != nil || $0.meaning.isFormDefined } }

    /// The unused series of the chosen meter that hold energy or power.
    private var rivals: [Candidate] {
        let meters = Set(roles.main.map(\.channel.meter))
        return roles.unused.filter { $0.meaning.mayBeLoad && $0.hasEnergy && meters.contains($0.channel.meter) }
    }

    /// The columns of changing numbers of which nothing is used.
    var unusedTotals: [ColumnTotal] {
        let used = Set(roles.used.compactMap(\.channel.column))
        return recording.totals.filter { !used.contains($0.name) }
    }

    /// Doubts a column that repeats the totals of another.
    func checkColumns(_ findings: inout Findings) throws(MeterFileRefusal) {
        findings.unused = unusedTotals.map(\.choice)
        guard !isDecided else { return }
        let others = unusedTotals.filter { ChannelMeaning([$0.column.name]).mayBeLoad }
        for used in recording.totals where roles.main.contains(where: { $0.channel.column == used.name }) {
            let parts = others.filter(used.repeatsTotals)
            guard parts.isEmpty else {
                throw MeterFileRefusal(
                    "\(used.name.cited) seems to repeat the totals of \(parts.map(\.name).cited) in each of their rows",
                    (parts + [used]).map { .init(.usage, $0.name) })
            }
        }
    }

    /// Refuses the file if another column could be the consumption, and would change the total by over 3 %.
    func checkOtherColumns(than form: ChannelMeaning.Form?) throws(MeterFileRefusal) {
        guard !isDecided, !roles.isExportOnly, let form, roles.main.flagValue != nil else { return }
        // Samples of power need not add up to the energy beside them, but a load profile does, unless it is net of export.
        let profiles =
            roles.energy.isEmpty
            ? [] : [roles.power].filter { $0.first.map { $0.isLoadProfile && !$0.traits.isSigned } == true }
        let series = rivals.filter { [nil, .imported].contains($0.meaning.direction) }
            .filter { roles.energy.isEmpty || $0.meaning.quantity != .power || $0.isLoadProfile }
        let differing = series.filter { !Self.repeats([$0], roles.main) }
        let arePartsOfMain = differing.count > 1 && Self.repeats(differing, roles.main)
        let others = (arePartsOfMain ? [] : differing.map { [$0] }) + profiles.filter { !Self.repeats($0, roles.main) }
        let choices = others.compactMap(choice) + unnamedColumns.map(\.choice)
        guard !choices.isEmpty else { return }
        throw MeterFileRefusal(
            "the consumption may be in \(roles.main.names), or in \(choices.map(\.value).cited)",
            [roles.main.choice(as: form)] + choices)
    }

    /// The columns without a telling header. They can rival only a main column that has none either, or has labels that may be theirs.
    private var unnamedColumns: [ColumnTotal] {
        let main = roles.main[0].channel
        let header = ChannelMeaning([main.column ?? ""])
        let isWeak = header.quantity == nil && header.direction == nil || !main.labels.isEmpty
        return unusedTotals.filter {
            recording.ignoredColumns.contains($0.name) && ChannelMeaning([$0.column.name]).mayBeLoad
                && (isWeak || Words($0.column.name).has(MeterVocabulary.value))
        }
    }

    /// Doubts a result of zero.
    func checkHasEnergy(_ findings: inout Findings) throws(MeterFileRefusal) {
        guard roles.main.contains(where: { $0.traits.count > 2 }), !roles.main.contains(where: \.hasEnergy) else {
            return
        }
        let others = (rivals + roles.power.filter(\.hasEnergy)).filter {
            ![.exported, .generated].contains($0.meaning.direction)
        }
        let choices = others.compactMap { choice(of: [$0]) } + recording.ignoredColumns.map { .init(.usage, $0) }
        let exports = (roles.exportedEnergy + roles.exportedPower).contains(where: \.hasEnergy)
        // A column with a unit in its header is a meter, which may be idle.
        let isMeter = roles.main.contains { ChannelMeaning.unit(in: $0.channel.column ?? "") != nil }
        guard isDecided || isMeter || exports || choices.isEmpty else {
            let own = roles.main.flagValue.map { [MeterFileRefusal.Choice(roles.main[0].consumptionFlag, $0)] } ?? []
            throw MeterFileRefusal(
                "\(roles.main.names) amounts to 0 kWh, but other columns have values", choices.prefix(8) + own)
        }
        let advice = isDecided || choices.isEmpty ? "" : " These have values: \(choices.map(\.value).cited)."
        findings.warnings.append(
            "\(roles.main.names) amounts to 0 kWh: its values are all zero, or never change.\(advice)")
    }

    /// Doubts a result that leaves energy out, or whose shape contradicts its unit or its direction.
    func checkResult(of form: ChannelMeaning.Form, _ findings: inout Findings)
        throws(MeterFileRefusal)
    {
        guard let first = roles.main.first else { return }
        if roles.energy.isEmpty, first.traits.isDaily, !isDecided, options.unit == nil,
            !Words(first.channel.name).has(MeterVocabulary.mean)
        {
            let symbol = first.statedUnit?.symbol ?? "kW"
            throw MeterFileRefusal(
                "\(first.name) is in \(symbol), but one value for a day or more is usually energy in \(symbol)h",
                [symbol + "h", symbol].map { .init(.unit, $0) })
        }
        if roles.isExportOnly {
            findings.warnings.append("The file has only export, and adds no consumption.")
        } else if roles.main.allSatisfy(\.seemsGenerated) {
            let doubt = "\(first.name) is zero in every night, like solar generation"
            if let columns = roles.main.flagValue {
                throw MeterFileRefusal(doubt, [roles.main.choice(as: form), .init(.export, columns, "no consumption")])
            }
            findings.warnings.append("\(doubt). It counts as consumption.")
        }
        // A load that grows through each day has the same shape as a daily counter.
        if form == .dailyCounter, !isDecided, roles.main.contains(where: { [nil, .usage].contains($0.meaning.form) }) {
            throw MeterFileRefusal(
                "\(roles.main.names) only rises within each day, so it may be a daily counter or the energy of each interval",
                [form, .usage].map { roles.main.choice(as: $0) })
        }
        let exports = roles.exportedEnergy.isEmpty ? roles.exportedPower : roles.exportedEnergy
        let lost = rivals.filter { $0.meaning.direction == .exported && !Self.repeats([$0], exports) }
        if !lost.isEmpty, options[.export] == nil {
            findings.warnings.append(
                "Not counted, although it looks like export: \(lost.map(\.channel.name).cited). --export names the export."
            )
        }
        for part in roles.main + roles.exportedEnergy {
            let (totals, unexplainedLine, shortenedLine) = part.traits.overlaps
            if totals > 0 {
                findings.understood.append(
                    "\(totals) rows of \(part.name) are totals of other rows, and are left out.")
            }
            if let line = unexplainedLine, !roles.energy.isEmpty {
                findings.warnings.append(
                    "Line \(line) spans other rows of \(part.name) but is not their sum. Only those rows count.")
            }
            if let line = shortenedLine {
                findings.warnings.append("Line \(line) ends after the next row begins, and is taken to end there.")
            }
        }
    }

    /// Whether series add up to the energy of the used ones within 3 %, perhaps in another form or unit, or for a shorter time.
    private static func repeats(_ others: [Candidate], _ used: [Candidate]) -> Bool {
        func coveredMs(_ parts: [Candidate]) -> Double {
            let byTariff = parts.allSatisfy { $0.meaning.tariff != nil }
            return Double(parts.map { $0.traits.coveredMs(as: byTariff ? .register : $0.likelyForm) }.max() ?? 0)
        }
        guard
            others.contains(where: { other in used.contains { $0.channel.column != other.channel.column } })
                || others.count > 1
        else { return false }
        let (otherMs, usedMs) = (coveredMs(others), coveredMs(used))
        let stepMs = Double(used.first?.traits.stepMs ?? 0)
        guard 2 * otherMs > usedMs, 0.97 * otherMs <= usedMs + stepMs else { return false }
        let usedRate = used.reduce(0) { $0 + $1.meanRate }
        let rates = [others.map(\.meanRate), others.map { $0.traits.meanRate(as: .meanPower) }].map { $0.reduce(0, +) }
        return rates.contains { rate in [1, 1e3, 1e-3].contains { abs(rate * $0 - usedRate) <= 0.03 * usedRate } }
    }

    private func choice(of parts: [Candidate]) -> MeterFileRefusal.Choice? {
        let (other, main) = (parts[0], roles.main[0].channel)
        guard other.channel.column == nil || other.channel.column == main.column else {
            return parts.choice(as: other.likelyForm)
        }
        return other.channel.labels.first { !main.labels.contains($0) }.map { options.choice(selecting: $0) }
    }
}
