/// One limit of one floor: when a value passes it, when it has come back, and how bad it is.
struct ThresholdBound {
    /// The limit, in the metric's unit.
    let threshold: Double

    private let isUpper: Bool
    private let hysteresis: Double
    private let warning: Double
    private let critical: Double

    init(_ limit: Limit, threshold: Double, settings: DetectorSettings) {
        self.threshold = threshold
        isUpper = limit.isUpper
        (hysteresis, warning, critical) =
            limit.metric == .volt
            ? (settings.voltageHysteresis, settings.voltageWarning, settings.voltageCritical)
            : (settings.loadHysteresis, settings.loadWarning, settings.loadCritical)
    }

    /// Whether `value` is beyond the limit, strictly: the limit itself is allowed.
    func isPassed(by value: Double) -> Bool {
        isUpper ? value > threshold : value < threshold
    }

    /// Whether `value` has come back by the hysteresis.
    func isCleared(by value: Double) -> Bool {
        if isUpper { return value <= threshold * (1 - hysteresis) }
        return value >= threshold * (threshold < 0 ? 1 - hysteresis : 1 + hysteresis)
    }

    /// The distance of a value beyond the limit, as a share of the limit. It is infinite for a limit of 0.
    func excess(of value: Double) -> Double { abs(value - threshold) / abs(threshold) }

    /// How bad a value beyond the limit is.
    func severity(of value: Double) -> AlertSeverity {
        let excess = excess(of: value)
        if excess >= critical { return .critical }
        return excess >= warning ? .warning : .info
    }
}
