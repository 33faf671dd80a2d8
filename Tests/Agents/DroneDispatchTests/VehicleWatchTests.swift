import ApplicationKit
import DroneDispatch
import DroneDispatchRules
import Foundation
import Testing
import Wire

struct VehicleWatchTests {
    // MARK: No-fly areas

    @Test func `35 s inside a no-fly area raise one alert, which leaving it clears`() {
        var vehicle = WatchedVehicle(areas: [WatchedVehicle.circle(1_000, 0, radiusM: 450)])
        for _ in 0..<35 { vehicle.report(650, 0, altitudeM: 100) }
        #expect(
            vehicle.drone.alerts.map(\.detail) == [
                #"The vehicle is inside the no-fly area "Prison" at a height of 100 m."#
            ])
        for x in [548.0, 552, 548, 552] { vehicle.report(x, 0) }
        #expect(vehicle.raised == [.noFly])
        vehicle.report(540, 0)
        #expect(vehicle.open == [])
    }

    @Test func `a vehicle that sets its clock back is watched again after five seconds`() {
        var vehicle = WatchedVehicle(areas: [WatchedVehicle.circle(1_000, 0, radiusM: 450)])
        func report(x: Double, behindMs: Int64) {
            vehicle.nowMs += 1_000
            var report = VehicleReport(position: WatchedVehicle.place(x, 0), battery: 100)
            (report.altitudeM, report.atMs) = (60, vehicle.nowMs - behindMs)
            let current = vehicle.watch.current(among: [report], of: vehicle.drone, nowMs: vehicle.nowMs)
            vehicle.store(vehicle.watch.applying(current, to: vehicle.drone, nowMs: vehicle.nowMs))
        }
        for _ in 0..<10 {
            report(x: 0, behindMs: 0)
            report(x: 1_000, behindMs: 60_000)
        }
        report(x: 0, behindMs: 0)
        for _ in 0..<5 { report(x: 1_000, behindMs: 600_000) }
        #expect(vehicle.raised == [])
        report(x: 1_000, behindMs: 600_000)
        #expect(vehicle.open == [.noFly])
        report(x: 0, behindMs: 600_000)
        #expect(vehicle.open == [])
    }

    @Test(arguments: [(60.0, false), (100.0, true), (130.0, false)])
    func `an area above the cruise counts within its band`(altitudeM: Double, isInside: Bool) {
        let band = AltitudeBand(lower: .init(metres: 90), upper: .init(metres: 120))
        var vehicle = WatchedVehicle(areas: [WatchedVehicle.circle(1_000, 0, radiusM: 450, band: band)])
        vehicle.report(1_000, 0, altitudeM: altitudeM)
        #expect(vehicle.drone.has(.noFly) == isInside)
    }

    @Test func `a violation during a lost connection is raised afterwards`() {
        var vehicle = WatchedVehicle(areas: [WatchedVehicle.circle(1_000, 0, radiusM: 450)])
        let buffered = [0.0, 1_000, 2_000].map { VehicleReport(position: WatchedVehicle.place($0, 0), battery: 90) }
        vehicle.store(vehicle.watch.applying(buffered, to: vehicle.drone, nowMs: vehicle.nowMs))
        vehicle.report(2_010, 0)
        #expect(vehicle.raised == [.noFly] && vehicle.open == [])
    }

    // MARK: The route

    @Test func `a slow drift is measured against the route that was given`() {
        var vehicle = WatchedVehicle()
        vehicle.accept(from: (3_000, 0), to: (3_000, 1_000))
        for step in 1...14 { vehicle.report(Double(step) * 20, Double(step) * -10) }
        #expect(vehicle.open == [])
        for step in 16...30 { vehicle.report(Double(step) * 20, Double(step) * -10) }
        #expect(vehicle.raised == [.offRoute])
        vehicle.report(700, -120)
        #expect(vehicle.open == [.offRoute])
        vehicle.report(800, -50)
        #expect(vehicle.open == [])
    }

    @Test(arguments: [true, false])
    func `a vehicle that follows a changed route raises no alert`(isClosing: Bool) throws {
        let area = WatchedVehicle.circle(2_000, 0, radiusM: 900)
        var vehicle = WatchedVehicle(areas: isClosing ? [] : [area])
        vehicle.accept(from: (4_000, 0), to: (4_000, 1_000))
        let before = try #require(vehicle.mission)
        vehicle.city = vehicle.city.with(areas: isClosing ? [area] : [], atMs: vehicle.nowMs)
        vehicle.report(0, 0)
        #expect(vehicle.mission?.airspace != before.airspace)
        try vehicle.flyToStop()
        vehicle.advance(to: .toDestination)
        try vehicle.flyToStop()
        vehicle.advance(to: .arrived)
        vehicle.report(4_000, 1_000, altitudeM: 0)
        #expect(vehicle.raised == [])
    }

    // MARK: Stops

    @Test(arguments: [true, false])
    func `delivered 3 km from the destination stays open until it is acknowledged`(reportsAgain: Bool) throws {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (3_000, 0))
        vehicle.advance(to: .arrived)
        vehicle.store(vehicle.drone.freed())
        if reportsAgain {
            vehicle.report(0, 0, altitudeM: 0)
        } else {
            let rules = Reconcile(vehicle.settings)
            #expect(rules.drone(vehicle.drone, delivery: nil, nowMs: vehicle.nowMs + 1_000) == nil)
            #expect(rules.drone(vehicle.drone, delivery: nil, nowMs: vehicle.nowMs + 2_000) == .raiseAlerts)
            vehicle.store(try #require(rules.raisingOverdueAlerts(of: vehicle.drone, nowMs: vehicle.nowMs + 2_000)))
        }
        vehicle.report(3_000, 0, altitudeM: 0)
        #expect(vehicle.open == [.farDropOff] && vehicle.drone.alerts[0].deliveryID != nil)
        vehicle.obey(.acknowledge)
        #expect(vehicle.open == [])
    }

    @Test(arguments: [(1_000, []), (700, [.farPickUp])] as [(Double, [DroneAlert.Kind])])
    func `the report after a pick-up decides whether it was far away`(x: Double, alerts: [DroneAlert.Kind]) {
        var vehicle = WatchedVehicle()
        vehicle.accept(from: (1_000, 0), to: (1_000, 3_000))
        vehicle.report(680, 0)
        vehicle.advance(to: .toDestination)
        vehicle.report(x, 0)
        #expect(vehicle.raised == alerts)
    }

    // MARK: Energy

    @Test(arguments: [0.0, 60])
    func `at 4 percent a vehicle gives up a pick-up 4.5 km away for the charge point 140 m away`(altitudeM: Double) {
        var vehicle = WatchedVehicle()
        vehicle.accept(from: (4_500, 0), to: (4_500, 1_000))
        vehicle.report(0, 0, battery: 4, altitudeM: altitudeM)
        #expect(vehicle.drone.mission == nil && vehicle.actions == ["charge"] && vehicle.stopM(from: 0, 140) < 1)
        vehicle.report(0, 70, battery: 3)
        #expect(vehicle.open == [.lowEnergy])
        vehicle.report(0, 140, battery: 2, altitudeM: 0)
        #expect(vehicle.raised == [.lowEnergy] && vehicle.open == [] && vehicle.mission == nil)
        vehicle.report(0, 140, battery: 97, altitudeM: 0)
        #expect(vehicle.drone.status == .idle)
    }

    @Test func `a mission that uses a little of its reserve goes on`() throws {
        var vehicle = WatchedVehicle()
        vehicle.accept(from: (4_500, 0), to: (4_500, 1_000))
        let demand = DeliveryDemand(
            origin: WatchedVehicle.place(4_500, 0), destination: WatchedVehicle.place(4_500, 1_000), weightKg: 1)
        let estimate = try Assignment(settings: vehicle.settings, city: vehicle.city).estimate(vehicle.drone, demand)
            .get()
        vehicle.report(0, 0, battery: estimate.percent + 8, altitudeM: 0)
        #expect(vehicle.actions == ["pick_up", "drop_off"] && vehicle.open == [])
        vehicle.report(0, 0, battery: estimate.percent + 7, altitudeM: 0)
        #expect(vehicle.actions == ["charge"])
    }

    @Test func `with a parcel it charges on the way and then goes on`() {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (4_500, 0))
        vehicle.report(300, 0, battery: 10)
        #expect(vehicle.actions == ["charge", "drop_off"] && vehicle.stopM(from: 0, 140) < 1)
        vehicle.report(0, 140, battery: 8, altitudeM: 0)
        #expect(vehicle.drone.isAtCharge && vehicle.mission?.route == [] && vehicle.open == [.lowEnergy])
        vehicle.report(0, 140, battery: 60, altitudeM: 0)
        #expect(vehicle.actions == ["drop_off"] && vehicle.open == [] && vehicle.raised == [.lowEnergy])
    }

    @Test func `with a parcel it delivers first if the destination is nearer, and then stays down`() {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (3_000, 0))
        vehicle.report(2_800, 0, battery: 5)
        #expect(vehicle.actions == ["drop_off"] && vehicle.open == [.lowEnergy])
        vehicle.report(3_000, 0, battery: 3, altitudeM: 0)
        vehicle.advance(to: .arrived)
        vehicle.store(DroneOrder(droneID: "v", status: .charging).carriedOut(by: vehicle.drone.freed()))
        for _ in 0..<2 { vehicle.report(3_000, 0, battery: 3, altitudeM: 0) }
        #expect(vehicle.mission == nil && vehicle.open == [.outOfReach])
        vehicle.report(3_000, 0, battery: 100, altitudeM: 0)
        #expect(vehicle.drone.status == .idle && vehicle.open == [])
    }

    // MARK: Unknown battery

    @Test func `a report without a battery level keeps its position, and an estimate stands in`() {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (3_000, 0))
        vehicle.report(1_000, 0, battery: nil)
        #expect(vehicle.drone.position.distance(to: WatchedVehicle.place(1_000, 0)) < 0.1)
        #expect(vehicle.drone.isBatteryUnknown && (96..<99).contains(vehicle.drone.battery) && vehicle.open == [])
        for _ in 0..<30 { vehicle.report(1_000, 0, battery: nil) }
        #expect(vehicle.open == [.batteryUnknown] && vehicle.actions == ["drop_off"])
    }

    @Test func `a vehicle that never knew its battery level gets no offers until it does`() {
        var vehicle = WatchedVehicle(battery: nil)
        vehicle.report(0, 0, battery: nil, altitudeM: 0)
        #expect(vehicle.drone.status == .inactive && vehicle.open == [.batteryUnknown] && vehicle.mission == nil)
        // A reader of release 0.1.0 needs a number, and knows no further faults.
        let json = String(decoding: DroneDocument(vehicle.drone).bytes, as: UTF8.self)
        #expect(json.contains(#""battery":0,"battery_unknown":true"#) && !json.contains("fault"))
        vehicle.report(0, 0, battery: 80, altitudeM: 0)
        #expect(vehicle.drone.status == .idle && vehicle.drone.fault == nil && vehicle.open == [])
    }

    // MARK: Offers and silence

    @Test(arguments: [DroneCommand.resume, .acknowledge, nil])
    func `three ignored offers in a row suspend a vehicle`(wayBack: DroneCommand?) {
        var vehicle = WatchedVehicle()
        for offer in 1...6 {
            #expect(vehicle.drone.status == .idle)
            vehicle.offer(from: (500, 0), to: (900, 0))
            if offer == 3 {
                vehicle.advance(to: .toOrigin)
                vehicle.store(vehicle.drone.freed())
            } else {
                vehicle.store(Reconcile(vehicle.settings).withdrawingOffer(from: vehicle.drone, nowMs: vehicle.nowMs))
            }
            vehicle.report(0, 0, altitudeM: 0)
        }
        #expect(
            vehicle.drone.status == .inactive && vehicle.drone.fault == .suspended && vehicle.open == [.notAccepting])
        if let wayBack {
            vehicle.obey(wayBack)
        } else {
            vehicle.store(vehicle.watch.registering(vehicle.drone, over: vehicle.drone, nowMs: vehicle.nowMs))
        }
        #expect(vehicle.drone.status == .idle && vehicle.drone.fault == nil && vehicle.open == [])
    }

    @Test func `a silent vehicle with a parcel raises one alert and keeps its delivery`() throws {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (3_000, 0))
        let rules = Reconcile(vehicle.settings)
        #expect(rules.raisingOverdueAlerts(of: vehicle.drone, nowMs: vehicle.nowMs + 29_000) == nil)
        vehicle.store(try #require(rules.raisingOverdueAlerts(of: vehicle.drone, nowMs: vehicle.nowMs + 30_000)))
        #expect(vehicle.open == [.silent])
        #expect(rules.raisingOverdueAlerts(of: vehicle.drone, nowMs: vehicle.nowMs + 90_000) == nil)
        vehicle.report(1_000, 0)
        #expect(vehicle.open == [] && vehicle.actions == ["drop_off"])
    }

    @Test func `a vehicle that returns from silence in the air is sent to a charge point`() {
        var vehicle = WatchedVehicle()
        vehicle.accept(from: (3_000, 0), to: (3_000, 1_000))
        vehicle.report(500, 0)
        vehicle.store(vehicle.watch.losingLink(vehicle.drone, nowMs: vehicle.nowMs))
        vehicle.store(vehicle.drone.stopped(by: .silent))
        vehicle.store(vehicle.watch.registering(vehicle.drone, over: vehicle.drone, nowMs: vehicle.nowMs))
        vehicle.report(900, 0)
        #expect(vehicle.actions == ["charge"] && vehicle.raised == [.silent] && vehicle.open == [])
    }

    @Test func `registering in flight keeps the height and the charge point`() {
        var vehicle = WatchedVehicle()
        vehicle.store(DroneOrder(droneID: "v", status: .charging, chargePointID: "far").carriedOut(by: vehicle.drone))
        vehicle.report(100, 40)
        let joining = Drone(id: "v", type: .medium, status: .idle, battery: 90, position: vehicle.drone.position)
        vehicle.store(vehicle.watch.registering(joining, over: vehicle.drone, nowMs: vehicle.nowMs))
        #expect(vehicle.drone.altitudeM == 60 && vehicle.stopM(from: 5_000, 2_000) < 1)
    }

    @Test func `a vehicle leaves its charge point for the one that it is sent to`() {
        var vehicle = WatchedVehicle()
        vehicle.store(DroneOrder(droneID: "v", status: .charging, chargePointID: "far").carriedOut(by: vehicle.drone))
        var report = VehicleReport(position: WatchedVehicle.place(0, 140), battery: 100)
        report.isAtCharge = true
        vehicle.store(vehicle.watch.applying([report], to: vehicle.drone, nowMs: vehicle.nowMs))
        #expect(vehicle.drone.status == .charging && vehicle.stopM(from: 5_000, 2_000) < 1)
    }

    // MARK: Commands

    @Test func `a grounded vehicle lands at a charge point, and stays grounded through silence`() {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (3_000, 0))
        vehicle.report(500, 0)
        vehicle.obey(.ground)
        #expect(vehicle.actions == ["charge"] && vehicle.drone.obeying(.ground, nowMs: 0) == vehicle.drone)
        vehicle.store(vehicle.drone.stopped(by: .silent))
        vehicle.report(400, 30)
        #expect(vehicle.actions == ["charge"] && vehicle.drone.fault == .grounded)
        vehicle.report(0, 140, altitudeM: 0)
        #expect(vehicle.drone.status == .inactive && vehicle.drone.fault == .grounded)
        vehicle.obey(.resume)
        #expect(vehicle.drone.status == .inactive && vehicle.open == [.parcelOnBoard])
        vehicle.obey(.acknowledge)
        #expect(vehicle.drone.status == .idle && vehicle.drone.fault == nil)
    }

    @Test(arguments: [(.ground, []), (.recall, ["charge"])] as [(DroneCommand, [String])])
    func `only a recall makes a standing vehicle take off`(command: DroneCommand, actions: [String]) {
        var vehicle = WatchedVehicle()
        vehicle.accept(from: (3_000, 0), to: (3_000, 1_000))
        vehicle.obey(command)
        vehicle.report(0, 0, altitudeM: 0.4)
        #expect(vehicle.drone.mission == nil && vehicle.actions == actions)
    }

    @Test func `a recalled vehicle delivers its parcel first`() {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (1_000, 0))
        vehicle.obey(.recall)
        vehicle.report(1_000, 0, altitudeM: 0)
        #expect(vehicle.actions == ["drop_off"])
        vehicle.advance(to: .arrived)
        vehicle.store(vehicle.drone.freed())
        #expect(vehicle.actions == ["charge"] && vehicle.drone.status == .retiring)
    }

    // MARK: Missions

    @Test func `a mission has the nearby areas, and leaves the hole free in which it flies`() throws {
        let ring = AreaShape.polygon(
            WatchedVehicle.square(0, 0, half: 1_000), holes: [WatchedVehicle.square(0, 0, half: 600)])
        let above = AltitudeBand(lower: .init(metres: 200))
        var vehicle = WatchedVehicle(areas: [
            NoFlyArea(id: "ring", name: "Ring", shapes: [ring]), WatchedVehicle.circle(0, -300, radiusM: 100),
            WatchedVehicle.circle(4_000, -4_000, radiusM: 100), WatchedVehicle.circle(0, 400, radiusM: 50, band: above),
        ])
        vehicle.accept(from: (-300, 0), to: (300, 0))
        let fences = try #require(vehicle.mission).noFly.map { ring in
            GeoPolygon(ring.map { GeoPoint(latitude: $0[1], longitude: $0[0]) })
        }
        func isFenced(_ x: Double, _ y: Double) -> Bool { fences.contains { $0.contains(WatchedVehicle.place(x, y)) } }
        #expect(isFenced(800, 10) && isFenced(-10, 800) && isFenced(0, -201))
        #expect(!isFenced(0, 0) && !isFenced(300, 0) && !isFenced(4_000, -4_000) && !isFenced(0, 400))
    }

    @Test(arguments: [100, 101]) func `a mission has every border of a city that the first release could hold`(
        count: Int
    ) throws {
        let borders = (0..<count).map {
            WatchedVehicle.square(Double($0 % 11) * 200, 2_000 + Double($0 / 11) * 200, half: 20)
        }
        var vehicle = WatchedVehicle(areas: borders.map { NoFlyArea(Zone(id: "a", name: "A", polygon: $0)) })
        vehicle.accept(from: (-300, 0), to: (300, 0))
        let whole = borders.map { $0.corners.map { [$0.longitude, $0.latitude] } }
        #expect(try #require(vehicle.mission).noFly == (count == 100 ? whole : []))
    }

    @Test func `a vehicle whose destination is closed holds at a charge point`() throws {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (3_000, 0))
        var closure = WatchedVehicle.circle(3_000, 0, radiusM: 300)
        closure.isClosure = true
        vehicle.city = vehicle.city.with(areas: [closure], atMs: vehicle.nowMs)
        vehicle.report(500, 0)
        #expect(vehicle.actions == ["hold"])
        try vehicle.flyToStop()
        vehicle.report(0, 140, altitudeM: 0)
        #expect(vehicle.mission?.route == [] && vehicle.raised == [])
    }

    // MARK: Documents

    @Test func `an alert of version 1 is read, and one of a later version is refused`() throws {
        let json = """
            {"cleared_at":"2026-01-31T08:16:00.000Z","delivery_id":null,"detail":"Far.","drone_id":"v",\
            "id":"v:off_route:1769847330250","kind":"off_route","position":{"lat":45,"lon":7.5},\
            "since":"2026-01-31T08:15:30.250Z","version":1}
            """
        let document = try AlertDocument.decode(Array(json.utf8), at: Key("k"))
        #expect(document.alert.kind == .offRoute && document.clearedAtMs == 1_769_847_360_000)
        #expect(String(decoding: StoredJSON.encode(document), as: UTF8.self) == json)
        let later = Array(json.replacing(#""version":1"#, with: #""version":2"#).utf8)
        #expect(throws: DocumentError.self) { try AlertDocument.decode(later, at: Key("k")) }
    }
}
