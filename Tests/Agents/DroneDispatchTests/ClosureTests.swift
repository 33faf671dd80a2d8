import ApplicationKit
import ApplicationTestKit
import DroneDispatch
import DroneDispatchRules
import StormoClient
import Testing
import Wire

extension GeoPoint {
    /// The place so many metres to the east and north.
    fileprivate func moved(_ east: Double, _ north: Double) -> GeoPoint {
        let metres = GeoPoint(latitude: latitude, longitude: longitude + 0.01).distance(to: self) * 100
        return GeoPoint(latitude: latitude + north / Earth.metresPerDegree, longitude: longitude + east / metres)
    }
}

@Suite("closures")
struct ClosureTests {
    let cluster = MemoryCluster()
    let clock = TestClock()
    let place = GeoPoint(latitude: 41.885, longitude: 12.500)
    var circle: AreaShape { .circle(center: place, radiusM: 300) }
    let hour = ClosureEnd.after(3_600_000)

    @Test func aClosureBeginsAndEndsInEveryProcessWithoutAWrite() async throws {
        let (writer, reader) = (memoryStore(cluster, clock: clock), memoryStore(cluster, clock: clock))
        let startMs = clock.next() + 7_200_000
        let closure = try await writer.close(circle, name: "Parade", startMs: startMs, end: hour)
        #expect(closure.active == false && closure.end == Moment(startMs + 3_600_000))
        let before = try await reader.zones()
        #expect(before.blockage(at: place) == nil)
        #expect(ZonesConfig(before).upcoming?.map(\.name) == ["Parade"])

        clock.advance(7_200_000)
        let during = try #require(reader.lastCity)
        #expect(during.blockage(at: place)?.reason == "area_closed")
        #expect(ZonesConfig(during).noFly.map(\.name) == ["Ciampino", "Parade"])
        let route = RouteDocument(in: during, from: place.moved(-900, 0), to: place)
        #expect(route.route.isEmpty && route.detail == "the end lies in the closed area Parade")
        #expect(route.until == closure.end)
        #expect(
            try #require(RouteDocument(in: during, from: place.moved(-900, 0), to: place.moved(900, 0)).length) > 1_900)

        clock.advance(3_600_000)
        #expect(try #require(reader.lastCity).blockage(at: place) == nil)
        #expect(try await reader.closures().isEmpty)
        try await reader.clearEndedClosures()
        #expect(
            try await cluster.get(FleetNames.zonesConfig, consistency: .quorum)?.value
                == StoredJSON.encode(StoredCity(.rome)))
    }

    @Test func aClosureSurvivesANewCityAndCanBeExtendedAndReopened() async throws {
        let store = memoryStore(cluster, clock: clock)
        let id = try await store.close(circle, name: "Fire", end: hour).id
        var smaller = City.rome
        smaller.chargePoints.removeLast()
        try await store.change(city: smaller)
        try await store.changeCity { city in
            #expect(city == smaller)
            return city
        }
        let endMs = clock.next() + 60_000
        #expect(try await store.changeEnd(ofClosure: id, to: .at(endMs)).end == Moment(endMs))
        #expect(try await memoryStore(cluster, clock: clock).zones().blockage(at: place)?.untilMs == endMs)
        try await store.reopen(id)
        #expect(try await store.zones() == smaller)
        await #expect(throws: FleetStoreError.closure(.unknown(id: id))) { try await store.reopen(id) }
    }

    @Test func closuresMadeAtTheSameTimeAreAllKept() async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for index in 0..<8 {
                group.addTask {
                    _ = try await memoryStore(cluster, clock: clock).close(circle, name: "\(index)", end: hour)
                }
            }
        }
        #expect(
            try await memoryStore(cluster, clock: clock).closures().map(\.name).sorted() == (0..<8).map(String.init))
    }

    @Test func badInputNamesItsCauseAndChangesNothing() async throws {
        let store = memoryStore(cluster, clock: clock)
        func polygon(_ corners: [GeoPoint]) -> AreaShape { .polygon(GeoPolygon(corners), holes: []) }
        let projected = [(0.0, 0.0), (500, 0), (0, 500)].map {
            GeoPoint(latitude: 4_641_000 + $1, longitude: 292_000 + $0)
        }
        let swapped = GeoPoint(latitude: place.longitude, longitude: place.latitude)
        let now = clock.next()
        let cases: [(shape: AreaShape, startMs: Int64?, end: ClosureEnd, cause: String)] = [
            (
                polygon([place, place.moved(500, 500), place.moved(500, 0), place.moved(0, 500)]), nil, hour,
                "crosses itself"
            ),
            (polygon(projected), nil, hour, "projected coordinates"),
            (polygon([place, place.moved(1, 1)]), nil, hour, "3 to 1000 corners"),
            (.circle(center: place, radiusM: .nan), nil, hour, "radius"),
            (.circle(center: swapped, radiusM: 300), nil, hour, "outside the city's bounds"),
            (.circle(center: place, radiusM: 20_000), nil, hour, "every charge point"),
            (.circle(center: place, radiusM: 20_000), now + 86_400_000, hour, "every charge point"),
            (circle, nil, .at(now - 1), "in the past"), (circle, now + 9_000, .at(now + 8_000), "not after the start"),
            (circle, nil, .after(400 * 86_400_000), "more than a year"),
        ]
        for (shape, startMs, end, cause) in cases {
            let error = await #expect(throws: FleetStoreError.self) {
                try await store.close(shape, name: "Bad", startMs: startMs, end: end)
            }
            #expect(error?.description.contains(cause) == true, "\(cause)")
        }
        #expect(try await store.zones() == .rome)
    }

    @Test func theNumberOfClosuresIsBounded() throws {
        let all = (0..<ClosureLimits.countMax).map {
            NoFlyArea(
                id: "\($0)", name: "", shapes: [circle], validity: Validity(periods: [.init(endMs: 9_000)]),
                isClosure: true)
        }
        let full = City.rome.with(areas: all, atMs: 0)
        #expect(throws: ClosureRefusal.tooMany("there are 100 closures already")) {
            try full.closing(circle, id: "x", name: "x", startMs: nil, end: hour, nowMs: 0)
        }
        let later = try full.closing(circle, id: "x", name: "x", startMs: nil, end: hour, nowMs: 9_000)
        #expect(later.areas.map(\.id) == ["x"])
    }
}

