import EnergyGuardRules

extension Alert {
    /// An alert about a limit.
    init(piano: Int, type: AlertType, value: Double, threshold: Double, severity: AlertSeverity, timestampMs: Int64) {
        self.init(
            piano: piano, type: type, finding: Finding(value: value, threshold: threshold, severity: severity),
            timestampMs: timestampMs)
    }
}

/// A floor's meter that reports whatever a test says, and the engine that evaluates it. Readings arrive when they are stamped
/// unless a test says otherwise.
struct EngineProbe {
    /// 2024-05-19T11:03:12Z.
    static let start: Int64 = 1_716_116_592_000

    var engine: AlertEngine
    var rules = BuildingRules()
    var kwh = 100.0
    var defersReturn = false

    init(settings: EnergySettings = EnergySettings()) { engine = AlertEngine(settings: settings) }

    /// The changes of alerts that a reading brings about; the register follows the power unless it is given.
    mutating func read(
        _ second: Int64, kw: Double = 5, amp: Double = 10, volt: Double = 230, kwh: Double? = nil,
        receivedAt: Int64? = nil, isHistory: Bool = false,
        piano: Int = 1
    ) -> [Alert] {
        self.kwh = kwh ?? self.kwh
        let now = Self.start + (receivedAt ?? second) * 1_000
        return engine.handle(
            Reading(
                piano: piano, kwh: self.kwh, kw: kw, amp: amp, volt: volt, timestampMs: Self.start + second * 1_000),
            receivedMs: now, isHistory: isHistory, defersReturn: defersReturn, rules: rules, nowMs: now
        ).alerts
    }

    /// What happens when somebody looks at the floor although it has not reported.
    mutating func wait(_ second: Int64, watchedSince: Int64 = 0) -> [Alert] {
        engine.handleSilence(
            floor: 1, rules: rules, nowMs: Self.start + second * 1_000,
            watchedSinceMs: Self.start + watchedSince * 1_000)
    }
}

extension [Alert] {
    /// Type and cause of each, as in `kw_over began`.
    var story: [String] { map { "\($0.type.rawValue) \($0.cause.rawValue)" } }
}
