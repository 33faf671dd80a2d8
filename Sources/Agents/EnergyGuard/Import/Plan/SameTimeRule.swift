import Tables

/// Decides about rows that have the same time and different values.
///
/// A few samples may share a time. Fewer intervals may, and ``MeterRows`` marks those to be skipped. Beyond that the user decides.
struct SameTimeRule {
    let main: [Candidate]
    let recording: Recording
    let options: MeterFileOptions

    /// Refuses a file whose labels tell such rows apart. That precedes any judgement of the values' shape.
    func requireSelection(ofIntervals: Bool) throws(MeterFileRefusal) {
        guard options.sameTime == nil else { return }
        let resolutions = recording.selectors.filter { Words($0.value).has(MeterVocabulary.resolution) }
        for candidate in conflicting(ofIntervals: ofIntervals) {
            guard resolutions.isEmpty else { throw MeterFileRefusal(Self.reason(candidate), resolutions) }
            guard !Self.hasFew(candidate), !recording.selectors.isEmpty else { continue }
            // A label may also differ by chance, as the quality of a day that was sent twice does.
            let others = Self.isMostlySound(candidate) ? Self.choices(mayAdd: true) : []
            throw MeterFileRefusal(
                Self.reason(candidate),
                recording.selectors.prefix(MeterFileRefusal.choicesMax - others.count) + others)
        }
    }

    /// Returns nil if nothing has to be decided.
    func decide(ofIntervals: Bool, _ findings: inout Findings) throws(MeterFileRefusal) -> MeterFileOptions.SameTime? {
        try requireSelection(ofIntervals: ofIntervals)
        if let given = options.sameTime {
            guard given == .skip || ofIntervals else {
                throw MeterFileRefusal("only intervals can be added, and \(main.names) has none: leave out --same-time")
            }
            if given == .add { findings.understood.append("Intervals with the same time are added.") }
            return given
        }
        guard let candidate = conflicting(ofIntervals: ofIntervals).first(where: { !Self.hasFew($0) }) else {
            return nil
        }
        let (conflicts, date) = (
            candidate.traits.conflicts, EnergyTime.text(candidate.traits.conflicts.firstMs, zone: options.zone)
        )
        let extent =
            Self.isMostlySound(candidate)
            ? "; the file has \(conflicts.count) such times, the first on \(date.prefix(10))"
            : ", as most rows do, so they may be of several meters or lack a part of their time"
        throw MeterFileRefusal(Self.reason(candidate) + extent, Self.choices(mayAdd: ofIntervals))
    }

    private func conflicting(ofIntervals: Bool) -> [Candidate] {
        main.filter { candidate in
            let count = candidate.traits.conflicts.count
            let isTolerated =
                count < 2 || 10 * count <= candidate.traits.count || candidate.traits.risesWithinMinutes
            return count > 0 && (ofIntervals || !isTolerated)
        }
    }

    private static func hasFew(_ candidate: Candidate) -> Bool {
        let count = candidate.traits.conflicts.count
        return (count <= 12 ? 10 : 100) * count <= candidate.traits.count
    }

    private static func isMostlySound(_ candidate: Candidate) -> Bool {
        2 * candidate.traits.conflicts.count <= candidate.traits.count
    }

    private static func reason(_ candidate: Candidate) -> String {
        let lines = candidate.traits.conflicts.lines
        return "lines \(lines[0]) and \(lines[1]) of \(candidate.name) have the same time and different values"
    }

    private static func choices(mayAdd: Bool) -> [MeterFileRefusal.Choice] {
        (mayAdd ? [MeterFileOptions.SameTime.add, .skip] : [.skip]).map { .init(.sameTime, $0.rawValue) }
    }
}
