import DroneDispatchRules
import JSON
import Wire

/// One change of a delivery as a record of `delivery_events`. Its value is the body of the change's webhooks.
///
/// Unlike `delivery_requests` and `delivery_status`, that topic has all changes of a delivery in one partition, and so in order.
enum DeliveryEvent {
    private static let version = 1

    /// `delivery` may be ahead of the event, when several changes are published together.
    static func record(of event: ChangeEvent, _ delivery: Delivery) -> Record {
        let id = "\(delivery.id):\(event.revision)"
        var writer = JSONWriter(capacity: 1_024)
        writer.object {
            $0.member("version", version)
            $0.member("id", id)
            $0.member("type", "delivery.\(event.kind.rawValue)")
            $0.member("timestamp", Moment(event.atMs).text)
            $0.member("revision", event.revision)
            $0.member("status", event.status.rawValue)
            $0.name("delivery")
            $0.raw(DeliveryDocument.shown(delivery).bytes)
        }
        return Record(
            key: Array(delivery.id.utf8), value: writer.bytes,
            headers: [Record.Header(name: FleetEvent.idHeader, value: Array(id.utf8))],
            timestampMs: UInt64(max(0, event.atMs)))
    }
}
