import DroneDispatch
import DroneDispatchRules
import Testing

/// Documents as the original's scripts write them.
struct OriginalFleetTests {
    @Test(arguments: [
        ("", 1.0), (#","position":{"lat":3,"lon":4}"#, 3), (#","position":{"lat":3,"lon":4},"freeze_until":9"#, 1),
    ])
    func `pos places a drone unless it only repeats an earlier position`(members: String, latitude: Double) throws {
        let text = #"{"id":"a","type":"light","status":"idle","battery":5,"pos":{"lat":1,"lon":2}\#(members)}"#
        #expect(try Drone(storedBytes: Array(text.utf8)).position.latitude == latitude)
    }

    @Test func `a stored status may have a hyphen`() throws {
        let text = """
            {"id":"a","status":"in-flight","origin":{"lat":1,"lon":2},"destination":{"lat":1,"lon":3},"weight":1,
            "timestamp":"2026-01-01T00:00:00Z"}
            """
        #expect(try Delivery(storedBytes: Array(text.utf8)).status == .inFlight)
    }
}
