import JSON

/// What the detector remembers of one floor. It is stored as JSON, so its names do not change.
package struct FloorState: Equatable, Codable, Sendable {
    /// The order of its readings.
    package internal(set) var clock = ReadingClock()

    /// Its energy register; nil before the first reading.
    package internal(set) var register: EnergyRegister?

    /// Whether the newest reading is history that somebody has brought in: nobody is notified of its alerts.
    var isHistory: Bool?

    /// The time and register of the first evaluated reading.
    private var first: PackedNumbers<Double>?

    /// The time of the first evaluated reading, in milliseconds since 1970.
    package var firstMs: Int64? { first?.values.first.flatMap { Int64(exactly: $0) } }

    /// Alerts of readings that came late; nil when there were none lately.
    var late: LateAlerts?

    /// When a silent meter reported again, ms since 1970, until the end of its alert is reported.
    var returnedMs: Int64?

    /// Readings received before this time, ms since 1970, were removed with the floor. They are still in the topic.
    package private(set) var removedMs: Int64?

    /// The revision of the import that the newest reading belongs to; nil if that reading is live.
    package private(set) var importRevision: String?

    /// True while all its readings come from the simulator.
    package private(set) var isSimulated: Bool?
    /// The last revisions that were undone or replaced. Their readings may still be in the topic.
    private var undoneRevisions: [String]?
    private static let undoneRevisionsMax = 16

    /// The alerts that are going on, or that people were notified of shortly before.
    private var allConditions: [AlertType: AlertCondition] {
        get {
            var all = addedConditions.map { conditions.merging($0) { $1 } } ?? conditions
            if let wasteConditions { all.merge(wasteConditions) { $1 } }
            return all
        }
        set {
            let added = newValue.filter { !$0.key.isReleased && $0.key != .waste }
            wasteConditions = newValue[.waste].map { [.waste: $0] }
            conditions = added.isEmpty && wasteConditions == nil ? newValue : newValue.filter(\.key.isReleased)
            addedConditions = added.isEmpty ? nil : added
        }
    }
    private var conditions: [AlertType: AlertCondition] = [:]
    /// Stored apart, because release 0.1.0 ignores an unknown member but not an unknown type in `conditions`.
    private var addedConditions: [AlertType: AlertCondition]?
    /// Stored apart for the same reason from releases up to 0.3.0.
    private var wasteConditions: [AlertType: AlertCondition]?

    /// A floor of which nothing is known.
    package init() {}

    /// A floor that was removed at a moment, ms since 1970.
    package init(removedMs: Int64) { self.removedMs = removedMs }

    /// The state of one alert type.
    package subscript(type: AlertType) -> AlertCondition {
        get { wasteConditions?[type] ?? addedConditions?[type] ?? conditions[type] ?? AlertCondition() }
        set { allConditions[type] = newValue }
    }

    /// Whether anything is remembered of an alert type. Most readings need no more than this, and a condition is large to copy.
    func hasCondition(_ type: AlertType) -> Bool {
        conditions.keys.contains(type) || addedConditions?.keys.contains(type) == true
            || type == .waste && wasteConditions != nil
    }

    /// The alerts with anything to remember.
    package var alertTypes: [AlertType] { AlertType.allCases.filter(allConditions.keys.contains) }

    /// Whether people are to be notified of something as soon as a silence or a window ends.
    package var hasWaitingAlerts: Bool { allConditions.values.contains { $0.isWaiting } }

    /// Advances the register to the newest reading, which counts at `atMs`. Returns the energy since the previous reading, or nil
    /// for the first reading and for a value in doubt.
    mutating func advanceRegister(to reading: Reading, atMs: Int64) -> EnergyRegister.Step? {
        if register == nil, first == nil { first = PackedNumbers([Double(atMs), reading.kwh ?? 0]) }
        guard let kwh = reading.registerKwh else { return nil }
        guard register == nil else { return register?.take(kwh: kwh, kw: reading.kw ?? 0, atMs: atMs) }
        register = EnergyRegister(kwh: kwh, atMs: atMs)
        return nil
    }

    /// Notes that the following readings come from an import's revision, or from the meter (nil). Their register may have another
    /// origin, so the step to it is not energy.
    package mutating func changeSource(to revision: String?) {
        importRevision = revision
        register = nil
        // The intervals of a file say nothing about how often the meter reports.
        if revision == nil { clock = ReadingClock() }
    }

    /// Whether the floor has readings that the simulator did not make.
    package var hasRealReadings: Bool { isSimulated != true && clock.lastMs != nil }

    /// Records that the floor's readings are made up.
    package mutating func markSimulated() { isSimulated = true }

    /// Discards the made-up readings, when a real one is received. Their alerts stay until real readings end them.
    package mutating func endSimulation(receivedMs: Int64) {
        removedMs = min(receivedMs, clock.receivedMs ?? receivedMs)
        (isSimulated, register, first, clock) = (nil, nil, nil, ReadingClock())
    }

    /// Whether the readings of an import's revision must be skipped.
    package func isUndone(revision: String) -> Bool { undoneRevisions?.contains(revision) == true }

    /// Ignores an import's readings from now on. If the newest reading is one of them, the order of readings and the alerts start
    /// again, so that a corrected file is evaluated. With `isOnlyData`, the floor has no other readings.
    package mutating func undoImport(revision: String, isOnlyData: Bool) {
        let undone = (undoneRevisions ?? []).filter { $0 != revision } + [revision]
        if isOnlyData || importRevision == revision {
            var fresh = FloorState()
            (fresh.removedMs, fresh.first) = (removedMs, isOnlyData ? nil : first)
            self = fresh
        }
        undoneRevisions = undone.suffix(Self.undoneRevisionsMax)
    }

    /// Forgets conditions that have nothing to remember.
    mutating func tidy(atMs: Int64, settings: NotificationSettings) {
        guard !allConditions.isEmpty else { return }
        allConditions = allConditions.filter { !$0.value.isIdle(atMs: atMs, settings: settings) }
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
        guard importRevision == nil else { return nil }
        let noData = self[.noData]
        if noData.isFiring {
            return noData.remindAtMs(settings: settings.notifications).map { .reminder(atMs: receivedMs + $0 - lastMs) }
        }
        return clock.patienceMs(leastMs: settings.silentMeterMs).map { .silence(fromMs: receivedMs, patienceMs: $0) }
    }
}
