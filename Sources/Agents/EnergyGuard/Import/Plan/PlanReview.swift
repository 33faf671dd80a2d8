import Tables

/// Judges the chosen series by their result, against the other ways to read the file.
///
/// A doubt is a refusal if another reading is plausible and no flag has decided. Otherwise it is a warning.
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

    /// Doubts a column that repeats the totals of another, and one that was chosen although its header names no quantity.
    func checkColumns(_ findings: inout Findings) throws(MeterFileRefusal) {
        findings.unused = unusedTotals.map(\.choice)
        guard !isDecided else { return }
        let others = unusedTotals.filter { ChannelMeaning([$0.column.name]).mayBeLoad }
        for used in recording.totals where roles.main.contains(where: { $0.channel.column == used.name }) {
            let parts = others.filter(used.repeatsTotals)
            guard parts.isEmpty else {
                throw MeterFileRefusal(
                    "\(used.name.cited) seems to repeat the totals of \(parts.map(\.name).cited) in each of their rows",
                    (parts + [used]).map { .init(.usage, $0.name, "") })
            }
            let meaning = ChannelMeaning([used.column.name])
            let hidden = others.map(\.name).filter(recording.ignoredColumns.contains)
            guard meaning.quantity == nil, meaning.direction == nil, !hidden.isEmpty else { continue }
            return findings.warnings.append(
                "Nothing says that \(used.name.cited) is the consumption, and not \(hidden.cited). --usage or --energy chooses a column."
            )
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
        let choices =
            others.compactMap(choice) + recording.ignoredColumns.map { MeterFileRefusal.Choice(.usage, $0, "") }
        let exports = (roles.exportedEnergy + roles.exportedPower).contains(where: \.hasEnergy)
        // A column with a unit in its header is a meter, which may be idle.
        let isMeter = roles.main.contains { ChannelMeaning.unit(in: $0.channel.column ?? "") != nil }
        guard isDecided || isMeter || exports || choices.isEmpty else {
            let own =
                roles.main.flagValue.map { [MeterFileRefusal.Choice(roles.main[0].consumptionFlag, $0, "")] } ?? []
            throw MeterFileRefusal(
                "\(roles.main.names) amounts to 0 kWh, but other columns have values", choices.prefix(8) + own)
        }
        let advice = isDecided || choices.isEmpty ? "" : " These have values: \(choices.map(\.value).cited)."
        findings.warnings.append(
            "\(roles.main.names) amounts to 0 kWh: its values are all zero, or never change.\(advice)")
    }

    /// Doubts a result that leaves energy out, or whose shape contradicts its unit or its direction.
    func checkResult(_ findings: inout Findings) throws(MeterFileRefusal) {
        guard let first = roles.main.first else { return }
        if roles.energy.isEmpty, first.traits.isDaily, !isDecided, options.unit == nil,
            !Words(first.channel.name).has(MeterVocabulary.mean)
        {
            let symbol = first.statedUnit?.symbol ?? "kW"
            let doubt = MeterFileRefusal(
                "\(first.name) is in \(symbol), but one value for a day or more is usually energy in \(symbol)h",
                [.init(.unit, symbol + "h", ""), .init(.unit, symbol, "")])
            let texts = recording.titles + [Words(first.channel.name)]
            let speaksOfEnergy = texts.contains { $0.has(MeterVocabulary.energy) || $0.has(MeterVocabulary.consumed) }
            guard !speaksOfEnergy || Words(first.channel.name).has(MeterVocabulary.power) else { throw doubt }
            findings.warnings.append("\(doubt.reason). It is taken as mean power; --unit \(symbol)h says otherwise.")
        }
        if roles.isExportOnly {
            findings.warnings.append("The file has only export, and adds no consumption.")
        } else if roles.main.allSatisfy(\.seemsGenerated) {
            findings.warnings.append(
                "\(first.name) is zero in every night, like solar generation. It counts as consumption; --export names it as export."
            )
        }
        warnOfUnannouncedCounter(&findings)
        warnOfUnusedEnergy(&findings)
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

    /// A load that grows through each day has the same shape as a daily counter.
    private func warnOfUnannouncedCounter(_ findings: inout Findings) {
        let counters = roles.energy.filter {
            $0.energyForm == .dailyCounter && [nil, .usage].contains($0.meaning.form)
        }
        guard !counters.isEmpty, !isDecided else { return }
        findings.warnings.append(
            "\(counters.names) only rises within each day, and is taken as a daily counter. --usage names it as the energy of each interval."
        )
    }

    private func warnOfUnusedEnergy(_ findings: inout Findings) {
        let exports = roles.exportedEnergy.isEmpty ? roles.exportedPower : roles.exportedEnergy
        let lost = rivals.filter { $0.meaning.direction == .exported && !Self.repeats($0, exports) }
        if !lost.isEmpty, options[.export] == nil {
            findings.warnings.append(
                "Not counted, although it looks like export: \(lost.map(\.channel.name).cited). --export names the export."
            )
        }
        let drawn = rivals.filter {
            [nil, .imported].contains($0.meaning.direction) && $0.meaning.quantity != .power
                && !Self.repeats($0, roles.main)
        }
        let arePartsOfMain = drawn.count > 1 && Self.isSameRate(drawn.map(\.meanRate).reduce(0, +), as: roles.main)
        guard !drawn.isEmpty, !isDecided, !arePartsOfMain else { return }
        findings.warnings.append(
            "Not counted, although it looks like energy: \(drawn.map(\.channel.name).cited). --usage, --energy or --select chooses it."
        )
    }

    /// Whether a series is the same energy as the used ones, in another form or unit.
    private static func repeats(_ other: Candidate, _ used: [Candidate]) -> Bool {
        let isAsLong = used.contains {
            2 * (other.traits.span?.count ?? 0) > $0.traits.span?.count ?? 0
                && other.channel.column != $0.channel.column
        }
        return isAsLong
            && [other.meanRate, other.traits.meanRate(as: .meanPower)].contains { isSameRate($0, as: used) }
    }

    private static func isSameRate(_ rate: Double, as used: [Candidate]) -> Bool {
        let usedRate = used.map(\.meanRate).reduce(0, +)
        return [1, 1e3, 1e-3].contains { abs(rate * $0 - usedRate) <= 0.03 * usedRate }
    }

    private func choice(of other: Candidate) -> MeterFileRefusal.Choice? {
        guard let column = other.channel.column, column != roles.main[0].channel.column else {
            return other.channel.labels.first { !roles.main[0].channel.labels.contains($0) }.map {
                options.choice(selecting: $0)
            }
        }
        return .init(other.meaning.quantity == .power ? .meanPower : other.consumptionFlag, column, "")
    }
}
