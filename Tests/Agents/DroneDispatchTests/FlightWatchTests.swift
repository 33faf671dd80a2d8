import DroneDispatch
import DroneDispatchRules
import Testing

extension WatchedVehicle {
    fileprivate func fix(
        _ x: Double, _ y: Double, agoMs: Int64 = 0, altitudeM: Double = 60, battery: Double = 100, speed: Double = 16
    ) -> VehicleReport {
        var report = VehicleReport(position: Self.place(x, y), battery: battery)
        (report.atMs, report.altitudeM, report.speed) = (nowMs - agoMs, altitudeM, speed)
        return report
    }

    fileprivate mutating func send(_ reports: VehicleReport..., outdated: [VehicleReport] = []) {
        store(watch.applying(reports, outdated: outdated, to: drone, nowMs: nowMs))
        nowMs += 10_000
    }
}

/// What a vehicle's reports show of its real flight.
struct FlightWatchTests {
    @Test func `buffered reports raise an alert for each area that they cross`() {
        var other = WatchedVehicle.circle(2_000, 0, radiusM: 40)
        other.id = "barracks"
        var vehicle = WatchedVehicle(areas: [WatchedVehicle.circle(1_000, 0, radiusM: 40), other])
        vehicle.send(vehicle.fix(3_000, 0))
        vehicle.send(outdated: [vehicle.fix(1_000, 0, agoMs: 150_000), vehicle.fix(1_920, 0, agoMs: 90_000)])
        vehicle.send(outdated: [vehicle.fix(2_080, 0, agoMs: 90_000)])
        #expect(vehicle.drone.alerts.map(\.subject) == ["prison", "barracks"])
        vehicle.send(vehicle.fix(3_100, 0))
        #expect(vehicle.open.isEmpty)
    }

    @Test(arguments: [10_000, 120_000]) func `a line through an area is a breach unless there was time to fly around`(
        gapMs: Int
    ) {
        var vehicle = WatchedVehicle(areas: [WatchedVehicle.circle(1_000, 0, radiusM: 40)])
        vehicle.send(vehicle.fix(920, 0, agoMs: Int64(gapMs)), vehicle.fix(1_080, 0))
        #expect(vehicle.drone.has(.noFly) == (gapMs == 10_000))
    }

    @Test(arguments: [20.0, 90, 400]) func `a wrong height raises an alert until it is corrected`(altitudeM: Double) {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (3_000, 0))
        vehicle.report(500, 0, altitudeM: altitudeM)
        #expect(vehicle.open == [.wrongHeight])
        vehicle.report(600, 0)
        #expect(vehicle.open.isEmpty)
    }

    @Test func `leaving the bounds and a failsafe raise alerts`() {
        var vehicle = WatchedVehicle()
        var report = vehicle.fix(6_040, 0)
        report.state = .failsafe
        vehicle.send(report)
        #expect(vehicle.open == [.failsafe, .outOfBounds])
        vehicle.send(vehicle.fix(5_990, 0))
        #expect(vehicle.open.isEmpty)
    }

    @Test(arguments: [0.0, 60]) func `a vehicle that gets no nearer is stalled`(altitudeM: Double) {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (3_000, 0))
        for second in 0..<60 { vehicle.report(0, Double(second % 2) * 40, altitudeM: altitudeM) }
        #expect(vehicle.open == [.stalled])
        vehicle.report(100, 0)
        #expect(vehicle.open.isEmpty)
    }

    @Test func `a headwind turns a vehicle back early, and a jump of its level does not undo that`() {
        var vehicle = WatchedVehicle(battery: 42)
        vehicle.load(to: (-5_000, 0))
        var metres = 0.0
        while vehicle.open.isEmpty, metres < 5_000 {
            vehicle.send(vehicle.fix(-metres, 0, battery: 42 - metres * 0.0065, speed: 6))
            metres += 60
        }
        #expect(metres > 300 && metres < 1_000)
        vehicle.send(vehicle.fix(100 - metres, 0))
        #expect(vehicle.actions == ["charge", "drop_off"])
        #expect(vehicle.drone.battery < 42)
    }

    @Test func `a vehicle that loses its delivery keeps the parcel and gets no other`() {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (3_000, 0))
        vehicle.store(vehicle.drone.freed())
        #expect(vehicle.drone.fault == .suspended)
        vehicle.obey(.acknowledge)
        #expect(vehicle.drone.status == .idle)
    }

    @Test(arguments: [DroneCommand.ground, .land]) func `a vehicle lands where it is`(command: DroneCommand) {
        var vehicle = WatchedVehicle()
        vehicle.report(900, 0, altitudeM: command == .land ? 60 : 12)
        vehicle.obey(command)
        #expect(vehicle.mission?.altitude == vehicle.drone.altitudeM)
        #expect(vehicle.stopM(from: 900, 0) < 1)
        vehicle.report(900, 0, altitudeM: 0)
        #expect(vehicle.mission == nil)
    }
}
