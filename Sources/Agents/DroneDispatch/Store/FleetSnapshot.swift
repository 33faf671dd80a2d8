package import ApplicationKit
package import DroneDispatchRules
import JSON
import Wire

/// The whole fleet at a moment, as the leading dispatcher writes it to `fleet_history`: what a map needs to go back in time.
///
/// `drones` holds one array for each drone: id, class, status, latitude, longitude, heading, battery. A large fleet is spread over
/// several records of one moment.
package struct FleetSnapshot: Sendable, Hashable {
    /// A drone in it.
    package struct Entry: Sendable, Hashable {
        /// The drone's id.
        package var id: String
        /// Its class.
        package var type: DroneClass
        /// What it was doing.
        package var status: DroneStatus
        /// Where it was.
        package var position: GeoPoint
        /// Degrees clockwise from north.
        package var heading: Double
        /// Percent.
        package var battery: Double

        /// What a snapshot keeps of a drone.
        package init(_ drone: Drone) {
            id = drone.id
            type = drone.type
            status = drone.status
            position = drone.position
            heading = drone.heading
            battery = drone.battery
        }
    }

    /// Drones in one record: some 300 KiB.
    package static let entriesMax = 5_000

    /// The moment, milliseconds since 1970.
    package var atMs: Int64
    /// Open deliveries by status.
    package var deliveries: [DeliveryStatus: Int]
    /// The drones, or a part of them.
    package var drones: [Entry]

    /// The same moment in parts of a record's size.
    var parts: [FleetSnapshot] {
        guard drones.count > Self.entriesMax else { return [self] }
        return stride(from: 0, to: drones.count, by: Self.entriesMax).map { start in
            FleetSnapshot(
                atMs: atMs, deliveries: deliveries,
                drones: Array(drones[start..<min(drones.count, start + Self.entriesMax)]))
        }
    }
}

// Both ways by hand: it holds the whole fleet, every few seconds.
extension StoredJSON {
    /// A record's value.
    package static func encode(_ snapshot: FleetSnapshot) -> [UInt8] {
        var writer = JSONWriter(capacity: 256 + snapshot.drones.count * 72)
        writer.object { writer in
            writer.member("at", Timestamp.rfc3339(milliseconds: UInt64(max(0, snapshot.atMs))))
            writer.name("deliveries")
            writer.object {
                for status in DeliveryStatus.allCases {
                    if let count = snapshot.deliveries[status] { $0.member(status.rawValue, count) }
                }
            }
            writer.name("drones")
            writer.array { writer in
                for drone in snapshot.drones {
                    writer.array {
                        $0.string(drone.id)
                        $0.string(drone.type.rawValue)
                        $0.string(drone.status.rawValue)
                        $0.double(drone.position.latitude.rounded(decimals: 5))
                        $0.double(drone.position.longitude.rounded(decimals: 5))
                        $0.double(drone.heading.rounded(decimals: 0))
                        $0.double(drone.battery.rounded(decimals: 1))
                    }
                }
            }
        }
        return writer.bytes
    }
}

extension FleetSnapshot {
    /// Reads the members of a record's value.
    init?(_ fields: inout FieldReader) {
        let atMs = fields.moment("at")
        let counts = fields.fields("deliveries")
        let elements = fields.elements("drones") ?? []
        var drones: [FleetSnapshot.Entry] = []
        drones.reserveCapacity(elements.count)
        for element in elements {
            guard let drone = FleetSnapshot.Entry(element) else {
                fields.add("drones", "expected id, class, status, latitude, longitude, heading and battery of each")
                break
            }
            drones.append(drone)
        }
        guard let atMs, let counts else { return nil }
        var deliveries: [DeliveryStatus: Int] = [:]
        for member in counts.object.members {
            guard let status = DeliveryStatus(rawValue: member.name), case .number(let count) = member.value else {
                continue
            }
            deliveries[status] = Int(count.text)
        }
        self.init(atMs: atMs, deliveries: deliveries, drones: drones)
    }
}

extension FleetSnapshot.Entry {
    /// Reads the array of its fields; nil for anything else.
    fileprivate init?(_ value: JSONValue) {
        guard case .array(let fields) = value, fields.count == 7, case .string(let id) = fields[0],
            case .string(let type) = fields[1], let type = DroneClass(rawValue: type),
            case .string(let status) = fields[2], let status = DroneStatus(rawValue: status),
            case .number(let latitude) = fields[3], case .number(let longitude) = fields[4],
            case .number(let heading) = fields[5], case .number(let battery) = fields[6]
        else { return nil }
        self.id = id
        self.type = type
        self.status = status
        position = GeoPoint(latitude: latitude.double, longitude: longitude.double)
        self.heading = heading.double
        self.battery = battery.double
    }
}
