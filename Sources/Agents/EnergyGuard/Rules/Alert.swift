import Wire

/// An alert of one floor as it stands after a change: it began, became worse, is still there, or is over.
///
/// All changes of one alert have the same id; the newest one, by ``revision``, says how it stands.
package struct Alert: Equatable, Sendable {
    /// Why a change is reported.
    package enum Cause: String, CaseIterable, Codable, Sendable {
        /// People are notified of it for the first time.
        case began
        /// It has become more severe than people know.
        case escalated
        /// It lasts, and nobody has taken care of it.
        case reminder
        /// It is over.
        case resolved
        /// It was over, and is back so soon that people are notified only if it lasts.
        case reopened
        /// It began while a silence covers it: it is noted, and nobody is notified.
        case silenced

        /// Whether it is published as an event.
        package var isEvent: Bool { self != .silenced && self != .reopened }
    }

    /// A value that led to an alert about a pattern.
    package struct Evidence: Equatable, Codable, Sendable {
        /// Time of the reading, ms since 1970 UTC.
        package var timestampMs: Int64
        /// The value, in the metric's unit.
        package var value: Double

        /// A reading's value.
        package init(timestampMs: Int64, value: Double) {
            self.timestampMs = timestampMs
            self.value = value
        }

        enum CodingKeys: String, CodingKey {
            case timestampMs = "timestamp_ms"
            case value
        }
    }

    /// What was found beyond a limit or far from a pattern.
    package struct Finding: Equatable, Codable, Sendable {
        /// The value found, in the metric's unit (kW, A, V, kWh; seconds without data).
        package var value: Double
        /// The limit it passed, same unit; nil for a pattern.
        package var threshold: Double?
        /// The range in which a pattern expected the value.
        package var expected: ClosedRange<Double>?
        /// How rare such a deviation is: the negative decimal logarithm of its share among all readings.
        package var score: Double?
        /// In what way it is unusual; only for patterns.
        package var anomaly: AnomalyKind?
        /// The readings that show it, oldest first; only for patterns.
        package var readings: [Evidence]?
        /// The phases that were beyond their limit, of which `value` is the worst; nil for the total.
        package var phases: [PhaseName]?
        /// The energy so far; only for waste.
        package var waste: Waste?
        /// How bad.
        package var severity: AlertSeverity

        /// A finding with these values.
        package init(
            value: Double, threshold: Double? = nil, expected: ClosedRange<Double>? = nil, score: Double? = nil,
            anomaly: AnomalyKind? = nil, readings: [Evidence]? = nil, severity: AlertSeverity
        ) {
            self.value = value
            self.threshold = threshold
            self.expected = expected
            self.score = score
            self.anomaly = anomaly
            self.readings = readings
            self.severity = severity
        }
    }

    /// The floor.
    package var piano: Int
    /// What it is about.
    package var type: AlertType
    /// The worst that was found so far.
    package var finding: Finding
    /// Time of the reading with which it began, ms since 1970 UTC.
    package var timestampMs: Int64
    /// Time of the reading with which it ended, ms since 1970 UTC; nil while it lasts.
    package var resolvedMs: Int64?
    /// Counts the changes of this alert, from 1.
    package var revision: Int
    /// Why this change is reported.
    package var cause: Cause

    /// An alert with these values.
    package init(
        piano: Int, type: AlertType, finding: Finding, timestampMs: Int64, resolvedMs: Int64? = nil, revision: Int = 1,
        cause: Cause = .began
    ) {
        self.piano = piano
        self.type = type
        self.finding = finding
        self.timestampMs = timestampMs
        self.resolvedMs = resolvedMs
        self.revision = revision
        self.cause = cause
    }

    /// `{floor}:{seconds since 1970}:{type}`: the same alert raised twice has the same id.
    package var id: String { Self.id(piano: piano, type: type.rawValue, timestampMs: timestampMs) }

    /// The id of an alert of any type, made from floor, type and the reading's time (whole seconds, rounded down).
    package static func id(piano: Int, type: String, timestampMs: Int64) -> String {
        "\(piano):\(CivilTime.floorDivide(timestampMs, 1_000)):\(type)"
    }
}
