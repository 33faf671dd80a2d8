/// What an alert is about. The raw values are the contract's words.
package enum AlertType: String, CaseIterable, Codable, CodingKeyRepresentable, Sendable {
    /// Power above the threshold.
    case kwOver = "kw_over"
    /// Current above the threshold.
    case ampOver = "amp_over"
    /// Voltage above the threshold.
    case voltOver = "volt_over"
    /// Voltage below the threshold.
    case voltUnder = "volt_under"
    /// More energy since the floor's previous reading than the threshold allows for the time between them.
    case dkwhOver = "dkwh_over"
    /// Power far from what is usual at this time of the week, or since a short while.
    case patternOutlierKw = "pattern_outlier_kw"
    /// Current far from what is usual at this time of the week.
    case patternOutlierAmp = "pattern_outlier_amp"
    /// Voltage far from what is usual at this time of the week.
    case patternOutlierVolt = "pattern_outlier_volt"
    /// Energy between two readings far from what is usual at this time of the week.
    case patternOutlierDkwh = "pattern_outlier_dkwh"
    /// The meter has stopped reporting.
    case noData = "no_data"
    /// The load of a working day stays at its weekend level.
    case idleDay = "idle_day"
    /// Power below the threshold.
    case kwUnder = "kw_under"
    /// Current below the threshold.
    case ampUnder = "amp_under"
    /// The load of a night or a weekend is above the base load, or the base load has crept up.
    case waste

    /// Those about a limit: the limit itself is allowed, strictly more or less is not.
    package static let limits: [AlertType] = Limit.allCases.map(\.alertType)

    /// Whether release 0.1.0 knows the type. Its detector cannot read a floor's state in which it finds another.
    var isReleased: Bool { self != .idleDay && self != .kwUnder && self != .ampUnder && self != .waste }

    /// The name of what is measured, in the contract's words.
    package var metricName: String {
        switch self {
        case .kwOver, .kwUnder, .patternOutlierKw, .idleDay, .waste: Metric.kw.rawValue
        case .ampOver, .ampUnder, .patternOutlierAmp: Metric.amp.rawValue
        case .voltOver, .voltUnder, .patternOutlierVolt: Metric.volt.rawValue
        case .dkwhOver, .patternOutlierDkwh: Metric.dkwh.rawValue
        case .noData: "seconds"
        }
    }

    /// The alert about an unusual value of a metric.
    package static func outlier(of metric: Metric) -> AlertType {
        switch metric {
        case .kw: .patternOutlierKw
        case .amp: .patternOutlierAmp
        case .volt: .patternOutlierVolt
        case .dkwh: .patternOutlierDkwh
        }
    }
}

/// How bad an alert is.
package enum AlertSeverity: String, CaseIterable, Codable, Comparable, Sendable {
    /// Just over.
    case info
    /// Clearly over.
    case warning
    /// So far over that somebody should act now.
    case critical

    private var rank: Int {
        switch self {
        case .info: 0
        case .warning: 1
        case .critical: 2
        }
    }

    /// By how soon somebody should act.
    package static func < (one: AlertSeverity, other: AlertSeverity) -> Bool { one.rank < other.rank }
}
