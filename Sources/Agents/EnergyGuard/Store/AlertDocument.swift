package import EnergyGuardRules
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

    /// Every type that the contract knows.
    package static let types = AlertType.allCases.map(\.rawValue)

    /// `{piano}:{epoch}:{type}`.
    package var id: String
    /// The floor.
    package var piano: Int
    /// What happened: one of ``types``.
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

    /// Counts the changes of the alert.
    var revision = 0
    /// Why the last change was reported.
    var cause = Alert.Cause.began

    /// Whether a silence covered it when it was raised: it is kept, but was not published, and nobody needs to read it.
    package var isSilenced = false

    /// The mark of an alert whose event is not published yet: whoever finds it publishes. Never leaves the store.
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
        case anomaly, phases, revision, cause
        case resolvedAt = "resolved_at"
        case acknowledgedBy = "acknowledged_by"
        case isSilenced = "silenced"
        case isUnpublished = "unpublished"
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
        if isUnpublished { try container.encode(true, forKey: .isUnpublished) }
    }

    /// Reads a stored document; a bad member is thrown as ``EnergyInputError/invalid(_:)``.
    package init(from decoder: any Decoder) throws { try self.init(stored: JSONValue(from: decoder)) }

    /// Reads a stored document. Lists have thousands of them, so what is parsed already is not decoded a second time.
    init(stored json: JSONValue) throws(EnergyInputError) {
        let input = AlertInput(json)
        guard let document = input.document, input.problems.isEmpty, var fields = FieldReader(json) else {
            throw .invalid(input.problems)
        }
        self = document
        func flag(_ name: String) -> Bool {
            fields.has(name)
                && fields.member(name, "true or false") { if case .bool(let flag) = $0 { flag } else { nil } } ?? false
        }
        if fields.has("id"), let text = fields.string("id") { id = text }
        read = flag("read")
        acknowledgedBy = fields.has("acknowledged_by") ? fields.string("acknowledged_by") : nil
        state = fields.has("state") ? fields.word("state", State.self) : nil
        anomaly = fields.has("anomaly") ? fields.word("anomaly", AnomalyKind.self) : nil
        if fields.has("phases") {
            phases = fields.texts("phases", most: PhaseName.allCases.count)?.compactMap(PhaseName.init)
        }
        resolvedMs = fields.has("resolved_at") ? fields.timestamp("resolved_at") : nil
        revision = fields.has("revision") ? fields.integer("revision") ?? 0 : 0
        cause = fields.has("cause") ? fields.word("cause", Alert.Cause.self) ?? .began : .began
        isSilenced = flag("silenced")
        isUnpublished = flag("unpublished")
        if fields.has("readings") {
            readings = fields.elements("readings")?.compactMap { element in
                guard var reading = FieldReader(element), let timestamp = reading.string("timestamp"),
                    let value = reading.number("value")
                else { return nil }
                return Reading(timestamp: timestamp, value: value)
            }
        }
        guard fields.errors.isEmpty else { throw .invalid(fields.errors) }
    }

    /// The document's bytes.
    package func encoded() throws -> [UInt8] { try JSONDocument.encode(self) }

    /// Reads an alert that a program outside reports. Its id is made from floor, type and time; it is unread.
    package static func parse(_ json: JSONValue, nowMs: Int64, limits: ReadingLimits = ReadingLimits())
        throws(EnergyInputError) -> AlertDocument
    {
        let input = AlertInput(json)
        guard let document = input.document else { throw .invalid(input.problems) }
        var problems = input.problems
        if !limits.floors.contains(document.piano) {
            problems.append(FieldError(field: "piano", detail: "is no floor: \(document.piano)"))
        }
        let latest = limits.latestMs(nowMs: nowMs)
        if document.timestampMs < limits.earliestMs || document.timestampMs > latest {
            problems.append(FieldError(field: "timestamp", detail: "is before 2000 or in the future"))
        }
        guard problems.isEmpty else { throw .invalid(problems) }
        return document
    }

    fileprivate init(
        piano: Int, type: String, metric: String, value: Double, severity: AlertSeverity, timestampMs: Int64
    ) {
        id = Alert.id(piano: piano, type: type, timestampMs: timestampMs)
        self.piano = piano
        self.type = type
        self.metric = metric
        self.value = value
        self.severity = severity
        self.timestampMs = timestampMs
        read = false
    }
}

/// An alert as it came, with all that is wrong about its members.
private struct AlertInput {
    let document: AlertDocument?
    let problems: [FieldError]

    init(_ json: JSONValue) {
        guard var fields = FieldReader(json) else {
            document = nil
            problems = [FieldError(field: "body", detail: "expected an object")]
            return
        }
        let piano = fields.integer("piano")
        let type = fields.string("type")
        if let type, !AlertDocument.types.contains(type) {
            fields.add("type", "expected one of \(AlertDocument.types.joined(separator: ", "))")
        }
        let metric = fields.has("metric") ? fields.string("metric") : Self.metric(of: type ?? "")
        let value = fields.number("value")
        let severityText = fields.has("severity") ? fields.string("severity") : AlertSeverity.warning.rawValue
        let severity = severityText.flatMap(AlertSeverity.init(rawValue:))
        if severityText != nil, severity == nil {
            let known = AlertSeverity.allCases.map(\.rawValue).joined(separator: ", ")
            fields.add("severity", "expected one of \(known)")
        }
        let timestampMs = fields.timestamp("timestamp")
        let threshold = fields.has("threshold") ? fields.number("threshold") : nil
        let score = fields.has("score") ? fields.number("score") : nil
        var expected: AlertDocument.Expected?
        if fields.has("expected"), var band = fields.fields("expected") {
            if let low = band.number("low"), let high = band.number("high") {
                expected = AlertDocument.Expected(low: low, high: high)
            }
            fields.addErrors(of: band)
        }
        problems = fields.errors
        guard let piano, let type, let metric, let value, let severity, let timestampMs else {
            document = nil
            return
        }
        var document = AlertDocument(
            piano: piano, type: type, metric: metric, value: value, severity: severity, timestampMs: timestampMs)
        document.threshold = threshold
        document.score = score
        document.expected = expected
        self.document = document
    }

    /// The quantity that a type is about, for reports that do not name it.
    private static func metric(of type: String) -> String {
        AlertType(rawValue: type)?.metricName ?? type
    }
}
