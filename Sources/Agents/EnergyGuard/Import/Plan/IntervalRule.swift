import EnergyGuardRules
import Settings
import Wire

/// Decides how long the intervals of a file are, and whether its times are their starts or their ends.
struct IntervalRule {
    let roles: ChannelRoles
    let recording: Recording
    let options: MeterFileOptions

    private var main: [Candidate] { roles.main }
    private var traits: SeriesTraits { main.max { $0.traits.count < $1.traits.count }?.traits ?? main[0].traits }
    private var statesLengths: Bool { !traits.lengthsMs.isEmpty }

    /// Whether a power is the mean of an interval, and not a sample.
    var powerIsMean: Bool {
        if options.column(.meanPower) != nil || statesLengths || options.stamps != nil || options.everyMs != nil {
            return true
        }
        guard main[0].meaning.form != .instantPower, traits.isRegular, let stepMs = traits.stepMs else { return false }
        if recording.stamps != nil || main[0].meaning.form == .meanPower { return true }
        // A load profile fills whole days or hours. Under `--power`, short steps are samples.
        return stepMs >= (main[0].channel.flag == nil ? 60_000 : 900_000) && stampsByPattern(stepMs: stepMs) != nil
    }

    /// Refuses samples that lie on a grid of minutes, as the means of a load profile do.
    func checkSamplesAreNoMeans() throws(MeterFileRefusal) {
        guard main[0].channel.flag == nil, main[0].isLoadProfile, !recording.holdsSamples, let stepMs = traits.stepMs,
            main.flagValue != nil
        else { return }
        throw MeterFileRefusal(
            "nothing shows whether \(main.names) holds samples or the means of intervals",
            [.init(.power, main.flagValue ?? "", "samples")] + stampsChoices(stepMs: stepMs))
    }

    func intervals(findings: inout Findings) throws(MeterFileRefusal) -> IntervalCutter.Rule {
        if statesLengths { return try stated(&findings) }
        guard let stepMs = options.everyMs ?? traits.stepMs else {
            throw MeterFileRefusal("a single row does not show how long its interval is: give --every, as in 15m or 1h")
        }
        if let usualMs = traits.stepMs, traits.count > 3, traits.isRegular { try checkEvery(against: usualMs) }
        guard traits.isRegular || options.everyMs != nil || main[0].channel.flag != nil else {
            throw MeterFileRefusal(
                "the rows of \(main.names) are not evenly spaced, and may be of several meters",
                recording.selectors + [.init(.usage, main.flagValue ?? "", "each row is the energy of one interval")])
        }
        if let given = options.stamps, let written = recording.stamps, given != written {
            findings.warnings.append(
                "Times are the \(given.rawValue) of their interval as --stamps says, although the header says \(written.rawValue)."
            )
        }
        if let period = calendarPeriod(stepMs: stepMs) {
            findings.understood.append("Each row is one \(period.rawValue).")
            return IntervalCutter.Rule(
                length: .calendar(period),
                stamps: options.stamps ?? recording.stamps ?? (traits.stampsLastMoments ? .end : .start))
        }
        let (stated, pattern) = (options.stamps ?? recording.stamps, stampsByPattern(stepMs: stepMs))
        let length = Quantity.durationText(UInt64(stepMs))
        guard let stamps = stated ?? (pattern?.isProven == true ? pattern?.stamps : nil) else {
            throw MeterFileRefusal(
                "nothing shows whether a time is the start or the end of its \(length)", stampsChoices(stepMs: stepMs))
        }
        let why = stated == nil ? ", as the first and last rows show" : ""
        findings.understood.append(
            "Intervals last \(length), and a row's time is the \(stamps.rawValue) of its interval\(why).")
        return IntervalCutter.Rule(length: options.everyMs == nil ? .usually(stepMs) : .fixed(stepMs), stamps: stamps)
    }

    private func stampsChoices(stepMs: Int64) -> [MeterFileRefusal.Choice] {
        [("start", 0), ("end", stepMs)].map { stamps, earlierMs in
            let begin = EnergyTime.text((span?.lowerBound ?? 0) - earlierMs, zone: options.zone).prefix(16)
            return .init(.stamps, stamps, "the first interval begins on \(begin.replacing("T", with: " at "))")
        }
    }

