import DroneDispatchRules
import Testing

@testable import DroneDispatch

struct FleetTimelineTests {
    private func snapshot(_ atMs: Int64, _ ids: [String], north: Double = 0) -> FleetHistoryRecord {
        let drones = ids.map {
            FleetSnapshot.Entry(
                Drone(
                    id: $0, type: .heavy, status: .busy, battery: 77.5,
                    position: GeoPoint(latitude: 41.9 + north, longitude: 12.5), heading: 90))
        }
        return .snapshot(FleetSnapshot(atMs: atMs, deliveries: [.pending: 3], drones: drones))
    }

    @Test func momentsAreFoundByTheirTime() throws {
        var timeline = FleetTimeline()
        for second in 1...10 { timeline.handle(snapshot(Int64(second) * 1_000, ["a"], north: Double(second) / 1_000)) }
        // A large fleet comes in parts of one moment.
        timeline.handle(snapshot(10_000, ["b"]))
        #expect(timeline.frames.count == 10 && timeline.frames[9].places.count == 2)
        #expect(timeline.frame(atMs: 4_999)?.atMs == 4_000 && timeline.frame(atMs: 999) == nil)
        let trail = timeline.trail(of: "a", sinceMs: 9_000)
        #expect(trail.map(\.atMs) == [9_000, 10_000])
        let place = trail[1].place
        #expect(
            abs(place.position.latitude - 41.91) < 1e-6 && place.batteryPercent == 77.5 && place.headingDegrees == 90)
        #expect(timeline.drone(place).type == .heavy && timeline.frames[0].byStatus[2].count == 1)
    }

    @Test func itForgetsWhatIsOldAndThinsOutWhatIsTooMuch() throws {
        var timeline = FleetTimeline(placesMax: 100)
        for number in 0..<2_000 { timeline.handle(snapshot(Int64(number) * 5_000, ["a", "b"])) }
        #expect(timeline.frames.reduce(0) { $0 + $1.places.count } <= 100)
        let newestMs = try #require(timeline.frames.last).atMs
        #expect(newestMs == 9_995_000)
        #expect(timeline.frames[0].atMs >= newestMs - FleetTimeline.spanMs)
    }

    @Test func theCityIsTheOneOfItsTime() {
        var timeline = FleetTimeline()
        #expect(timeline.city(atMs: 5) == nil)
        var smaller = City.rome
        smaller.chargePoints.removeLast()
        let changed = StoredCity(smaller)
        timeline.handle(.city(StoredCity(.rome), atMs: 1_000))
        timeline.handle(.city(changed, atMs: 5_000))
        timeline.handle(.city(changed, atMs: 605_000))
        #expect(timeline.city(atMs: 4_999) == StoredCity(.rome) && timeline.city(atMs: 5_000) == changed)
        timeline.handle(.city(StoredCity(.rome), atMs: 5_000 + FleetTimeline.spanMs))
        #expect(timeline.city(atMs: 4_999) == changed, "what nobody can look back to is forgotten")
    }

    @Test func lateReportsCorrectThePast() {
        var timeline = FleetTimeline()
        for second in 1...3 { timeline.handle(snapshot(Int64(second) * 1_000, ["a"])) }
        let position = PositionDocument(GeoPoint(latitude: 41.8, longitude: 12.4))
        timeline.handle(.late(.init(droneID: "a", places: [.init(atMs: 2_500, position: position, battery: 10)])))
        #expect(timeline.trail(of: "a", sinceMs: 0).map(\.place.batteryPercent) == [77.5, 10, 77.5])
    }
}
