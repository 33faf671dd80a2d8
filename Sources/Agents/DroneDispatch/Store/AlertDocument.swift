import ApplicationKit
package import DroneDispatchRules
import JSON
import Wire

/// An alert as drones' documents, the topic `fleet_alerts`, HTTP and commands have it.
package struct AlertDocument: Encodable, Sendable, Hashable {
    /// The drone that the alert is about.
    package let droneID: String
    package let alert: DroneAlert
    /// When it was cleared, in milliseconds since 1970; nil while it is open.
    package let clearedAtMs: Int64?

    package init(_ alert: DroneAlert, of droneID: String, clearedAtMs: Int64? = nil) {
        self.droneID = droneID
        self.alert = alert
        self.clearedAtMs = clearedAtMs
    }

    /// The same in the event that raises an alert and in the one that clears it.
    package var id: String { "\(droneID):\(alert.kind.rawValue):\(alert.sinceMs)" }

    private enum CodingKeys: String, CodingKey {
        case version, id, kind, since, detail, position, subject
        case droneID = "drone_id"
        case deliveryID = "delivery_id"
        case needsAcknowledgement = "needs_acknowledgement"
        case clearedAt = "cleared_at"
    }

    /// Writes `delivery_id` also when it is null, as the other items of `/fleet/alerts` do.
    package func encode(to encoder: any Encoder) throws {
        var members = encoder.container(keyedBy: CodingKeys.self)
        try members.encode(Self.formatVersion, forKey: .version)
        try members.encode(id, forKey: .id)
        try members.encode(alert.kind.rawValue, forKey: .kind)
        try members.encode(droneID, forKey: .droneID)
        try members.encode(alert.deliveryID, forKey: .deliveryID)
        try members.encode(Moment(alert.sinceMs), forKey: .since)
        try members.encode(alert.detail, forKey: .detail)
        try members.encode(PositionDocument(alert.position), forKey: .position)
        try members.encodeIfPresent(alert.subject, forKey: .subject)
        if alert.kind.needsAcknowledgement { try members.encode(true, forKey: .needsAcknowledgement) }
        try members.encodeIfPresent(clearedAtMs.map { Moment($0) }, forKey: .clearedAt)
    }
}

extension AlertDocument: StoredDocument {
    /// Reads a record of `fleet_alerts`.
    package init(storedBytes: [UInt8]) throws { self = try FieldReader.parse(storedBytes) { $0.alert() } }
}

extension FieldReader {
    /// Reads this object as an alert.
    mutating func alert() -> AlertDocument? {
        _ = whole("version", 1...AlertDocument.formatVersion)
        let (kind, droneID) = (word("kind", DroneAlert.Kind.self), text("drone_id"))
        let (sinceMs, detail, position) = (moment("since"), string("detail"), point("position"))
        let deliveryID = has("delivery_id") ? text("delivery_id") : nil
        let clearedAtMs = has("cleared_at") ? moment("cleared_at") : nil
        guard let kind, let droneID, let sinceMs, let detail, let position, errors.isEmpty else { return nil }
        var alert = DroneAlert(kind, sinceMs: sinceMs, detail: detail, position: position, deliveryID: deliveryID)
        if has("subject") { alert.subject = string("subject") }
        return AlertDocument(alert, of: droneID, clearedAtMs: clearedAtMs)
    }
}
