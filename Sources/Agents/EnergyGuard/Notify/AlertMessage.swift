import EnergyGuardRules
import Settings
import Wire

/// An alert in plain words, with the floor's name and the building's local time. Each format escapes it in its own way.
struct AlertMessage: Equatable, Sendable {
    enum Tone: String, Sendable {
        case info, warning, critical, resolved
    }

    let tone: Tone
    /// One line without control characters, such as `[Critical] Kitchen (floor 3): voltage too low on L2`.
    let title: String
    /// Whole sentences.
    let lines: [String]

    var body: String { lines.joined(separator: "\n") }

    init(_ alert: AlertDocument, floorName: String?, zone: CivilZone) {
        tone = alert.state == .resolved ? .resolved : Tone(rawValue: alert.severity.rawValue) ?? .warning
        let label = tone.rawValue.prefix(1).uppercased() + tone.rawValue.dropFirst()
        let floor = floorName.map { "\(Self.oneLine($0)) (floor \(alert.piano))" } ?? "Floor \(alert.piano)"
        let phases = alert.phases.map { " on " + $0.map(\.rawValue).joined(separator: ", ") } ?? ""
        let (topic, measurement) = Self.describe(alert)
        title = "[\(label)] \(floor): \(topic)\(phases)"
        let start = LocalTime(ms: alert.timestampMs, zone: zone).text
        let time =
            switch (alert.state, alert.resolvedMs) {
            case (.resolved, let endMs?): "It lasted from \(start) to \(LocalTime(ms: endMs, zone: zone).text)"
            case (.firing, _): "It began on \(start)"
            default: "It was reported for \(start)"
            }
        let news: [String] =
            switch alert.cause {
            case .escalated: ["It has become worse since the last message."]
            case .reminder: ["It still lasts, and nobody has acknowledged it."]
            default: []
            }
        lines = [measurement, "\(time) (\(zone.name))."] + news
    }

    /// The message of the "send a test" button.
    init(testAtMs nowMs: Int64, zone: CivilZone) {
        tone = .info
        title = "[Test] EnergyGuard can send alerts here"
        lines = [
            "This is a test, and nothing needs to be done.",
            "It was sent on \(LocalTime(ms: nowMs, zone: zone).text) (\(zone.name)).",
        ]
    }

    /// Replaces line breaks and other control characters with spaces.
    static func oneLine(_ text: String) -> String {
        let breaking: [Unicode.GeneralCategory] = [.control, .lineSeparator, .paragraphSeparator]
        let scalars = text.unicodeScalars.map { breaking.contains($0.properties.generalCategory) ? " " : $0 }
        return String(String.UnicodeScalarView(scalars))
    }

    private static func describe(_ alert: AlertDocument) -> (topic: String, measurement: String) {
        let type = AlertType(rawValue: alert.type)
        guard let metric = type.flatMap({ Metric(rawValue: $0.metricName) }) else {
            return ("no readings", "The meter sent no reading for at least \(duration(seconds: alert.value)).")
        }
        let quantity =
            switch metric {
            case .kw: "power"
            case .amp: "current"
            case .volt: "voltage"
            case .dkwh: "energy between two readings"
            }
        let value = "\(number(alert.value)) \(metric.unit)"
        if let limit = Limit.allCases.first(where: { $0.alertType == type }) {
            let (topic, verb, bound) = limit.isUpper ? ("high", "reached", "limit") : ("low", "fell to", "lower limit")
            let threshold = alert.threshold.map { "; the \(bound) is \(number($0)) \(metric.unit)" } ?? ""
            return ("\(quantity) too \(topic)", "The \(quantity) \(verb) \(value)\(threshold).")
        }
        if type == .waste { return ("wasted energy", alert.waste.map(describe) ?? "The power was \(value).") }
        if alert.anomaly == .flatLine {
            return ("\(quantity) does not change", "The \(quantity) stayed at \(value); the meter may be stuck.")
        }
        let usual = alert.expected.map { "; \(number($0.low)) to \(number($0.high)) \(metric.unit) is usual" } ?? ""
        return type == .idleDay
            ? ("idle on a working day", "The mean power in working hours was \(value), as on a weekend\(usual).")
            : ("unusual \(quantity)", "The \(quantity) was \(value)\(usual).")
    }

    private static func describe(_ waste: WasteDocument) -> String {
        let subject =
            switch waste.kind {
            case .night: "The load at night was"
            case .weekend: "The load on the weekend was"
            case .drift: "The base load has crept up to"
            }
        let cost = waste.cost.map { ", which cost \(Text.fixed($0, digits: 2)) \(waste.currency ?? "")" } ?? ""
        return "\(subject) \(number(waste.kw)) kW, where \(number(waste.usualKw)) kW was usual. "
            + "The excess is \(number(waste.kwh)) kWh\(cost)."
    }

    /// Up to three decimals, without trailing zeros.
    private static func number(_ value: Double) -> String {
        let texts = (0...3).map { Text.fixed(value, digits: $0) }
        return texts.first { Double($0) == Double(texts[3]) } ?? texts[3]
    }

    private static func duration(seconds: Double) -> String {
        let units = [(86_400.0, "days"), (3_600, "hours"), (60, "minutes")]
        let (length, name) = units.first { seconds >= 2 * $0.0 } ?? (1, "seconds")
        return "\(Text.fixed((seconds / length).rounded(.down), digits: 0)) \(name)"
    }
}

/// A moment as the clocks of a zone show it, with English names.
struct LocalTime {
    private static let weekdays = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"]
    private static let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

    private let weekday: String
    private let date: String
    /// `09:20:00`.
    private let clock: Substring
    /// `+0100`.
    private let offset: String

    init(ms: Int64, zone: CivilZone) {
        let localMs = zone.localMs(atMs: ms)
        let (year, month, day) = CivilTime.date(day: CivilTime.floorDivide(localMs, CivilTime.dayMs))
        let stamp = EnergyTime.text(ms, zone: zone)
        weekday = Self.weekdays[CivilTime.weekdayAndHour(localMs: localMs).weekday]
        date = "\(day) \(Self.months[month - 1]) \(year)"
        clock = stamp.dropFirst(11).prefix(8)
        offset = stamp.hasSuffix("Z") ? "+0000" : stamp.suffix(6).filter { $0 != ":" }
    }

    /// `Mon 16 Nov 2026, 09:20`.
    var text: String { "\(weekday) \(date), \(clock.prefix(5))" }

    /// `Mon, 16 Nov 2026 09:20:00 +0100` (RFC 5322, section 3.3).
    var mailText: String { "\(weekday), \(date) \(clock) \(offset)" }
}
