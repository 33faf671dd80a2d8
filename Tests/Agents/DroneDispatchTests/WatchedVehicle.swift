import ApplicationKit
import DroneDispatch
import DroneDispatchRules
import Foundation
import Testing
import Wire

/// One vehicle under the rules that watch it, in a city of ±6 km whose places are given in metres east and north.
struct WatchedVehicle {
    let settings = FleetSettings()
    var city: City
    var drone: Drone
    var nowMs: Int64 = 1_000_000
    /// Every alert that has been raised, in order.
    private(set) var raised: [DroneAlert.Kind] = []

    static func place(_ x: Double, _ y: Double) -> GeoPoint {
        GeoPoint(
            latitude: 45.07 + y / Earth.metresPerDegree,
            longitude: 7.68 + x / Earth.metresPerDegree / cos(45.07 * .pi / 180))
    }

    static func square(_ x: Double, _ y: Double, half: Double) -> GeoPolygon {
        GeoPolygon([(-1.0, -1.0), (1, -1), (1, 1), (-1, 1)].map { place(x + $0.0 * half, y + $0.1 * half) })
    }

    static func circle(_ x: Double, _ y: Double, radiusM: Double, band: AltitudeBand = AltitudeBand()) -> NoFlyArea {
        NoFlyArea(id: "prison", name: "Prison", shapes: [.circle(center: place(x, y), radiusM: radiusM)], band: band)
    }

    /// An idle vehicle at (0, 0). The charge point "near" is 140 m north of it.
    init(areas: [NoFlyArea] = [], battery: Double? = 100) {
        let (low, high) = (Self.place(-6_000, -6_000), Self.place(6_000, 6_000))
        city = City(
            bounds: GeoBounds(
                minLatitude: low.latitude, minLongitude: low.longitude, maxLatitude: high.latitude,
                maxLongitude: high.longitude), zones: [],
            chargePoints: [
                ChargePoint(id: "near", position: Self.place(0, 140)),
                ChargePoint(id: "far", position: Self.place(5_000, 2_000)),
            ], areas: areas, atMs: nowMs)
        drone = Drone(id: "v", type: .medium, status: .idle, battery: battery ?? 0, position: Self.place(0, 0))
        if battery == nil { drone.batteryUnknownSinceMs = nowMs }
        store(watch.registering(drone, over: nil, nowMs: nowMs))
    }

    var watch: VehicleWatch { VehicleWatch(settings: settings, city: city) }
    var open: [DroneAlert.Kind] { drone.alerts.map(\.kind) }
    var mission: MissionDocument? { MissionDocument(drone, city: city, rules: settings) }
    var actions: [String] { mission?.stops.map(\.action) ?? [] }
    /// The next stop's distance from a place.
    func stopM(from x: Double, _ y: Double) -> Double {
        mission?.stops.first?.position.point.distance(to: Self.place(x, y)) ?? .infinity
    }

    /// Changes the vehicle as the store does, through its document.
    mutating func store(_ changed: Drone) {
        var next = changed
        next.updatedAtMs = nowMs
        next.updateFaultAlert(previous: drone.fault, nowMs: nowMs)
        raised += next.alerts.filter { !drone.alerts.contains($0) }.map(\.kind)
        #expect(throws: Never.self) {
            drone = try Drone.decode(DroneDocument(next).bytes, at: Key("v"))
        }
    }

    mutating func offer(from origin: (Double, Double), to destination: (Double, Double)) {
        let mission = Mission(
            deliveryID: "D\(nowMs)", origin: Self.place(origin.0, origin.1),
            destination: Self.place(destination.0, destination.1), weightKg: 1, givenAtMs: nowMs, isAccepted: false)
        store(drone.assigned(mission, token: nil))
    }

    mutating func accept(from origin: (Double, Double), to destination: (Double, Double)) {
        offer(from: origin, to: destination)
        advance(to: .toOrigin)
    }

    mutating func load(to destination: (Double, Double)) {
        accept(from: (0, 0), to: destination)
        advance(to: .toDestination)
    }

    mutating func advance(to stage: MissionStage) { store(watch.advancing(drone, to: stage, nowMs: nowMs)) }

    mutating func obey(_ command: DroneCommand) { store(drone.obeying(command, nowMs: nowMs)) }

    mutating func report(_ x: Double, _ y: Double, battery: Double? = 100, altitudeM: Double = 60) {
        report(at: Self.place(x, y), battery: battery, altitudeM: altitudeM)
    }

    mutating func report(at position: GeoPoint, battery: Double? = 100, altitudeM: Double = 60) {
        nowMs += 1_000
        var report = VehicleReport(position: position, battery: battery)
        report.altitudeM = altitudeM
        store(watch.applying([report], to: drone, nowMs: nowMs))
    }

    /// Follows each response's route to the next stop, 100 m between two reports.
    mutating func flyToStop() throws {
        let stop = try #require(mission?.stops.first).position.point
        for _ in 0..<200 where drone.position.distance(to: stop) > 1 {
            let next = try #require(mission?.route.first).point
            report(at: drone.position.stepped(towards: next, metres: 100))
        }
        #expect(drone.position.distance(to: stop) <= 1)
    }
}
