/// Evaluates every reading of every floor and says which alerts began, became worse, last or are over.
///
/// Limits, patterns and silent meters share one state machine (``AlertCondition``). **The limit itself is allowed**: "over" is
/// strictly more and "under" strictly less, here as in what the pages show in red.
///
/// **Duplicates** are evaluated once. **Late readings**, which are older than the floor's newest one, are evaluated apart
/// (``LateAlerts``). All state is in ``FloorState`` and can be stored, so that a restarted detector goes on where it was.
package struct AlertEngine: Sendable {
    /// What happened since the engine was made.
    package struct Counters: Equatable, Sendable {
        /// Readings evaluated.
        package var evaluated = 0
        /// Readings older than the floor's last.
        package var late = 0
        /// Readings of the same time as the floor's last.
        package var duplicates = 0
        /// Readings that are not acceptable at all (not finite, out of range, far ahead of the clock).
        package var invalid = 0
        /// Register values that the floor cannot have reached.
        package var doubtfulRegisters = 0
    }

    private let settings: EnergySettings
    private var floors: [Int: FloorState] = [:]
    private var patterns: [Int: FloorPatterns] = [:]

    /// What happened.
    package private(set) var counters = Counters()

    /// An engine that knows no floor yet.
    package init(settings: EnergySettings = EnergySettings()) {
        self.settings = settings
    }

    /// The state of `floor`, to be stored; nil when it has seen none of its readings.
    package func state(floor: Int) -> FloorState? { floors[floor] }

    /// Goes on from a stored state; nil forgets the floor.
    package mutating func restore(_ state: FloorState?, floor: Int) {
        floors[floor] = state
        if state == nil { patterns[floor] = nil }
    }

    /// Takes over what has been learned of a floor.
    package mutating func restore(_ learned: FloorPatterns, floor: Int) {
        patterns[floor] = learned
    }

    /// Forgets what is usual on a floor, whose baseline has changed.
    package mutating func forgetPatterns(floor: Int) { patterns[floor] = nil }

    /// Whether what is usual on a floor at a moment (ms since 1970) is known here, or known to be unknown.
    package func knowsPatterns(floor: Int, atMs: Int64) -> Bool {
        patterns[floor]?.covers(atMs: atMs, zone: settings.baseline.zone) ?? false
    }

    /// Forgets every floor, for states that somebody else may have carried on meanwhile.
    package mutating func forgetAll() {
        floors.removeAll(keepingCapacity: true)
        patterns.removeAll(keepingCapacity: true)
    }

    /// What one reading brings about.
    package struct Evaluation: Equatable, Sendable {
        /// What it says for the floor's baseline; nil for a reading that comes late or twice.
        package var observation: Observation?
        /// The alerts that changed.
        package var alerts: [Alert] = []
        /// The time at which it counts for consumption, whatever its place in the order; nil if it does not count.
        package var sampleMs: Int64?
        /// What a reading from before the floor's first one says for the baseline.
        package var past: Observation?

        /// Creates an evaluation that has only alerts.
        package init(alerts: [Alert] = []) { self.alerts = alerts }
    }

    /// Evaluates one reading that was received at `receivedMs`, by the rules in force at `nowMs` (both ms since 1970). The alerts of
    /// `isHistory` are kept, and nobody is notified, unless the floor's readings come as time passes: then its clock is wrong.
    /// With `defersReturn` the end of a `no_data` alert is left to ``handleSilence(floor:rules:nowMs:watchedSinceMs:)``.
    /// Without `raisesAlerts`, the reading is learned and may end an alert, but begins none. With `mayBeOvertaken`, it is no
    /// repetition even if it was received before the newest one.
    package mutating func handle(
        _ reading: Reading, receivedMs: Int64? = nil, isHistory: Bool = false, raisesAlerts: Bool = true,
        defersReturn: Bool = false, mayBeOvertaken: Bool = false,
        rules: BuildingRules, nowMs: Int64
    ) -> Evaluation {
        guard reading.problems(nowMs: nowMs, limits: settings.reading).isEmpty else {
            counters.invalid += 1
            return Evaluation()
        }
        var state = floors[reading.piano] ?? FloorState()
        let received = min(nowMs, receivedMs ?? nowMs)
        guard received >= state.removedMs ?? .min else { return Evaluation() }
        var evaluation = Evaluation()
        // A stamp in the future counts at the time of receipt.
        evaluation.sampleMs = min(reading.timestampMs, received)
        let beforeMs = state.clock.lastMs
        guard
            case .next(let atMs, let elapsedMs) = state.clock.place(stampMs: reading.timestampMs, receivedMs: received)
        else {
            if state.clock.lastMs == reading.timestampMs {
                counters.duplicates += 1
                // Meters may stamp by the second, and send more often: what is over a limit counts.
                let checks = limitChecks(reading, nil, rules, state).filter { raisesAlerts && $0.isBeyond }.map(
                    \.breachesOnly)
                let judgements = judge(checks, atMs: reading.timestampMs, &state)
                evaluation.alerts = apply(
                    judgements, piano: reading.piano, atMs: reading.timestampMs, rules: rules, nowMs: nowMs, &state)
            } else {
                counters.late += 1
                if reading.timestampMs < state.firstMs ?? .min {
                    evaluation.past = Observation(
                        reading, atMs: reading.timestampMs, step: nil, usualMs: nil, usedKwh: 0)
                    evaluation.past?.isHoliday = rules.calendar.isHoliday(
                        atMs: reading.timestampMs, zone: settings.baseline.zone)
                }
                // What was received before the newest reading comes again from the topic.
                if raisesAlerts, !isHistory, mayBeOvertaken || received > state.clock.receivedMs ?? .max {
                    evaluation.alerts = lateAlerts(
                        of: reading, receivedMs: received, rules: rules, nowMs: nowMs, &state)
                }
            }
            // The clock has noted how late it is.
            floors[reading.piano] = state
            return evaluation
        }
        counters.evaluated += 1
        let lateAlerts = endLateAlerts(
            piano: reading.piano, atMs: atMs, receivedMs: received, isSetBack: atMs <= beforeMs ?? .min, &state)
        state.isHistory = !raisesAlerts || isHistory && state.clock.isInPace != true ? true : nil
        let isFirst = state.register == nil && !reading.hasRegisterError
        let step = state.advanceRegister(to: reading, atMs: atMs)
        if step == nil, !isFirst, reading.kwh != nil { counters.doubtfulRegisters += 1 }
        let usualMs = state.clock.intervalMs ?? elapsedMs
        var observation = Observation(
            reading, atMs: atMs, step: step, usualMs: usualMs, usedKwh: state.register?.usedKwh ?? 0)
        observation.isHoliday = rules.calendar.isHoliday(atMs: atMs, zone: settings.baseline.zone)
        let energyMs = step.map { min($0.elapsedMs, usualMs ?? $0.elapsedMs) }
        var judgements = judge(
            limitChecks(reading, step, rules, state).filter { raisesAlerts || !$0.isBeyond }, atMs: atMs, &state)
        let unusual = patterns[reading.piano]?.handle(observation, energyMs: energyMs, settings: settings) ?? []
        let ratio = factor(of: reading, rules, state)
        judgements += unusual.map { type, judgement in
            (type, judgement.scaled(by: type == .patternOutlierVolt ? 1 : ratio))
        }
        if !raisesAlerts { judgements.removeAll { $0.1.isBeyond } }
        if state[.noData].isFiring { state.returnedMs = state.returnedMs ?? atMs }
        var alerts = apply(judgements, piano: reading.piano, atMs: atMs, rules: rules, nowMs: nowMs, &state)
        if !defersReturn { alerts += reportReturn(piano: reading.piano, rules: rules, nowMs: nowMs, &state) }
        state.tidy(atMs: atMs, settings: settings.notifications)
        floors[reading.piano] = state
        (evaluation.observation, evaluation.alerts) = (observation, lateAlerts + alerts)
        return evaluation
    }

    private func lateAlerts(
        of reading: Reading, receivedMs: Int64, rules: BuildingRules, nowMs: Int64, _ state: inout FloorState
    ) -> [Alert] {
        let atMs = reading.timestampMs
        let checks = limitChecks(reading, nil, rules, state)
        // An alert that was firing at that time can only become more severe. The present breaches stay as they are.
        let firing: [(AlertType, AlertCondition.Judgement)] = checks.compactMap { check in
            guard state[check.type].isGoingOn(atMs: atMs) else { return nil }
            return check.finding(on: check.channels.map(\.phase)).map { (check.type, .beyond($0)) }
        }
        let firingTypes = firing.map(\.0)
        var alerts = apply(firing, piano: reading.piano, atMs: atMs, rules: rules, nowMs: nowMs, &state)
        var late = state.late ?? LateAlerts()
        alerts += late.handle(
            checks.filter { !firingTypes.contains($0.type) }, atMs: atMs, receivedMs: receivedMs, piano: reading.piano,
            present: { state[$0] },
            isSilenced: { rules.isSilenced(piano: reading.piano, type: $0, atMs: nowMs) },
            settings: settings.notifications)
        state.late = late.isEmpty ? nil : late
        return alerts
    }

    /// A reading of the present ends alerts of late ones, or shows that those were of the present, too: the clock was set back.
    private func endLateAlerts(
        piano: Int, atMs: Int64, receivedMs: Int64, isSetBack: Bool, _ state: inout FloorState
    ) -> [Alert] {
        guard var late = state.late else { return [] }
        var alerts: [Alert] = []
        if isSetBack {
            for type in AlertType.limits where !state[type].isFiring {
                guard var condition = late.take(type) else { continue }
                if let change = condition.reopen(atMs: atMs, subject: (piano, type)) { alerts.append(change) }
                // People have only heard that it is over.
                condition.endSuppression()
                state[type] = condition
            }
        }
        alerts += late.end(receivedMs: receivedMs, piano: piano, settings: settings.notifications)
        state.late = late.isEmpty ? nil : late
        return alerts
    }

    /// Looks at a floor that has not reported: whether its meter is silent, and whether a silence has ended that people were not
    /// notified because of. A meter has its usual time to report from `watchedSinceMs` on, since when somebody would have noticed.
    package mutating func handleSilence(
        floor: Int, rules: BuildingRules, nowMs: Int64, watchedSinceMs: Int64 = .min
    ) -> [Alert] {
        guard var state = floors[floor], let lastMs = state.clock.lastMs, let receivedMs = state.clock.receivedMs else {
            return []
        }
        let known = state.alertTypes.filter { $0 != .noData }.map { ($0, AlertCondition.Judgement.undecided) }
        // Time goes on for the meter's clock, too.
        var alerts = apply(
            known, piano: floor, atMs: lastMs + max(0, nowMs - receivedMs), rules: rules, nowMs: nowMs, &state)
        alerts += reportReturn(piano: floor, rules: rules, nowMs: nowMs, &state)
        if let patienceMs = state.clock.patienceMs(leastMs: settings.silentMeterMs),
            nowMs >= (state[.noData].isFiring ? receivedMs : max(receivedMs, watchedSinceMs)) + patienceMs
        {
            let finding = Alert.Finding(
                value: Double((nowMs - receivedMs) / 1_000), threshold: Double(patienceMs) / 1_000, severity: .warning)
            // By the meter's clock, on which the silence began when its next readings were due.
            let atMs = lastMs + (state[.noData].isFiring ? nowMs - receivedMs : patienceMs)
            alerts += apply([(.noData, .beyond(finding))], piano: floor, atMs: atMs, rules: rules, nowMs: nowMs, &state)
        }
        floors[floor] = state
        return alerts
    }

    /// Ends the `no_data` alert of a meter that has reported again.
    private func reportReturn(piano: Int, rules: BuildingRules, nowMs: Int64, _ state: inout FloorState) -> [Alert] {
        guard let atMs = state.returnedMs.take() else { return [] }
        return apply([(.noData, .cleared)], piano: piano, atMs: atMs, rules: rules, nowMs: nowMs, &state)
    }

    private func apply(
        _ judgements: [(AlertType, AlertCondition.Judgement)], piano: Int, atMs: Int64, rules: BuildingRules,
        nowMs: Int64, _ state: inout FloorState
    ) -> [Alert] {
        var alerts: [Alert] = []
        for (type, judgement) in judgements where judgement.isBeyond || state.hasCondition(type) {
            var condition = state[type]
            let before = condition
            let change = condition.handle(
                judgement, atMs: atMs, subject: (piano, type),
                isSilenced: state.isHistory == true || rules.isSilenced(piano: piano, type: type, atMs: nowMs),
                settings: settings.notifications)
            if condition != before { state[type] = condition }
            if let change { alerts.append(change) }
        }
        return alerts
    }

    /// The energy that a floor may use between two readings, kWh. Each reading that is missing between them adds its allowance, as far as
    /// the limit of power permits.
    private func energyLimit(_ dkwh: Double, kw: Double?, elapsedMs: Int64, usualMs: Int64?) -> Double {
        let byTime = dkwh * max(1, Double(elapsedMs) / Double(settings.detector.energyLimitMs))
        let byReadings = dkwh * (Double(elapsedMs) / Double(max(1, usualMs ?? elapsedMs))).rounded()
        return max(byTime, min(byReadings, kw.map { $0 * Double(elapsedMs) / 3_600_000 } ?? byReadings))
    }

    /// Only live readings are scaled, because a utility's file has the true values already.
    private func factor(of reading: Reading, _ rules: BuildingRules, _ state: FloorState) -> Double {
        state.importRevision == nil ? rules.factors[reading.piano]?.factor(atMs: reading.timestampMs) ?? 1 : 1
    }

    private func limitChecks(
        _ reading: Reading, _ step: EnergyRegister.Step?, _ rules: BuildingRules, _ state: FloorState
    ) -> [LimitCheck] {
        var limits = rules.thresholds.effective(floor: reading.piano)
        let usualMs = state.clock.intervalMs
        if let step, let dkwh = limits.dkwh {
            limits.dkwh = energyLimit(dkwh, kw: limits.kw, elapsedMs: step.elapsedMs, usualMs: usualMs)
        }
        let ratio = factor(of: reading, rules, state)
        let (primary, stepKwh) = (reading.scaled(by: ratio), step.map { $0.kwh * ratio })
        return Limit.allCases.map {
            LimitCheck(
                $0, of: limits, reading: primary, stepKwh: stepKwh, usualMs: usualMs, settings: settings.detector)
        }
    }

    private func judge(_ checks: [LimitCheck], atMs: Int64, _ state: inout FloorState) -> [(
        AlertType, AlertCondition.Judgement
    )] {
        checks.map { check in
            guard check.isBeyond || state.hasCondition(check.type) else { return (check.type, .cleared) }
            var condition = state[check.type]
            let judgement = condition.judge(check, atMs: atMs)
            if condition != state[check.type] { state[check.type] = condition }
            return (check.type, judgement)
        }
    }
}
