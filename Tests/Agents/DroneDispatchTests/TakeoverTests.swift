import DroneDispatch
import DroneDispatchRules
import Testing

/// The drone `far` has the delivery `D`, and `near` becomes free at its pick-up.
@Suite("a drone that becomes free takes a delivery over")
struct TakeoverTests {
    let made = DispatcherTests()

    func takeovers(_ outputs: [DispatcherState.Output]) -> [DispatcherState.Output] {
        outputs.filter { if case .reassign(_, _, let new, _) = $0 { new.value.id == "near" } else { false } }
    }

    /// Starts the assignment of `D` to `far`, and returns the inputs that end it.
    func startAssignment(in state: inout DispatcherState) throws -> [DispatcherState.Input] {
        _ = state.handle(.drone(made.drone("far", north: 0.03)), nowMs: 5)
        let assignment = try #require(state.handle(.delivery(made.pending("D")), nowMs: 5).first)
        return try flight() + [.finished(assignment)]
    }

    /// The two documents that say that `far` flies `D`.
    func flight() throws -> [DispatcherState.Input] {
        var flying = made.busy("far", with: "D")
        flying.value.position.latitude += 0.03
        return [.drone(flying), .delivery(try made.assigned("D", to: "far"))]
    }

    @Test(arguments: 0...3) func itDoesWhereverItMeetsTheAssignment(inputsBefore: Int) throws {
        var state = made.leading()
        let inputs = try startAssignment(in: &state)
        let arrival: [DispatcherState.Input] = [.drone(made.drone("near")), .housekeeping, .housekeeping]
        let all = inputs.prefix(inputsBefore) + arrival + inputs.dropFirst(inputsBefore) + [.housekeeping]
        #expect(takeovers(all.flatMap { state.handle($0, nowMs: 1_000) }).count == 1)
    }

    @Test(arguments: [DroneStatus.busy, .charging, .inactive]) func itDoesOnceItIsIdle(after status: DroneStatus) throws
    {
        var state = made.leading()
        for input in try flight() + [.drone(made.drone("near", status, battery: 10))] {
            _ = state.handle(input, nowMs: 5)
        }
        let outputs = state.handle(.housekeeping, nowMs: 1_000)
        #expect(takeovers(outputs).isEmpty)
        for output in outputs { _ = state.handle(.finished(output), nowMs: 1_500) }
        _ = state.handle(.drone(made.drone("near", at: 2)), nowMs: 1_500)
        #expect(takeovers(state.handle(.housekeeping, nowMs: 2_000)).count == 1)
    }

    @Test func itWaitsForAnActionOnTheDeliveryAlone() throws {
        var state = made.leading()
        var flying = made.busy("far", with: "D")
        (flying.value.position.latitude, flying.value.needsClearance) = (made.origin.latitude + 0.03, true)
        for input in [.drone(flying), try flight()[1]] { _ = state.handle(input, nowMs: 5) }
        let estimate = state.handle(.housekeeping, nowMs: 1_000).first {
            if case .estimate = $0 { true } else { false }
        }
        _ = state.handle(.drone(made.drone("near")), nowMs: 1_500)
        #expect(takeovers(state.handle(.housekeeping, nowMs: 2_000)).isEmpty)
        _ = state.handle(.finished(try #require(estimate)), nowMs: 2_500)
        #expect(takeovers(state.handle(.housekeeping, nowMs: 3_000)).count == 1)
    }

    @Test func itTriesAgainWhenTheClusterDidNotTakeTheWrite() throws {
        var state = made.leading()
        for input in try startAssignment(in: &state) { _ = state.handle(input, nowMs: 5) }
        _ = state.handle(.drone(made.drone("near")), nowMs: 5)
        let first = try #require(takeovers(state.handle(.housekeeping, nowMs: 1_000)).first)
        _ = state.handle(.finished(first), nowMs: 1_500)
        #expect(takeovers(state.handle(.housekeeping, nowMs: 2_000)).count == 1)
    }

    @Test func itIsNotCrowdedOutByDronesThatHaveHadTheirLook() throws {
        var limits = DispatcherLimits()
        limits.relieversMax = 2
        var state = made.leading(limits)
        let inputs = try startAssignment(in: &state)
        for number in 0..<1_000 { _ = state.handle(.drone(made.drone("other-\(number)", north: 0.03)), nowMs: 5) }
        _ = state.handle(.housekeeping, nowMs: 1_000)
        _ = state.handle(.drone(made.drone("near")), nowMs: 1_500)
        for input in inputs { _ = state.handle(input, nowMs: 1_500) }
        #expect(takeovers(state.handle(.housekeeping, nowMs: 2_000)).count == 1)
    }

    @Test func itLeavesAFlightAloneThatBeginsAfterItsLook() throws {
        var state = made.leading()
        _ = state.handle(.drone(made.drone("near")), nowMs: 5)
        _ = state.handle(.housekeeping, nowMs: 1_000)
        for input in try flight() { _ = state.handle(input, nowMs: 1_500) }
        #expect(takeovers(state.handle(.housekeeping, nowMs: 2_000)).isEmpty)
    }
}
