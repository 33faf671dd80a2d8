package import EnergyGuardRules
import Gateway
package import JSON

/// An alert as JSON, as it is stored, streamed and listed.
package struct AlertDocument: Equatable, Sendable, Codable {
    /// The band in which a learned pattern expected the value.
    package struct Expected: Equatable, Sendable, Codable {
        /// Lowest value expected.
        package var low: Double
        /// Highest value expected.
        package var high: Double
    }

    /// Whether it lasts.
    package enum State: String, CaseIterable, Sendable, Codable {
        /// The value is still beyond its limit, or unusual.
        case firing
        /// It is over.
        case resolved
    }

    /// `{piano}:{epoch}:{type}`.
    package var id: String
    /// The floor.
    package var piano: Int
    /// What happened: the raw value of an `AlertType`.
    package var type: String
    /// The measured quantity: `kw`, `amp`, `volt`, `dkwh`.
    package var metric: String
    /// The value found, in the metric's unit.
    package var value: Double
    /// The limit it passed.
    package var threshold: Double?
    /// What a pattern expected.
    package var expected: Expected?
    /// How far from the pattern, in its own measure.
    package var score: Double?
    /// In what way the value is unusual; only for patterns.
    package var anomaly: AnomalyKind?
    /// The phases that were beyond their limit; nil if the alert is about the total.
    package var phases: [PhaseName]?
    /// How bad.
    package var severity: AlertSeverity
    /// Time of the reading, ms since 1970; RFC 3339 in JSON.
    package var timestampMs: Int64
    /// Whether somebody has read it.
    package var read: Bool
    /// Who took care of it.
    package var acknowledgedBy: String?

    /// Whether it lasts; nil for reports from outside, which are moments.
    package var state: State?
    /// When it ended, ms since 1970; RFC 3339 in JSON.
    package var resolvedMs: Int64?
    /// The readings that show something unusual, oldest first.
    package var readings: [Reading]?

    /// A value that led to the alert.
    package struct Reading: Equatable, Sendable, Codable {
        /// RFC 3339.
        package var timestamp: String
        /// In the metric's unit.
        package var value: Double
    }

    /// The energy and the cost of an alert about waste.
    var waste: WasteDocument?
    /// A detector's finding, which becomes ``waste`` when the alert is stored.
    var unpricedWaste: Waste?

    /// Counts the changes of the alert.
    var revision = 0
    /// Why the last change was reported.
    var cause = Alert.Cause.began

    /// Whether a silence covered it when it was raised: it is kept, but was not published, and nobody needs to read it.
    package var isSilenced = false

    /// Whether a release up to 0.2.0 stored the alert and may not have published its event. It is read, and never written.
    var isUnpublished = false

    /// The document of an alert as a detector sees it.
    package init(_ alert: Alert) {
        id = alert.id
        piano = alert.piano
        type = alert.type.rawValue
        metric = alert.type.metricName
        value = alert.finding.value
        threshold = alert.finding.threshold
        expected = alert.finding.expected.map { Expected(low: $0.lowerBound, high: $0.upperBound) }
        score = alert.finding.score
        anomaly = alert.finding.anomaly
        unpricedWaste = alert.finding.waste
        phases = alert.finding.phases
        readings = alert.finding.readings?.map {
            Reading(timestamp: EnergyTime.text($0.timestampMs), value: $0.value)
        }
        severity = alert.finding.severity
        timestampMs = alert.timestampMs
        state = alert.resolvedMs == nil ? .firing : .resolved
        resolvedMs = alert.resolvedMs
        revision = alert.revision
        cause = alert.cause
        read = false
    }

    enum CodingKeys: String, CodingKey {
        case id, piano, type, metric, value, threshold, expected, score, severity, timestamp, read, state, readings
        case anomaly, phases, revision, cause, waste
        case resolvedAt = "resolved_at"
        case acknowledgedBy = "acknowledged_by"
        case isSilenced = "silenced"
    }

    /// The change with which it ends at a moment, ms since 1970.
    func resolved(atMs: Int64) -> AlertDocument {
        var ended = self
        ended.state = .resolved
        ended.cause = .resolved
        ended.resolvedMs = max(atMs, timestampMs)
        ended.revision += 1
        return ended
    }

    /// Whether it counts as unread.
    package var isUnread: Bool { !read && !isSilenced }

    /// Writes the members of the contract, and the marks where they are set.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(id, forKey: .id)
        try container.encode(piano, forKey: .piano)
        try container.encode(type, forKey: .type)
        try container.encode(metric, forKey: .metric)
        try container.encode(value, forKey: .value)
        try container.encodeIfPresent(threshold, forKey: .threshold)
        try container.encodeIfPresent(expected, forKey: .expected)
        try container.encodeIfPresent(score, forKey: .score)
        try container.encodeIfPresent(anomaly, forKey: .anomaly)
        try container.encodeIfPresent(phases, forKey: .phases)
        try container.encodeIfPresent(waste, forKey: .waste)
        try container.encode(severity, forKey: .severity)
        try container.encode(EnergyTime.text(timestampMs), forKey: .timestamp)
        try container.encode(read, forKey: .read)
        try container.encodeIfPresent(acknowledgedBy, forKey: .acknowledgedBy)
        try container.encodeIfPresent(state, forKey: .state)
        try container.encodeIfPresent(resolvedMs.map(EnergyTime.text), forKey: .resolvedAt)
        try container.encodeIfPresent(readings, forKey: .readings)
        if revision > 0 {
            try container.encode(revision, forKey: .revision)
            try container.encode(cause, forKey: .cause)
        }
        if isSilenced { try container.encode(true, forKey: .isSilenced) }
    }

    /// Reads a stored document; a bad member is thrown as ``EnergyInputError/invalid(_:)``.
    package init(from decoder: any Decoder) throws { try self.init(stored: JSONValue(from: decoder)) }

    /// Reads a stored document. Lists have thousands of them, so what is parsed already is not decoded a second time.
    init(stored json: JSONValue) throws(EnergyInputError) {
        let body = try Self.stored.read(json)
        self.init(report: body)
        if let stored = body.given("id") { id = stored.text }
        read = body.given("read")?.flag ?? false
        acknowledgedBy = body.given("acknowledged_by")?.text
        state = body.given("state")?.word(State.self)
        anomaly = body.given("anomaly")?.word(AnomalyKind.self)
        phases = body.given("phases")?.elements.compactMap { PhaseName(rawValue: $0.text) }
        waste = body.given("waste").map { WasteDocument($0) }
        resolvedMs = body.given("resolved_at")?.timeMs
        revision = body.given("revision")?.whole ?? 0
        cause = body.given("cause")?.word(Alert.Cause.self) ?? .began
        isSilenced = body.given("silenced")?.flag ?? false
        isUnpublished = body.given("unpublished")?.flag ?? false
        readings = body.given("readings")?.elements.compactMap { element in
            (try? Self.reading.read(element.json)).map {
                Reading(timestamp: $0["timestamp"].text, value: $0["value"].number)
            }
        }
    }

    /// The document's bytes.
    package func encoded() throws -> [UInt8] { try JSONDocument.encode(self) }

    /// Reads an alert that a program outside reports. Its id is made from floor, type and time; it is unread.
    package static func parse(_ json: JSONValue, nowMs: Int64, limits: ReadingLimits = ReadingLimits())
        throws(EnergyInputError) -> AlertDocument
    {
        var review = BodyReview(json, against: report)
        if let piano = review.valid.given("piano")?.whole, !limits.floors.contains(piano) {
            review.add("piano", "is no floor: \(piano)")
        }
        if let ms = review.valid.given("timestamp")?.timeMs,
            ms < limits.earliestMs || ms > limits.latestMs(nowMs: nowMs)
        {
            review.add("timestamp", "is before 2000 or in the future")
        }
        return AlertDocument(report: try review.input())
    }

    private init(report body: BodyValue) {
        piano = body["piano"].whole
        type = body["type"].text
        metric = body.given("metric")?.text ?? body["type"].word(AlertType.self).metricName
        value = body["value"].number
        threshold = body.given("threshold")?.number
        score = body.given("score")?.number
        expected = body.given("expected").map { Expected(low: $0["low"].number, high: $0["high"].number) }
        severity = body.given("severity")?.word(AlertSeverity.self) ?? .warning
        timestampMs = body["timestamp"].timeMs
        id = Alert.id(piano: piano, type: type, timestampMs: timestampMs)
        read = false
    }
}