@Suite("flights and closures")
struct ClosureFlightTests {
    let origin = GeoPoint(latitude: 41.905, longitude: 12.470)
    let destination = GeoPoint(latitude: 41.885, longitude: 12.500)

    func rome(closing center: GeoPoint, radiusM: Double) throws -> City {
        try City.rome.closing(
            .circle(center: center, radiusM: radiusM), id: "c", name: "c", startMs: nil, end: .after(3_600_000),
            nowMs: 0)
    }

    /// A drone with its parcel, cruising a few hundred metres from the origin.
    func loaded() -> Drone {
        let mission = Mission(deliveryID: "x", origin: origin, destination: destination, weightKg: 0.5)
        let drone = Drone(id: "d", type: .light, status: .idle, battery: 100, position: origin).assigned(
            mission, token: nil)
        return DroneMotion(settings: FleetSettings(), city: .rome).step(drone, milliseconds: 45_000).drone
    }

    /// The drone after each of so many steps of five seconds.
    func track(_ start: Drone, over city: City, steps: Int = 400) -> [Drone] {
        let motion = DroneMotion(settings: FleetSettings(), city: city)
        var (drone, plan) = (start, FlightPlan?.none)
        return (0..<steps).map { _ in
            drone = motion.step(drone, following: &plan, milliseconds: 5_000, mayCharge: true, mayPickUp: true).drone
            return drone
        }
    }

