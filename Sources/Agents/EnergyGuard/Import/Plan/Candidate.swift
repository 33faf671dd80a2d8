import Tables

/// A channel that has values, with what they show.
struct Candidate {
    let index: Int
    var channel: Channel
    let traits: SeriesTraits

    var meaning: ChannelMeaning { channel.meaning }
    var name: String { channel.name.isEmpty ? "the table" : channel.name.cited }
    /// The unit that a flag or the file states.
    var statedUnit: MeterUnit? { channel.flag?.unit ?? meaning.unit }

    /// What the values of an energy channel are; nil where two readings are plausible. Values weigh more than words.
    var energyForm: ChannelMeaning.Form? {
        if meaning.isFormDefined { return meaning.form }
        switch traits.shape {
        case .rising: return .register
        case .risingDaily: return .dailyCounter
        // A register that runs backwards while the site exports also goes up and down, but by little.
        case .varying: return meaning.form == .register && traits.relativeChange < 0.05 ? nil : .usage
        case .unclear:
            if traits.neverFalls, traits.relativeChange < (meaning.form == .usage ? 0.005 : 0.05) { return .register }
            if meaning.form == .register || meaning.form == .dailyCounter {
                return traits.neverFalls || traits.relativeChange == 0 ? .register : nil
            }
            let barelyMoves = traits.relativeChange > 0 && traits.relativeChange < 0.001
            return (meaning.form == .usage || !traits.lengthsMs.isEmpty) && !barelyMoves ? .usage : nil
        }
    }

    /// Whether the values look like a register only because they rise, as those of a month that gets colder do.
    ///
    /// No load rises through all hours of a day, or through 48 parts of one. Nor does it rise by so little as a register does,
    /// except by chance in a few days.
    var mayBeRisingUsage: Bool {
        // A counter of each day, read once a day, is that day's usage.
        let saysUsage = meaning.form == .usage || meaning.form == .dailyCounter && traits.isDaily
        return energyForm == .register && !meaning.isFormDefined && (saysUsage || meaning.form == nil)
            && (traits.relativeChange >= 0.005 || saysUsage && traits.isDaily && traits.count < 12)
            && (traits.isDaily || traits.count < 48 && traits.coveredMs(as: .register) < 23 * 3_600_000)
    }

    /// Whether the values amount to any energy: they are not all zero, nor a register that stands still.
    var hasEnergy: Bool {
        traits.positives + traits.negatives > 0
            && (meaning.quantity == .power || energyForm != .register || traits.relativeChange > 0)
    }

    /// Whether the values look like generation, and neither a word nor a flag says that they are consumption.
    var seemsGenerated: Bool {
        traits.followsTheSun && channel.flag == nil && meaning.direction == nil && !meaning.isPart
            && !Words(channel.name).has(MeterVocabulary.consumed)
    }

    /// Whether a power may be the means of intervals: their lengths are stated, or the rows keep to a grid of minutes.
    var isLoadProfile: Bool {
        guard meaning.form != .instantPower, hasEnergy, let span = traits.span else { return false }
        return !traits.lengthsMs.isEmpty
            || traits.isRegular
                && [traits.stepMs ?? 1, span.lowerBound, span.upperBound].allSatisfy { $0 % 60_000 == 0 }
    }

    /// The flag that makes it the consumption.
    var consumptionFlag: MeterFileOptions.Name {
        meaning.quantity == .power ? .power : energyForm == .usage ? .usage : .energy
    }

    /// How the values would be read as the consumption.
    var likelyForm: ChannelMeaning.Form { meaning.quantity == .power ? .meanPower : energyForm ?? .usage }

    /// The mean power in the unit of the values.
    var meanRate: Double { traits.meanRate(as: likelyForm) }
}

extension [Candidate] {
    /// The channels in a sentence.
    var names: String { count > 8 ? map(\.channel.name).cited : map(\.name).joined(separator: " + ") }

    /// The choice that makes these columns the consumption in a form, with their total.
    func choice(as form: ChannelMeaning.Form) -> MeterFileRefusal.Choice {
        let flags: [ChannelMeaning.Form: MeterFileOptions.Name] = [
            .usage: .usage, .meanPower: .meanPower, .instantPower: .power,
        ]
        return .init(flags[form] ?? .energy, flagValue ?? "")
    }

    /// The choices that name these columns with a flag, one for each unit; none where they are not columns.
    func choices(_ flag: MeterFileOptions.Name, in units: [MeterUnit]) -> [MeterFileRefusal.Choice] {
        flagValue.map { columns in units.map { .init(flag, "\(columns):\($0.symbol)") } } ?? []
    }

    /// The value of a flag that names these columns; nil where they are not columns.
    var flagValue: String? {
        var columns: [String] = []
        for column in compactMap(\.channel.column) where !columns.contains(column) { columns.append(column) }
        return columns.isEmpty ? nil : columns.joined(separator: "+")
    }
}
