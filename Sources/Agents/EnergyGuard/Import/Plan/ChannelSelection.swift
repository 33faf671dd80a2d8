import EnergyGuardRules

/// Chooses, among the channels that could fill a role, the one that does, or the phases or tariffs that add up to it.
struct ChannelSelection {
    let options: MeterFileOptions
    /// Whether the file states its intervals.
    let hasStamps: Bool

    /// Returns nothing only for no candidates.
    func choose(_ all: [Candidate]) throws(MeterFileRefusal) -> [Candidate] {
        var pool = all
        func prefer(_ isBetter: (Candidate) -> Bool) {
            if pool.contains(where: isBetter) { pool.removeAll { !isBetter($0) } }
        }
        // The words of one meter do not outrank another meter, except that the grid connection is the building's.
        if Set(pool.map(\.channel.meter)).count > 1 {
            prefer { $0.meaning.isMain }
            guard Set(pool.map(\.channel.meter)).count == 1 || Self.areParts(pool) || Self.followEachOther(pool) else {
                throw ambiguity(pool)
            }
        }
        prefer { $0.meaning.direction == .imported }
        prefer { $0.meaning.isMain }
        prefer { $0.meaning.direction != .net }
        prefer { $0.meaning.unit != nil }
        prefer { $0.meaning.quantity != nil }
        if pool.first?.meaning.quantity != .power {
            // Of a register and its differences, the one whose times are certain.
            let form: ChannelMeaning.Form = hasStamps ? .usage : .register
            // The register of an unused tariff stands still, and shows no form.
            let idle =
                pool.contains { $0.energyForm == form && $0.meaning.isPart }
                ? pool.filter { $0.meaning.isPart && $0.energyForm == nil && $0.traits.relativeChange == 0 }.map(
                    \.index) : []
            prefer { $0.energyForm == form || idle.contains($0.index) }
            prefer { $0.energyForm != .dailyCounter }
        }
        if pool.count <= 1 || Self.areParts(pool) || Self.followEachOther(pool) {
            let missed = all.filter { Self.isFurtherPart($0, of: pool) }
            guard missed.isEmpty else { throw ambiguity(pool + missed) }
            return pool
        }
        let (parts, wholes) = (pool.filter(\.meaning.isPart), pool.filter { !$0.meaning.isPart })
        let sum = parts.reduce(0) { $0 + $1.traits.sum }
        if let total = wholes.first(where: { Self.areClose($0.traits.sum, sum) }), !parts.isEmpty { return [total] }
        let totals = wholes.filter(\.meaning.isTotal)
        let partsRate = Self.areParts(parts) ? parts.reduce(0) { $0 + $1.meanRate } : 0
        if totals.count == 1, partsRate <= 1.02 * totals[0].meanRate,
            pool.allSatisfy({ $0.meanRate <= 1.02 * totals[0].meanRate || $0.meaning.unit != totals[0].meaning.unit })
        {
            return totals
        }
        // The same values twice, perhaps in two units, or rounded at two resolutions.
        let rates = pool.map { $0.meanRate / ($0.meaning.unit?.divisor ?? 1) }
        let differInStep = Set(pool.map(\.traits.stepMs)).count == pool.count
        let isSameEnergy = differInStep && pool.allSatisfy { Self.areClose($0.traits.sum, pool[0].traits.sum) }
        if parts.isEmpty,
            isSameEnergy
                || rates.allSatisfy({ abs($0 - rates[0]) <= 1e-6 * rates[0] })
                    && Set(pool.map(\.meaning.stem.first)).count == 1
        {
            return [pool.max { $0.traits.count < $1.traits.count } ?? pool[0]]
        }
        throw ambiguity(pool)
    }

    /// Whether the channels are different phases or tariffs of the same thing.
    static func areParts(_ pool: [Candidate]) -> Bool {
        pool.allSatisfy { $0.meaning.isPart && $0.meaning.stem == pool[0].meaning.stem }
            && Set(pool.map { "\($0.meaning.phase ?? -1) \($0.meaning.tariff ?? "")" }).count == pool.count
            && (Set(pool.map(\.channel.meter)).count == 1
                || pool.allSatisfy { $0.channel.meter.count(where: \.isNumber) <= 2 })
    }

    /// Whether a channel that the preferences left out is named like the chosen parts, but for another phase or tariff.
    private static func isFurtherPart(_ other: Candidate, of chosen: [Candidate]) -> Bool {
        guard let first = chosen.first, first.meaning.isPart, other.meaning.isPart, other.meaning.direction == nil
        else { return false }
        return other.channel.meter == first.channel.meter && Set(other.meaning.stem).isSubset(of: first.meaning.stem)
            && !chosen.contains { $0.meaning.phase == other.meaning.phase && $0.meaning.tariff == other.meaning.tariff }
    }

    /// Whether the channels are the intervals of a meter and of those that replaced it.
    private static func followEachOther(_ pool: [Candidate]) -> Bool {
        let meters = Dictionary(grouping: pool, by: \.channel.meter).values
        guard meters.count > 1, pool.allSatisfy({ $0.energyForm == .usage }),
            meters.allSatisfy({ $0.count == 1 || areParts($0) })
        else { return false }
        let spans = meters.compactMap { ClosedRange(enclosing: $0.map(\.traits.span)) }
            .sorted { $0.lowerBound < $1.lowerBound }
        return zip(spans, spans.dropFirst()).allSatisfy { $0.upperBound < $1.lowerBound }
    }

    private static func areClose(_ one: Double, _ other: Double) -> Bool { abs(one - other) <= 0.01 * abs(other) }

    private func ambiguity(_ pool: [Candidate]) -> MeterFileRefusal {
        func distinct(_ texts: [String]) -> [String] {
            var seen: Set<String> = []
            return texts.filter { seen.insert($0).inserted }
        }
        let meters = distinct(pool.map(\.channel.meter))
        if meters.count > 1 {
            return MeterFileRefusal("the file has \(meters.count) meters", meters.map { options.choice(selecting: $0) })
        }
        let reason = "the file has several series that could be the consumption, \(pool.map(\.channel.name).cited)"
        guard distinct(pool.compactMap(\.channel.column)).count > 1 else {
            let labels = distinct(pool.flatMap(\.channel.labels)).filter { label in
                !pool.allSatisfy { $0.channel.labels.contains(label) }
            }
            return MeterFileRefusal(reason, labels.map { options.choice(selecting: $0) })
        }
        let groups = pool.prefix(8).map { [$0] } + (pool.count <= 8 ? [pool] : [])
        return MeterFileRefusal(
            reason,
            groups.map { group in
                .init(group[0].consumptionFlag, group.flagValue ?? "", group.count > 1 ? "their sum" : "")
            })
    }
}
