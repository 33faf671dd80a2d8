import DroneDispatchRules
import Testing

@testable import DroneDispatch

/// Nothing that the fleet has missed while the dispatcher was away counts against it.
struct AbsenceTests {
    static let stopsMs: [Int64] = [60_000, 3_600_000, 7 * 86_400_000]
    private let fleet = DispatcherTests()
    private let settings = FleetSettings()

    /// One drone for each timeout. All were last heard at 0.
    private func state() throws -> DispatcherState {
        var state = fleet.leading()
        var offered = fleet.busy("offered", with: "A").value
        offered.isVehicle = true
        offered.mission?.isAccepted = false
        var idle = fleet.drone("idle").value
        idle.isVehicle = true
        let drones = [
            offered, idle, fleet.busy("empty", with: "B").value, fleet.busy("loaded", with: "C", .toDestination).value,
        ]
        for drone in drones {
            _ = state.handle(.drone(Versioned(drone, version: fleet.version(2))), nowMs: 0)
            guard let id = drone.deliveryID else { continue }
            var delivery = try fleet.assigned(id, to: drone.id).value
            if drone.id == "loaded" { delivery = try delivery.applying(.pickUp, nowMs: 3) }
            _ = state.handle(.delivery(Versioned(delivery, version: fleet.version(3))), nowMs: 0)
        }
        return state
    }

    /// Keeps house each second for eleven minutes, and returns the second in which each drone is first doubted.
    private func secondsUntilDoubted(_ state: inout DispatcherState, fromMs: Int64) -> [String: Int64] {
        var seconds: [String: Int64] = [:]
        for second in Int64(0)..<660 {
            let nowMs = fromMs + 1_000 * second
            for output in state.handle(.housekeeping, nowMs: nowMs) {
                if case .verifyDrone(let id, _) = output { seconds[id] = seconds[id] ?? second }
                _ = state.handle(.finished(output), nowMs: nowMs)
            }
        }
        return seconds
    }

    @Test(arguments: stopsMs, [true, false])
    func `after a restart or a sleep each drone has its time to report, and no longer`(stopMs: Int64, isRestart: Bool)
        throws
    {
        var state = try state()
        if isRestart { _ = state.handle(.leads(token: "6"), nowMs: stopMs) }
        let lostSeconds = max(30, (settings.lostAfterMs - stopMs) / 1_000)
        #expect(
            secondsUntilDoubted(&state, fromMs: stopMs) == [
                "offered": 20, "idle": 30, "empty": 30, "loaded": lostSeconds,
            ])
    }

    @Test func `without an absence every timeout counts from the last report`() throws {
        var state = try state()
        #expect(secondsUntilDoubted(&state, fromMs: 0) == ["offered": 20, "idle": 30, "empty": 30, "loaded": 600])
    }

    @Test(arguments: stopsMs) func `a vehicle that has waited for its gateway is not stalled`(stopMs: Int64) {
        var vehicle = WatchedVehicle()
        vehicle.load(to: (3_000, 0))
        for _ in 0..<3 { vehicle.report(0, 0) }
        vehicle.nowMs += stopMs
        vehicle.report(0, 0)
        #expect(vehicle.raised.isEmpty)
        for _ in 0..<60 { vehicle.report(0, 0) }
        #expect(vehicle.open == [.stalled])
    }

    @Test func `a parcel that fails on board is an alert for an hour`() throws {
        var levels = ServiceLevels(deliveriesMax: 10)
        let loaded = try fleet.assigned("loaded", to: "a").value.applying(.pickUp, nowMs: 3)
        for delivery in [loaded, try fleet.assigned("empty", to: "b").value] {
            levels.handle(try delivery.applying(.fail(reason: "silent"), nowMs: 4), nowMs: 5)
        }
        _ = levels.summary(nowMs: 3_000_000)
        #expect(
            levels.alerts(nowMs: 3_000_000).map { [$0.kind.rawValue, $0.deliveryID, $0.reason] } == [
                ["parcel_failed", "loaded", "silent"]
            ])
        #expect(levels.alerts(nowMs: 3_600_005).isEmpty)
    }
}