extension AlertDocument {
    /// The documented members of an alert that another program reports.
    static let reportMembers: [Schema.Member] = [
        .required("piano", .count), .required("type", .words(AlertType.self)), .required("value", .number),
        .required("timestamp", .moment), .optional("severity", .words(AlertSeverity.self)),
    ]
    private static let details: [Schema.Member] = [
        .optional("metric", .text), .optional("threshold", .number), .optional("score", .number),
        .optional("expected", .object([.required("low", .number), .required("high", .number)])),
    ]
    private static let marks: [Schema.Member] = [
        .optional("id", .text), .optional("read", .flag), .optional("acknowledged_by", .text),
        .optional("state", .words(State.self)), .optional("anomaly", .words(AnomalyKind.self)),
        .optional("phases", .list(.text, 0...PhaseName.allCases.count)), .optional("resolved_at", .moment),
        .optional("revision", .count), .optional("cause", .words(Alert.Cause.self)), .optional("silenced", .flag),
        .optional("unpublished", .flag), .optional("readings", .list(.any)), .optional("waste", WasteDocument.schema),
    ]
    private static let report = Schema.object(reportMembers + details)
    private static let stored = Schema.object(reportMembers + details + marks)
    private static let reading = Schema.object([.required("timestamp", .text), .required("value", .number)])
}
