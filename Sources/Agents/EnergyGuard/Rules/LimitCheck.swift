/// One reading held against one limit of its floor.
struct LimitCheck {
    /// The total or one phase, with the limit in force on it.
    struct Channel {
        /// Nil for the total.
        let phase: PhaseName?
        let bound: ThresholdBound
        /// Nil if the reading lacks the value.
        var value: Double?

        /// The value, if it is beyond the limit.
        var breach: Double? { value.flatMap { bound.isPassed(by: $0) ? $0 : nil } }
    }

    let type: AlertType
    /// Empty if the floor does not have this limit.
    private(set) var channels: [Channel] = []
    /// How long a value must stay beyond the limit to raise an alert.
    let durationMs: Int64
    /// The usual time between the meter's readings; 0 while it is unknown.
    let usualMs: Int64

    /// - Parameter stepKwh: the energy since the previous reading, if it is known.
    init(
        _ limit: Limit, of limits: FloorThresholds, reading: Reading, stepKwh: Double?, usualMs: Int64?,
        settings: DetectorSettings
    ) {
        type = limit.alertType
        durationMs = Int64((limits.minutes[limit] ?? 0) * 60_000)
        self.usualMs = usualMs ?? 0
        func value(_ values: Reading.Phase) -> Double? {
            switch limit.metric {
            case .kw: values.kw
            // Some meters sign the current by its direction.
            case .amp: values.amp.map(abs)
            case .volt: values.volt
            case .dkwh: nil
            }
        }
        func add(_ value: Double?, on phase: PhaseName?) {
            guard let threshold = limits.value(of: limit, on: phase) else { return }
            let bound = ThresholdBound(limit, threshold: threshold, settings: settings)
            channels.append(Channel(phase: phase, bound: bound, value: value))
        }
        // A mean voltage would hide a sag, and a sum of currents would exceed a fuse that no conductor exceeds.
        if !limit.isPerConductor || reading.phases.allSatisfy({ value($0) == nil }) {
            add(limit == .dkwh ? stepKwh : value(.init(kw: reading.kw, amp: reading.amp, volt: reading.volt)), on: nil)
        }
        for (index, phase) in PhaseName.allCases.enumerated() {
            add(index < reading.phases.count ? value(reading.phases[index]) : nil, on: phase)
        }
    }

    /// Whether any value is beyond its limit.
    var isBeyond: Bool { channels.contains { $0.breach != nil } }

    /// The same check with only the values that are beyond their limits, so that it ends nothing.
    var breachesOnly: LimitCheck {
        var check = self
        for index in channels.indices { check.channels[index].value = channels[index].breach }
        return check
    }

    /// Describes the worst breach on these phases, where nil stands for the total; nil if there is none.
    func finding(on phases: [PhaseName?]) -> Alert.Finding? {
        let breaches = channels.filter { phases.contains($0.phase) }.compactMap { channel in
            channel.breach.map { (value: $0, bound: channel.bound, phase: channel.phase) }
        }
        guard let worst = breaches.max(by: { $0.bound.excess(of: $0.value) < $1.bound.excess(of: $1.value) }) else {
            return nil
        }
        var finding = Alert.Finding(
            value: worst.value, threshold: worst.bound.threshold, severity: worst.bound.severity(of: worst.value))
        if worst.phase != nil { finding.phases = breaches.compactMap(\.phase) }
        return finding
    }
}
