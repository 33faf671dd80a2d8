/// What the detector remembers of one floor. It is stored as JSON, so its names do not change.
package struct FloorState: Equatable, Codable, Sendable {
    /// The order of its readings.
    package internal(set) var clock = ReadingClock()

    /// Its energy register; nil before the first reading.
    package internal(set) var register: EnergyRegister?

    /// Whether the newest reading is history that somebody has brought in: nobody is notified of its alerts.
    var isHistory: Bool?

    /// The first of its readings that was evaluated.
    var first: FirstReading?

    /// The time of that reading, ms since 1970.
    package var firstMs: Int64? { first?.atMs }

    /// Readings from before, when somebody has brought some in.
    var past: PastReadings?

    /// Where its consumption stands; nil before the first value of the register.
    var quarters: QuarterMeter?

    /// The last long time without readings.
    var gap: MeterGap?

    /// The last shorter ones; nil when there were none lately.
    private var shortGaps: ShortGaps?

    /// What was used between the last of the late readings and those that were known.
    var energyBehindPast: [QuarterEnergy] { energyUpToFirst + energyUpToGapEnd }

    private var energyUpToFirst: [QuarterEnergy] { first.flatMap { past?.quarters(upTo: $0) } ?? [] }

    private var energyUpToGapEnd: [QuarterEnergy] { past.flatMap { gap?.quarters(behind: $0) } ?? [] }

    /// Alerts of readings that came late; nil when there were none lately.
    var late: LateAlerts?

    /// When a silent meter reported again, ms since 1970, until the end of its alert is reported.
    var returnedMs: Int64?

    /// Readings received before this time, ms since 1970, were removed with the floor. They are still in the topic.
    private(set) var removedMs: Int64?

    /// The alerts that are going on, or that people were notified of shortly before.
    private var conditions: [AlertType: AlertCondition] = [:]

    /// A floor of which nothing is known.
    package init() {}

    /// A floor that was removed at a moment, ms since 1970.
    package init(removedMs: Int64) { self.removedMs = removedMs }

    /// The state of one alert type.
    package subscript(type: AlertType) -> AlertCondition {
        get { conditions[type] ?? AlertCondition() }
        set { conditions[type] = newValue }
    }

    /// The alerts with anything to remember.
    package var alertTypes: [AlertType] { AlertType.allCases.filter { conditions[$0] != nil } }

    /// Whether people are to be notified of something as soon as a silence or a window ends.
    package var hasWaitingAlerts: Bool { conditions.values.contains { $0.isWaiting } }

    /// Takes in the register of a late reading, and gives the quarters that it says something about.
    mutating func countEnergy(ofLate reading: Reading) -> [QuarterEnergy] {
        guard !reading.hasRegisterError else { return [] }
        if let past, gap?.isFilled(upTo: reading, by: past) == true { return [] }
        let beginsGap = gap?.begins(with: reading, after: past) ?? false
        // A backlog may end with duplicates. Skip them until that quarter is over and the backlog can be joined.
        let reached = [first, gap?.end].compactMap(\.self).filter { past?.reaches($0, with: reading) ?? false }
        if !beginsGap, reached.contains(where: { $0.restKwh == nil }) { return shortGaps?.take(reading) ?? [] }
        // Late readings so far are joined before others take their place: they may have come in the same batch.
        let joined = beginsGap || !reached.isEmpty || reading.timestampMs < past?.atMs ?? .min ? energyBehindPast : []
        if let known = first { first = past?.first(before: reading, known) ?? known }
        if let past { gap?.shorten(to: past, before: reading) }
        // Interpolating across the gap and the time around it would replace the gap's estimate with a worse one.
        let skipsGap = past.flatMap { gap?.startLies(between: $0, and: reading) } ?? false
        var late = (beginsGap ? gap?.start : skipsGap ? nil : past) ?? PastReadings(reading)
        let quarters = gap?.take(reading, into: &late) ?? late.take(reading)
        past = late
        return joined + (shortGaps?.take(reading) ?? quarters)
    }

    /// Takes in the register of the newest reading, which counts at `atMs` (ms since 1970). Gives the energy since the reading before, nil
    /// for the first one and for a value in doubt, and the quarters that it completes together with late readings.
    mutating func countEnergy(
        of reading: Reading, atMs: Int64
    ) -> (step: EnergyRegister.Step?, joined: [QuarterEnergy]) {
        guard !reading.hasRegisterError else { return (nil, []) }
        guard let before = register else {
            first = FirstReading(atMs: atMs, kwh: reading.kwh)
            register = EnergyRegister(kwh: reading.kwh, atMs: atMs)
            return (nil, [])
        }
        var meter = quarters ?? QuarterMeter(atMs: before.lastMs, usedKwh: before.usedKwh)
        let step = register?.take(kwh: reading.kwh, kw: reading.kw, atMs: atMs)
        let usedKwh = register?.usedKwh ?? 0
        // Also while the value is in doubt: the meter's backlog may come before its next reading.
        let endsGap = atMs - meter.atMs > QuarterMeter.estimatedFromMs
        // The gap before is joined to its backlog first: that may have come in the same batch.
        var joined = endsGap ? energyUpToGapEnd : []
        let end = FirstReading(atMs: atMs, kwh: reading.kwh, usedKwh: usedKwh)
        if endsGap { gap = MeterGap(register: before, quarters: meter, end: end) }
        var short = shortGaps ?? ShortGaps()
        defer { shortGaps = short.isEmpty ? nil : short }
        let lacksReading = clock.intervalMs.map { atMs - meter.atMs > $0 + $0 / 2 } ?? false
        if endsGap || lacksReading { short.add(register: before, quarters: meter, end: end) }
        guard step != nil else { return (nil, joined) }
        let completesFirst = first?.follow(meter, toMs: atMs, usedKwh: usedKwh) ?? false
        let completesGap = gap?.end.follow(meter, toMs: atMs, usedKwh: usedKwh) ?? false
        joined += (completesFirst ? energyUpToFirst : []) + (completesGap || endsGap ? energyUpToGapEnd : [])
        joined += short.follow(meter, toMs: atMs, usedKwh: usedKwh)
        _ = meter.pass(atMs: atMs, usedKwh: usedKwh)
        quarters = meter
        return (step, joined)
    }

    /// Forgets conditions that have nothing to remember.
    mutating func tidy(atMs: Int64, settings: NotificationSettings) {
        guard !conditions.isEmpty else { return }
        conditions = conditions.filter { !$0.value.isIdle(atMs: atMs, settings: settings) }
    }

    /// When a floor must be looked at although it has not reported.
    package enum NextLook: Equatable, Sendable {
        /// Its meter counts as silent after `patienceMs` in which somebody has waited for it, from `fromMs` (ms since 1970) on.
        case silence(fromMs: Int64, patienceMs: Int64)
        /// People are reminded that it is silent, at this time, ms since 1970.
        case reminder(atMs: Int64)
        /// It is back, and the end of its alert is to be reported.
        case returned

        /// Whether the time has come, when somebody has waited since `watchedSinceMs`; both ms since 1970.
        package func isDue(atMs nowMs: Int64, watchedSinceMs: Int64) -> Bool {
            switch self {
            case .silence(let fromMs, let patienceMs): nowMs >= max(fromMs, watchedSinceMs) + patienceMs
            case .reminder(let atMs): nowMs >= atMs
            case .returned: true
            }
        }
    }

    /// When the floor must be looked at; nil for not at all.
    package func nextLook(settings: EnergySettings) -> NextLook? {
        guard let lastMs = clock.lastMs, let receivedMs = clock.receivedMs else { return nil }
        if returnedMs != nil { return .returned }
        let noData = self[.noData]
        if noData.isFiring {
            return noData.remindAtMs(settings: settings.notifications).map { .reminder(atMs: receivedMs + $0 - lastMs) }
        }
        return clock.patienceMs(leastMs: settings.silentMeterMs).map { .silence(fromMs: receivedMs, patienceMs: $0) }
    }
}
