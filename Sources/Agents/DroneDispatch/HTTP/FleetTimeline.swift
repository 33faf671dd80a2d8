import DroneDispatchRules

/// The past hour of the fleet, packed: a value that takes the records of `fleet_history` in order.
struct FleetTimeline: Sendable {
    /// A drone at a moment.
    struct Place: Sendable {
        fileprivate var drone: Int32
        fileprivate var latitude: Int32
        fileprivate var longitude: Int32
        fileprivate var heading: UInt8
        fileprivate var battery: UInt8
        fileprivate var status: UInt8

        /// Where.
        var position: GeoPoint {
            GeoPoint(latitude: Double(latitude) / 1e6, longitude: Double(longitude) / 1e6)
        }
        /// Degrees clockwise from north, to about one and a half.
        var headingDegrees: Double { (Double(heading) * 360 / 256).rounded() }
        /// Percent, to half of one.
        var batteryPercent: Double { Double(battery) / 2 }
        /// What it was doing.
        var droneStatus: DroneStatus { DroneStatus.allCases[Int(status)] }
    }

    /// The fleet at a moment.
    struct Frame: Sendable {
        /// Milliseconds since 1970.
        let atMs: Int64
        /// Open deliveries by status.
        let deliveries: [DeliveryStatus: Int]
        /// The drones.
        fileprivate(set) var places: [Place]

        /// Drones by status, in the order of the statuses.
        var byStatus: [(status: DroneStatus, count: Int)] {
            var counts = [Int](repeating: 0, count: DroneStatus.allCases.count)
            for place in places { counts[Int(place.status)] += 1 }
            return DroneStatus.allCases.enumerated().map { ($0.element, counts[$0.offset]) }
        }
    }

    /// How far it goes back.
    static let spanMs: Int64 = 3_600_000

    /// Places kept together, 20 bytes each: with more every second moment goes.
    private let placesMax: Int
    private(set) var frames: [Frame] = []
    /// The city and its changes, each with when it began, oldest first.
    private var cities: [(atMs: Int64, city: StoredCity)] = []
    private var placesCount = 0
    private var numbers: [String: Int32] = [:]
    private var drones: [(id: String, type: DroneClass)] = []

    /// An empty past.
    init(placesMax: Int = 2_000_000) { self.placesMax = placesMax }

    /// A drone's id and class.
    func drone(_ place: Place) -> (id: String, type: DroneClass) { drones[Int(place.drone)] }

    /// Takes in a record; what is older than the span goes.
    mutating func handle(_ record: FleetHistoryRecord) {
        switch record {
        case .snapshot(let snapshot): add(snapshot)
        case .late(let late): add(late)
        case .city(let city, let atMs):
            guard cities.last?.city != city else { return }
            cities.append((atMs, city))
            while cities.count > 1, cities[1].atMs <= atMs - Self.spanMs { cities.removeFirst() }
        }
    }

    private mutating func add(_ snapshot: FleetSnapshot) {
        let places = snapshot.drones.map { entry in
            Place(
                drone: number(entry.id, entry.type), latitude: Self.packed(entry.position.latitude),
                longitude: Self.packed(entry.position.longitude),
                heading: UInt8(truncatingIfNeeded: Int((entry.heading * 256 / 360).rounded())),
                battery: UInt8(max(0, min(200, (entry.battery * 2).rounded()))),
                status: UInt8(DroneStatus.allCases.firstIndex(of: entry.status) ?? 0))
        }
        if let last = frames.last, last.atMs == snapshot.atMs {
            // Another part of the same moment.
            frames[frames.count - 1].places += places
        } else {
            guard snapshot.atMs > frames.last?.atMs ?? 0 else { return }
            frames.append(Frame(atMs: snapshot.atMs, deliveries: snapshot.deliveries, places: places))
        }
        placesCount += places.count
        let first = frames.firstIndex { $0.atMs >= snapshot.atMs - Self.spanMs } ?? 0
        forget(where: { index in index < first })
        if placesCount > placesMax {
            let last = frames.count - 1
            forget(where: { index in index % 2 == 1 && index != last })
        }
    }

    /// What a vehicle reports late stands at the moment nearest to it.
    private mutating func add(_ late: LateReports) {
        guard let number = numbers[late.droneID] else { return }
        for report in late.places {
            guard let index = index(before: report.atMs) else { continue }
            guard let place = frames[index].places.firstIndex(where: { $0.drone == number }) else { continue }
            frames[index].places[place].latitude = Self.packed(report.position.lat)
            frames[index].places[place].longitude = Self.packed(report.position.lon)
            frames[index].places[place].battery = UInt8(max(0, min(200, (report.battery * 2).rounded())))
        }
    }

    private static func packed(_ degrees: Double) -> Int32 { Int32((max(-180, min(180, degrees)) * 1e6).rounded()) }

    private mutating func number(_ id: String, _ type: DroneClass) -> Int32 {
        if let known = numbers[id] { return known }
        let number = Int32(drones.count)
        numbers[id] = number
        drones.append((id, type))
        return number
    }

    private mutating func forget(where isOld: (Int) -> Bool) {
        let kept = frames.indices.filter { !isOld($0) }
        guard kept.count < frames.count else { return }
        frames = kept.map { frames[$0] }
        placesCount = frames.reduce(0) { $0 + $1.places.count }
    }

    // MARK: Looking back

    private func index(before atMs: Int64) -> Int? {
        var (low, high) = (0, frames.count)
        while low < high {
            let middle = (low + high) / 2
            if frames[middle].atMs <= atMs { low = middle + 1 } else { high = middle }
        }
        return low > 0 ? low - 1 : nil
    }

    /// The last moment that is not after `atMs`; nil where the past begins later.
    func frame(atMs: Int64) -> Frame? { index(before: atMs).map { frames[$0] } }

    /// The city as it was at a moment; nil when nobody has written it down.
    func city(atMs: Int64) -> StoredCity? { (cities.last { $0.atMs <= atMs } ?? cities.first)?.city }

    /// The places of a drone since a moment, oldest first.
    func trail(of id: String, sinceMs: Int64) -> [(atMs: Int64, place: Place)] {
        guard let number = numbers[id] else { return [] }
        return frames.filter { $0.atMs >= sinceMs }.compactMap { frame in
            // A drone stands at about the same place in each moment.
            frame.places.first { $0.drone == number }.map { (frame.atMs, $0) }
        }
    }
}
