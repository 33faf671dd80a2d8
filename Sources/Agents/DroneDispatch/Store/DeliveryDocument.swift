package import ApplicationKit
package import DroneDispatchRules
import JSON

/// A delivery as it is stored under `delivery:{id}`, reported on `delivery_requests` and `delivery_status`, and answered
/// over HTTP.
///
/// Beside the fields of the HTTP contract it holds `revision`, `token` (the fencing token of the dispatcher that last
/// decided on it) and, in the cluster only, the format's `version`.
package struct DeliveryDocument: Sendable, Hashable {
    /// The delivery.
    package var delivery: Delivery
    private var showsVersion: Bool

    /// The document of a delivery as it is stored.
    package init(_ delivery: Delivery) {
        self.delivery = delivery
        showsVersion = true
    }

    /// The document of a delivery for events and answers, without the format's version.
    package static func shown(_ delivery: Delivery) -> DeliveryDocument {
        var document = DeliveryDocument(delivery)
        document.showsVersion = false
        return document
    }

    /// The document as JSON, with its members in the order of their names.
    package var bytes: [UInt8] {
        func text(_ ms: Int64?) -> String? { ms.map { Moment($0).text } }
        let terms = delivery.terms
        var writer = JSONWriter(capacity: 640)
        writer.object { writer in
            writer.member("assigned_at", text(delivery.assignedAtMs))
            writer.member("delivered_at", text(delivery.deliveredAtMs))
            writer.member("destination", delivery.destination)
            writer.member("drone_id", delivery.droneID)
            if let earliest = text(terms.earliestMs) { writer.member("earliest", earliest) }
            writer.member("eta", text(delivery.etaMs))
            writer.member("id", delivery.id)
            if delivery.isLate { writer.member("late", true) }
            if let latest = text(terms.latestMs) { writer.member("latest", latest) }
            writer.member("origin", delivery.origin)
            writer.member("picked_up_at", text(delivery.pickedUpAtMs))
            writer.member("priority", terms.priority.rawValue)
            if let reason = delivery.reason { writer.member("reason", reason) }
            if let reference = terms.reference { writer.member("reference", reference) }
            if !delivery.refusedBy.isEmpty {
                writer.name("refused_by")
                writer.array { for id in delivery.refusedBy { $0.string(id) } }
            }
            if delivery.isReturning { writer.member("returning", true) }
            writer.member("revision", delivery.revision)
            writer.member("status", delivery.status.rawValue)
            writer.member("timestamp", text(delivery.timestampMs))
            if let token = delivery.token { writer.member("token", token) }
            if let path = delivery.trackingPath { writer.member("tracking_path", path) }
            if showsVersion { writer.member("version", Delivery.formatVersion) }
            writer.member("weight", delivery.weightKg)
            writer.member("zone", delivery.zone)
        }
        return writer.bytes
    }
}

// For commands, which print it in their own form.
extension DeliveryDocument: Encodable {
    /// Writes the members of ``bytes``.
    package func encode(to encoder: any Encoder) throws {
        try ParsedJSON(json: JSONValue(parsing: bytes)).encode(to: encoder)
    }
}

// Both ways by hand: a dispatcher lists all that is open every few seconds.
extension StoredJSON {
    /// See ``DeliveryDocument/bytes``.
    package static func encode(_ document: DeliveryDocument) -> [UInt8] { document.bytes }
}

extension Delivery: FleetDocument {
    static var keyPrefix: String { FleetNames.deliveryPrefix }
    /// Version 1 has no `version`, terms or tracking link, and is read with their defaults.
    package static var formatVersion: Int { 2 }

    /// Reads a delivery back. Releases up to 0.2.0 stored events that were still to be published as `unpublished`.
    package init(storedBytes: [UInt8]) throws { self = try FieldReader.parse(storedBytes) { $0.delivery() } }

    /// The document with its format's version.
    package func storedBytes() -> [UInt8] { DeliveryDocument(self).bytes }
}

extension FieldReader {
    fileprivate mutating func delivery() -> Delivery? {
        let id = text("id")
        let status = deliveryStatus()
        let (origin, destination) = (point("origin"), point("destination"))
        let weight = number("weight")
        let timestampMs = moment("timestamp")
        func optional<Value>(_ name: String, _ read: (inout FieldReader, String) -> Value?) -> Value? {
            has(name) ? read(&self, name) : nil
        }
        if has("version") { _ = whole("version", 1...Delivery.formatVersion) }
        let events = has("unpublished") ? self.events() : []
        guard let id, let status, let origin, let destination, let weight, let timestampMs else { return nil }
        var delivery = Delivery(
            id: id, status: status, origin: origin, destination: destination, weightKg: weight,
            timestampMs: timestampMs, zone: optional("zone") { $0.text($1) },
            droneID: optional("drone_id") { $0.text($1) }, assignedAtMs: optional("assigned_at") { $0.moment($1) },
            pickedUpAtMs: optional("picked_up_at") { $0.moment($1) },
            deliveredAtMs: optional("delivered_at") { $0.moment($1) }, etaMs: optional("eta") { $0.moment($1) },
            reason: optional("reason") { $0.text($1) },
            refusedBy: optional("refused_by") { $0.texts($1, most: 10_000) } ?? [],
            token: optional("token") { $0.text($1) }, revision: optional("revision") { $0.whole($1, 1...Int.max) } ?? 1,
            events: events)
        delivery.terms = DeliveryTerms(
            reference: optional("reference") { $0.string($1) },
            priority: optional("priority") { $0.word($1, DeliveryPriority.self) } ?? .normal,
            earliestMs: optional("earliest") { $0.moment($1) }, latestMs: optional("latest") { $0.moment($1) })
        delivery.isLate = optional("late") { $0.flag($1) } ?? false
        delivery.isReturning = optional("returning") { $0.flag($1) } ?? false
        delivery.trackingPath = optional("tracking_path") { $0.text($1) }
        return delivery
    }

    private mutating func events() -> [ChangeEvent] {
        (elements("unpublished") ?? []).compactMap { element in
            guard case .object(let object) = element else {
                add("unpublished", "expected objects, found \(element.kind)")
                return nil
            }
            var fields = FieldReader(object, path: "unpublished.")
            let revision = fields.whole("revision", 1...Int.max)
            let status = fields.word("status", DeliveryStatus.self)
            let atMs = fields.moment("at")
            let kind = fields.has("event") ? fields.word("event", DeliveryEventKind.self) : nil
            addErrors(of: fields)
            guard let revision, let status, let atMs else { return nil }
            return ChangeEvent(revision: revision, status: status, atMs: atMs, kind: kind)
        }
    }
}