    private func stated(_ findings: inout Findings) throws(MeterFileRefusal) -> IntervalCutter.Rule {
        let lengthMs = traits.lengthsMs.min() ?? 0
        try checkEvery(against: lengthMs)
        guard options.stamps != .end else {
            throw MeterFileRefusal("the file states where each interval starts and ends: leave out --stamps")
        }
        let lengths = traits.lengthsMs.sorted().map { Quantity.durationText(UInt64($0)) }
        findings.understood.append(
            "Intervals last \(lengths.count > 3 ? "as long as each row says" : lengths.joined(separator: " or ")).")
        return IntervalCutter.Rule(length: .usually(lengthMs), stamps: .start)
    }

    private func checkEvery(against usualMs: Int64) throws(MeterFileRefusal) {
        guard let everyMs = options.everyMs, abs(everyMs - usualMs) * 8 > usualMs else { return }
        throw MeterFileRefusal("the file's intervals last \(Quantity.durationText(UInt64(usualMs))): leave out --every")
    }

    private var span: ClosedRange<Int64>? {
        (traits.overlaps.totals > 0 ? traits.span : recording.span ?? traits.span).map {
            traits.stampsLastMoments
                ? SeriesTraits.roundedUp($0.lowerBound)...SeriesTraits.roundedUp($0.upperBound) : $0
        }
    }

    /// A meter that is read from midnight on gives each row the rise of its register since the row before.
    private var hasUnusedRegister: Bool {
        let sum = roles.energy.reduce(0) { $0 + $1.traits.sum }
        return sum > 0 && recording.totals.contains { $0.isRegister(risingBy: sum) }
    }

    /// Days may have 23 hours, and months 28 days.
    private func calendarPeriod(stepMs: Int64) -> ConsumptionPeriod? {
        let (hourMs, dayMs) = (Int64(3_600_000), CivilTime.dayMs)
        let period: ConsumptionPeriod? =
            (23 * hourMs...25 * hourMs).contains(stepMs)
            ? .day : (28 * dayMs - hourMs...31 * dayMs + hourMs).contains(stepMs) ? .month : nil
        guard let period, let span else { return nil }
        return [span.lowerBound, span.upperBound].allSatisfy { period.start(of: $0, zone: options.zone) == $0 }
            ? period : nil
    }

    /// Start times of whole days begin at midnight, and end times finish there. That proves them. One midnight, or whole hours, may be
    /// chance, and only show that the rows are intervals.
    private func stampsByPattern(stepMs: Int64) -> (stamps: MeterFileOptions.Stamps, isProven: Bool)? {
        guard let span else { return nil }
        if traits.stampsLastMoments { return (.end, true) }
        // One hour east of Greenwich, the starts of the hours of a day of UTC are the ends of those of a local day.
        let isDayOfUTC =
            recording.isInUTC && span.lowerBound % CivilTime.dayMs == 0
            && (span.upperBound + stepMs) % CivilTime.dayMs == 0
        if isDayOfUTC, Int64(options.zone.offsetSeconds(atMs: span.lowerBound)) * 1_000 == stepMs { return nil }
        for (zone, periodMs) in [(options.zone, CivilTime.dayMs), (.utc, CivilTime.dayMs), (options.zone, 3_600_000)] {
            func isBorder(_ ms: Int64) -> Bool { zone.localMs(atMs: ms) % periodMs == 0 }
            let (first, last) = (span.lowerBound, span.upperBound)
            let startsLate = isBorder(first - stepMs) || isBorder(first - (traits.firstStepMs ?? stepMs))
            guard stepMs < periodMs else {
                return stepMs == CivilTime.dayMs || stepMs == 7 * CivilTime.dayMs ? (.start, false) : nil
            }
            let (forStart, forEnd) = ([isBorder(first), isBorder(last + stepMs)], [startsLate, isBorder(last)])
            let isOneEnough =
                zone == options.zone && periodMs == CivilTime.dayMs
                && (last - first + stepMs >= periodMs || isBorder(first))
            if forStart == [true, true] || forEnd == [true, true] {
                return (
                    forStart[0] ? .start : .end,
                    periodMs == CivilTime.dayMs && (zone == options.zone || recording.isInUTC)
                        && !(forStart[0] && hasUnusedRegister)
                )
            }
            for edge in 0...1 where isOneEnough && (forStart[edge] || forEnd[edge]) {
                return (forStart[edge] ? .start : .end, false)
            }
        }
        return nil
    }
}
