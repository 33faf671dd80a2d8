import ApplicationKit
import ApplicationTestKit
import DroneDispatch
import DroneDispatchRules
import Foundation
import StormoClient
import Testing
import Wire

struct FlightFormatTests {
    /// The only member that a rewritten drone gains.
    private func addingPos(_ text: String) -> String {
        text.replacing(#""position":"#, with: #""pos":{"lat":41.9,"lon":12.5},"position":"#)
    }

    @Test func `a leg, a diversion and rates open whole`() throws {
        let file = URL(filePath: #filePath).appending(path: "../../../Process/Released/fleet-leg-1.json").standardized
        let bytes = Array(try Data(contentsOf: file).dropLast())
        let drone = try Drone(storedBytes: bytes)
        #expect(drone.leg?.path.count == 2 && drone.clearance?.isDiversion == true && drone.rates?.landing == 0.5)
        #expect(drone.storedBytes() == Array(addingPos(String(decoding: bytes, as: UTF8.self)).utf8))
    }

    @Test func `clearances, flight logs, the wind and a stop of version 1 open whole`() async throws {
        let file = URL(filePath: #filePath).appending(path: "../../../Process/Released/fleet-flights-1.json")
            .standardized
        let documents = try JSONDecoder().decode([String: String].self, from: Data(contentsOf: file))
        let cluster = MemoryCluster()
        for (key, text) in documents {
            _ = try await cluster.put(Key(key), Array(text.utf8), ttlMs: nil, consistency: .quorum)
        }
        let fleet = memoryStore(cluster)
        let drones = try await fleet.drones().map(\.value)
        #expect(drones.map(\.clearance?.departureMs) == [1_770_000_000_000...1_770_000_015_000, nil])
        for drone in drones {
            #expect(
                String(decoding: drone.storedBytes(), as: UTF8.self)
                    == documents[FleetNames.dronePrefix + drone.id].map(addingPos))
        }
        try await fleet.wind()
        #expect(try await fleet.zones().wind == Wind(speedMps: 8, fromDegrees: 270))
        let joining = Drone(id: "new", type: .light, status: .idle, battery: 100, position: City.rome.bounds.center)
        #expect(try await fleet.putVehicle(joining).vehicle.value.isGrounded)
    }
}
