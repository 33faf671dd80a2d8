package import ApplicationKit
package import DroneDispatchRules
import StormoClient
package import Wire

/// Events of the fleet as records of its topics, and back.
///
/// The value is the document. Headers say what a consumer needs beside it: `event-id` (equal for two copies of one
/// event, so that the second can be dropped), `version` (of the document in the cluster; newer is greater) and `by`
/// (who published it).
package enum FleetEvent: Sendable, Hashable {
    /// A drone changed; `version` is that of its document.
    case drone(Drone, version: Ballot)
    /// A delivery changed; `version` is that of its document.
    case delivery(Delivery, version: Ballot)

    /// Header: the event's id.
    package static let idHeader = "event-id"
    /// Header: the document's version.
    package static let versionHeader = "version"
    /// Header: the drone has only moved on, and to where, as ``Movement`` says it.
    package static let movedHeader = "moved"

    /// What is new of a drone that has only moved on: who follows the fleet needs no more, thousands of times a second.
    package struct Movement: Sendable, Hashable {
        /// Where it is.
        package var position: GeoPoint
        /// Degrees clockwise from north.
        package var heading: Double
        /// Percent.
        package var battery: Double

        /// The movement of a drone.
        package init(_ drone: Drone) {
            position = drone.position
            heading = drone.heading
            battery = drone.battery
        }

        /// Reads a header's value; nil for anything else.
        package init?(_ text: [UInt8]) {
            let numbers = text.split(separator: UInt8(ascii: ",")).map { Double(String(decoding: $0, as: UTF8.self)) }
            guard numbers.count == 4, let latitude = numbers[0], let longitude = numbers[1], let heading = numbers[2],
                let battery = numbers[3]
            else { return nil }
            position = GeoPoint(latitude: latitude, longitude: longitude)
            self.heading = heading
            self.battery = battery
        }

        /// The header's value.
        var text: [UInt8] {
            let place = PositionDocument(position)
            return Array(
                "\(place.lat),\(place.lon),\(heading.rounded(decimals: 1)),\(battery.rounded(decimals: 2))".utf8)
        }
    }
    /// Header: the publisher.
    package static let publisherHeader = "by"

    /// The record on `drone_updates` of a drone's document, given as the bytes that were stored.
    package static func record(
        droneID: String, document: [UInt8], version: Ballot, publisher: String, nowMs: Int64, movement: Movement? = nil
    ) -> Record {
        var record = record(
            key: droneID, value: document, eventID: "\(droneID):\(version)", publisher: publisher, nowMs: nowMs)
        record.headers.append(Record.Header(name: versionHeader, value: Array(version.description.utf8)))
        if let movement { record.headers.append(Record.Header(name: movedHeader, value: movement.text)) }
        return record
    }

    /// The records of a delivery's events, for the transaction that writes it.
    static func records(of delivery: Delivery, publisher: String, nowMs: Int64) -> [Transaction.Publish] {
        delivery.events.flatMap { event -> [Transaction.Publish] in
            let topic = event.revision == 1 ? FleetNames.deliveryRequests : FleetNames.deliveryStatus
            let record = record(
                key: delivery.id, value: DeliveryDocument.shown(delivery).bytes,
                eventID: "\(delivery.id):\(event.revision)", publisher: publisher, nowMs: nowMs)
            return [
                .init(FleetNames.deliveryEvents, DeliveryEvent.record(of: event, delivery)),
                .init(topic, record, versionOf: delivery.key),
            ]
        }
    }

    /// The record of a new `eta`. It has no revision of its own and causes no webhook.
    static func etaRecord(of delivery: Delivery, publisher: String, nowMs: Int64) -> Transaction.Publish {
        let record = record(
            key: delivery.id, value: DeliveryDocument.shown(delivery).bytes,
            eventID: "\(delivery.id):\(delivery.revision):\(nowMs)", publisher: publisher, nowMs: nowMs)
        return .init(FleetNames.deliveryStatus, record, versionOf: delivery.key)
    }

    private static func record(
        key: String, value: [UInt8], eventID: String, publisher: String, nowMs: Int64
    ) -> Record {
        Record(
            key: Array(key.utf8), value: value,
            headers: [
                Record.Header(name: idHeader, value: Array(eventID.utf8)),
                Record.Header(name: publisherHeader, value: Array(publisher.utf8)),
            ],
            timestampMs: UInt64(max(0, nowMs)))
    }

    /// A header of a record as text; nil when it has none of that name.
    package static func header(_ name: String, of record: Record) -> String? {
        record.headers.first { $0.name == name }.map { String(decoding: $0.value, as: UTF8.self) }
    }

    /// The event a record of one of the fleet's topics reports.
    /// - Throws: ``DocumentError`` when the record is none: somebody else wrote into the topic.
    package init(_ record: Record, topic: String) throws(DocumentError) {
        let key = String(decoding: record.key ?? [], as: UTF8.self)
        guard let version = Self.header(Self.versionHeader, of: record).flatMap({ Ballot($0) }) else {
            throw DocumentError(key: key, problem: "the record on \(topic) has no version header")
        }
        if topic == FleetNames.droneUpdates {
            self = .drone(try Drone.decode(record.value, at: Key(key)), version: version)
        } else {
            self = .delivery(try Delivery.decode(record.value, at: Key(key)), version: version)
        }
    }
}
