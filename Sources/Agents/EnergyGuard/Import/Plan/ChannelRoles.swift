/// The channels that become the values of readings.
struct ChannelRoles {
    private(set) var energy: [Candidate] = []
    private(set) var power: [Candidate] = []
    private(set) var exportedEnergy: [Candidate] = []
    private(set) var exportedPower: [Candidate] = []
    /// The total first, if there is one, and then the phases.
    private(set) var current: [Candidate] = []
    private(set) var voltage: [Candidate] = []
    /// The phases of the power, where `power` is their total.
    private(set) var phasePower: [Candidate] = []

    /// Whether the file has no consumption, so that `energy` or `power` is its export.
    private(set) var isExportOnly = false
    private let options: MeterFileOptions
    private let candidates: [Candidate]
    private let selection: ChannelSelection

    /// The channels that consumption is computed from.
    var main: [Candidate] { energy.isEmpty ? power : energy }
    var used: [Candidate] { energy + power + exportedEnergy + exportedPower + current + voltage + phasePower }
    var unused: [Candidate] {
        let indices = Set(used.map(\.index))
        return candidates.filter { !indices.contains($0.index) }
    }

    init(_ candidates: [Candidate], hasStamps: Bool, options: MeterFileOptions) throws(MeterFileRefusal) {
        (self.candidates, self.options) = (candidates, options)
        selection = ChannelSelection(options: options, hasStamps: hasStamps)
        let hasExport = candidates.contains { $0.meaning.direction == .exported || $0.channel.flag?.name == .export }
        let drawn = candidates.filter {
            $0.channel.flag == nil && $0.meaning.mayBeLoad && ![.exported, .generated].contains($0.meaning.direction)
                && !(hasExport && $0.seemsGenerated)
        }
        power = try flagged([.power, .meanPower], as: .power)
        energy = try flagged([.energy, .usage], as: .energy)
        if energy.isEmpty, !options.excludes(.energy), options.column(.meanPower) == nil {
            let named = drawn.filter { $0.meaning.quantity == .energy }
            let hasPower = !power.isEmpty || drawn.contains { $0.meaning.quantity == .power }
            let unnamed = drawn.filter { $0.meaning.quantity == nil && (!hasPower || $0.meaning.direction != nil) }
            energy = try selection.choose(named + unnamed.filter { named.isEmpty || $0.meaning.direction != nil })
        }
        // Beside nothing but a yield, a plain power is that of the generator.
        let isGenerator =
            energy.isEmpty
            && candidates.contains { $0.meaning.quantity == .energy && $0.meaning.direction == .generated }
        let powers = drawn.filter {
            $0.meaning.quantity == .power && isOfMainMeter($0)
                && (!isGenerator || $0.meaning.direction != nil || $0.meaning.isMain)
        }
        if power.isEmpty, !options.excludes(.power) {
            // Beside the energy, a doubtful power is only left out.
            do { power = try selection.choose(powers) } catch { if energy.isEmpty { throw error } }
            if power.count == 1, !power[0].meaning.isPart { phasePower = Self.phases(among: powers) }
        }
        try checkIsElectricity()
        try chooseExport()
        if main.isEmpty, !(exportedEnergy + exportedPower).isEmpty {
            (energy, power, isExportOnly) = (exportedEnergy, exportedEnergy.isEmpty ? exportedPower : [], true)
            (exportedEnergy, exportedPower) = ([], [])
        }
        (current, voltage) = (try electrical(.current, .current), try electrical(.voltage, .voltage))
        guard main.isEmpty, current.isEmpty && voltage.isEmpty || candidates.contains(where: \.meaning.mayBeLoad) else {
            return
        }
        let others = candidates.filter { $0.channel.column != nil && $0.channel.labels.isEmpty }
        throw MeterFileRefusal(
            candidates.isEmpty
                ? "the file has no values"
                : "the file has no consumption of electricity, only \(candidates.map(\.channel.name).cited)",
            others.map { .init($0.consumptionFlag, $0.channel.column ?? "", "to count it all the same") })
    }

    private func isOfMainMeter(_ candidate: Candidate) -> Bool {
        main.isEmpty || main.contains { $0.channel.meter == candidate.channel.meter }
    }

    /// Gas is billed in kWh too, and its rows then come in cubic metres as well.
    private func checkIsElectricity() throws(MeterFileRefusal) {
        guard let first = energy.first?.channel, first.flag == nil else { return }
        let isGas = candidates.map(\.channel).contains { other in
            let differing = other.labels.filter { !first.labels.contains($0) }
            return other.column == first.column && other.meter == first.meter && differing.count == 1
                && ["m³", "m3"].contains(differing[0])
        }
        if isGas {
            throw MeterFileRefusal("\(energy.names) is also given in m³, so the file is of gas and not of electricity")
        }
    }

