import CommandKit
import DroneDispatchRules
import Settings
import Wire

/// A plan of deliveries, and the fleet that they are to find.
struct Scenario: Sendable {
    /// A drone to set before the first delivery.
    struct DroneSetting: Sendable {
        let id: String
        let patch: DronePatch
    }

    /// A delivery to place.
    struct Order: Sendable {
        /// A place, or a zone in which one is drawn.
        enum End: Sendable {
            case point(GeoPoint)
            case zone(String)
        }

        let afterMs: UInt64
        let from: End
        let to: End
        let weightKg: Double
    }

    private(set) var drones: [DroneSetting] = []
    /// In the order of their times.
    private(set) var orders: [Order] = []
    /// How long all of it may take, in ms.
    private(set) var timeoutMs: UInt64 = 1_800_000

    private static let ordersMax = 100_000

    /// Reads a file in YAML or JSON.
    init(path: String) throws(ConfigurationError) {
        let root = try YAMLNode.document(try ConfigurationFile.text(path: path), path: path)
        guard case .mapping(let mapping)? = root?.content else {
            throw .file(path: path, problem: "expected `deliveries:`, and as you like `drones:` and `timeout:`")
        }
        for (name, value) in mapping {
            switch name.text {
            case "drones":
                drones = try Self.items(value, path).map { item throws(ConfigurationError) in try Self.drone(item) }
            case "deliveries": for item in try Self.items(value, path) { orders += try Self.orders(item) }
            case "timeout":
                guard let ms = value.text.flatMap({ Quantity.durationMs($0, unit: "s") }) else {
                    throw .file(path: path, problem: "timeout is a time, as in 20m")
                }
                timeoutMs = ms
            default:
                throw .file(
                    path: path, problem: "\(name.text ?? "") is not known; expected drones, deliveries, timeout")
            }
        }
        guard (1...Self.ordersMax).contains(orders.count) else {
            throw .file(path: path, problem: "it has \(orders.count) deliveries: give 1 to \(Self.ordersMax)")
        }
        orders.sort { $0.afterMs < $1.afterMs }
    }

    private struct Item {
        let place: String
        var fields: [String: String]

        mutating func take(_ name: String) -> String? { fields.removeValue(forKey: name) }

        func refused(_ problem: String) -> ConfigurationError { .file(path: place, problem: problem) }

        func checkEmpty() throws(ConfigurationError) {
            if let other = fields.keys.sorted().first { throw refused("\(other) is not known here") }
        }
    }

    private static func items(_ node: YAMLNode, _ path: String) throws(ConfigurationError) -> [Item] {
        guard case .sequence(let elements) = node.content else { throw .file(path: path, problem: "expected a list") }
        var items: [Item] = []
        for element in elements {
            let place = "\(path):\(element.line)"
            guard case .mapping(let mapping) = element.content else {
                throw .file(path: place, problem: "expected fields, as in {from: prati, to: eur}")
            }
            var fields: [String: String] = [:]
            for (name, value) in mapping {
                guard let name = name.text, let text = value.text else {
                    throw .file(path: place, problem: "expected one value for each field")
                }
                fields[name] = text
            }
            items.append(Item(place: place, fields: fields))
        }
        return items
    }

    private static func drone(_ item: Item) throws(ConfigurationError) -> DroneSetting {
        var item = item
        guard let id = item.take("id") else { throw item.refused("a drone needs its id") }
        var patch = DronePatch()
        if let text = item.take("status") {
            guard let status = DroneStatus(rawValue: text), status != .busy else {
                throw item.refused("status is inactive, idle, charging or retiring")
            }
            patch.status = status
        }
        if let text = item.take("battery") {
            guard let battery = Double(text), (0...100).contains(battery) else {
                throw item.refused("battery is 0 to 100")
            }
            patch.battery = battery
        }
        if let text = item.take("at") {
            guard let point = GeoPoint(argument: text) else { throw item.refused("at is latitude,longitude") }
            patch.position = point
        }
        try item.checkEmpty()
        return DroneSetting(id: id, patch: patch)
    }

    private static func orders(_ item: Item) throws(ConfigurationError) -> [Order] {
        var item = item
        func end(_ text: String?) -> Order.End? { text.map { GeoPoint(argument: $0).map { .point($0) } ?? .zone($0) } }
        guard let from = end(item.take("from")), let to = end(item.take("to")) else {
            throw item.refused("a delivery needs from and to: latitude,longitude or the id of a zone")
        }
        guard let weight = Double(item.take("weight") ?? "1"), weight > 0 else {
            throw item.refused("weight is a number of kilograms above 0")
        }
        guard let after = Quantity.durationMs(item.take("after") ?? "0", unit: "s"),
            let every = Quantity.durationMs(item.take("every") ?? "0", unit: "s")
        else { throw item.refused("after and every are times, as in 10s") }
        guard let count = Int(item.take("count") ?? "1"), (1...ordersMax).contains(count) else {
            throw item.refused("count is 1 to \(ordersMax)")
        }
        try item.checkEmpty()
        return (0..<count).map { Order(afterMs: after + UInt64($0) * every, from: from, to: to, weightKg: weight) }
    }
}