    @Test func aFlightGoesAroundANewClosure() throws {
        let middle = origin.stepped(towards: destination, metres: 2_000)
        let track = track(loaded(), over: try rome(closing: middle, radiusM: 400))
        #expect(track.allSatisfy { $0.position.distance(to: middle) >= 429 })
        #expect(track.last?.mission?.stage == .arrived)
    }

    @Test func aDroneInsideLeavesByTheShortestWayAndStaysOutside() throws {
        let drone = loaded()
        let center = drone.position.stepped(towards: destination, metres: 100)
        let track = track(drone, over: try rome(closing: center, radiusM: 300))
        // 200 m to the border, at 70 m a step.
        #expect(track.dropFirst(3).allSatisfy { $0.position.distance(to: center) > 300 })
        #expect(track.last?.mission?.stage == .arrived)
    }

    @Test func aParcelWaitsAtAChargePointUntilItsDestinationOpens() throws {
        let closed = try rome(closing: destination, radiusM: 300)
        let waiting = try #require(track(loaded(), over: closed).last)
        #expect(closed.holdingPlace(for: loaded()) == waiting.position && City.rome.holdingPlace(for: waiting) == nil)
        #expect(waiting.status == .busy && waiting.mission?.stage == .toDestination)
        #expect(waiting.chargePointID == "cp-centro" && waiting.battery == 100)
        #expect(track(waiting, over: .rome).last?.mission?.stage == .arrived)
    }

    @Test func aDroneOnTheGroundInsideDoesNotTakeOff() throws {
        var drone = loaded()
        (drone.altitudeM, drone.speed) = (0, 0)
        let closed = try rome(closing: drone.position, radiusM: 300)
        #expect(track(drone, over: closed, steps: 3).last == drone)
        #expect(closed.holdingPlace(for: drone) == drone.position)
    }

    @Test func aDroneChargesOnTheWayIfItsBatteryIsTooLowForTheDetour() throws {
        var drone = loaded()
        drone.battery = 16
        let track = track(
            drone, over: try rome(closing: origin.stepped(towards: destination, metres: 2_400), radiusM: 600))
        #expect(track.contains { $0.isAtCharge } && track.allSatisfy { $0.battery > 0 })
        #expect(track.last?.mission?.stage == .arrived)
    }

    @Test func aDroneWhoseOnlyChargePointInReachIsClosedWaitsForIt() throws {
        let point = City.rome.chargePoints[0].position
        var drone = Drone(id: "d", type: .light, status: .charging, battery: 9, position: point.moved(400, 0))
        drone.altitudeM = 60
        let motion = DroneMotion(settings: FleetSettings(), city: try rome(closing: point, radiusM: 200))
        let (landed, events) = motion.step(drone, milliseconds: 600_000)
        #expect(events.isEmpty && landed.altitudeM == 0 && landed.position == drone.position)
        #expect(track(landed, over: .rome).last?.chargePointID == "cp-centro")
    }

    @Test func aWaitingDroneKeepsReportingAndDoesNotFlyThatTimeLater() throws {
        let closed = try rome(closing: destination, radiusM: 300)
        let waiting = try #require(track(loaded(), over: closed).last)
        var state = SimulatorState(settings: FleetSettings(), city: closed, speedFactor: 1, slots: 1)
        state.own(slot: 0)
        state.see(Versioned(waiting, version: .init(time: .init(1), node: .init(1))), nowMs: 0)
        var reports = 0
        for nowMs in stride(from: Int64(1_000), through: 60_000, by: 1_000) {
            for move in state.moves(nowMs: nowMs) {
                state.written(move.old, at: nowMs)
                reports += 1
            }
        }
        #expect(reports == 8)
        state.change(city: .rome)
        #expect(state.moves(nowMs: 61_000).map(\.new.altitudeM) == [2.5])
    }
}