    /// The columns that flags name. Where their rows have labels, only the rows of consumption count.
    private func flagged(_ names: [MeterFileOptions.Name], as quantity: MeterUnit.Quantity) throws(MeterFileRefusal)
        -> [Candidate]
    {
        let named = candidates.filter { $0.channel.flag.map { names.contains($0.name) } ?? false }
        if named.isEmpty, let name = names.first(where: { options.column($0) != nil }) {
            throw MeterFileRefusal("\((options[name] ?? "").cited), which --\(name.rawValue) names, has no numbers")
        }
        guard Set(named.map { $0.channel.labels + [$0.channel.meter] }).count > 1 else { return named }
        let fitting = named.filter {
            !$0.meaning.isForeign && $0.meaning.quantity ?? quantity == quantity && $0.meaning.direction != .generated
                && ($0.meaning.direction == .exported) == (names == [.export])
        }
        guard let first = fitting.first else {
            throw MeterFileRefusal("no row of \(named.names) holds \(quantity.rawValue): choose rows with --select")
        }
        let terms = fitting.filter { $0.channel.column == first.channel.column }
        let rows = try selection.choose(terms).map { $0.channel.labels + [$0.channel.meter] }
        return fitting.filter { rows.contains($0.channel.labels + [$0.channel.meter]) }
    }

    private mutating func chooseExport() throws(MeterFileRefusal) {
        guard !options.excludes(.export) else { return }
        let named = try flagged([.export], as: energy.isEmpty && !power.isEmpty ? .power : .energy)
        guard named.isEmpty else {
            if main.isEmpty ? named[0].meaning.quantity == .power : energy.isEmpty {
                exportedPower = named
            } else {
                exportedEnergy = named
            }
            return
        }
        let taken = Set(used.map(\.index))
        // An entity whose name says that it is the export belongs to the meter beside it.
        let exported = candidates.filter {
            $0.meaning.direction == .exported && $0.meaning.mayBeLoad && !taken.contains($0.index)
                && (isOfMainMeter($0) || ChannelMeaning([$0.channel.meter]).direction == .exported)
        }
        if power.isEmpty || !energy.isEmpty {
            let isUsage = energy.first.map { $0.channel.flag?.name == .usage || $0.energyForm == .usage }
            exportedEnergy = try export(
                among: exported.filter {
                    $0.meaning.quantity != .power
                        && (isUsage == nil || $0.traits.shape == .unclear || ($0.energyForm == .usage) == isUsage
                            || $0.mayBeRisingUsage)
                })
        }
        guard !power.isEmpty || energy.isEmpty else { return }
        // Beside the energy, a doubtful power is only left out.
        do { exportedPower = try export(among: exported.filter { $0.meaning.quantity == .power }) } catch {
            if energy.isEmpty, exportedEnergy.isEmpty { throw error }
        }
    }

    /// Chooses the export. Of several columns, it is the one that is named like the consumption.
    private func export(among pool: [Candidate]) throws(MeterFileRefusal) -> [Candidate] {
        for some in [pool, pool.filter { $0.meaning.stem == main.first?.meaning.stem }, pool.filter(\.hasEnergy)]
        where !some.isEmpty {
            if let chosen = try? selection.choose(some) { return chosen }
        }
        guard pool.contains(where: \.hasEnergy) else { return [] }
        let columns = Set(pool.compactMap(\.channel.column)).sorted()
        throw MeterFileRefusal(
            "the file has several series that could be the export, \(pool.map(\.channel.name).cited)",
            ((columns.count > 1 ? columns : []) + (main.isEmpty ? [] : ["none"])).map { .init(.export, $0) })
    }

    private func electrical(_ flag: MeterFileOptions.Name, _ quantity: MeterUnit.Quantity) throws(MeterFileRefusal)
        -> [Candidate]
    {
        guard options[flag] == nil else { return try flagged([flag], as: quantity) }
        let found = candidates.filter { candidate in
            // Without a unit, a voltage outside this range is in tenths or thousandths, or is that of a battery.
            let isPlausible =
                quantity == .current || candidate.meaning.unit != nil
                || (50...1_000).contains(candidate.traits.meanRate(as: .meanPower))
            return candidate.channel.flag == nil && candidate.meaning.quantity == quantity
                && !candidate.meaning.isForeign
                && candidate.meaning.direction != .generated && isOfMainMeter(candidate) && isPlausible
        }
        let (phases, wholes) = (Self.phases(among: found), found.filter { $0.meaning.phase == nil })
        if phases.isEmpty { return wholes.count == 1 ? wholes : found.count == 1 ? found : [] }
        return wholes.filter { $0.meaning.isFormDefined } + phases
    }

    private static func phases(among pool: [Candidate]) -> [Candidate] {
        let phases = pool.filter { $0.meaning.phase != nil }
        return (phases.count > 1 || phases.first?.meaning.isFormDefined == true)
            && Set(phases.map(\.meaning.phase)).count == phases.count ? phases : []
    }
}
