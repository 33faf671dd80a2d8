import DroneDispatchRules
import Testing

@testable import DroneDispatch

struct ServiceLevelsTests {
    private func delivery(
        _ id: String, _ status: DeliveryStatus, at: Int64, assigned: Int64? = nil, delivered: Int64? = nil,
        revision: Int
    ) -> Delivery {
        let place = GeoPoint(latitude: 41.9, longitude: 12.5)
        return Delivery(
            id: id, status: status, origin: place, destination: place, weightKg: 1, timestampMs: at, zone: nil,
            droneID: nil,
            assignedAtMs: assigned, pickedUpAtMs: nil, deliveredAtMs: delivered, etaMs: nil, reason: nil, token: nil,
            revision: revision, events: [])
    }

    @Test func quantilesByNearestRank() {
        let quantiles = ServiceLevels.Quantiles((1...100).map { Int64($0) }.shuffled())
        #expect(quantiles.p50 == 50)
        #expect(quantiles.p95 == 95)
        #expect(quantiles.p99 == 99)
        let few = ServiceLevels.Quantiles([7, 3])
        #expect(few.p50 == 3)
        #expect(few.p99 == 7)
        #expect(ServiceLevels.Quantiles([]).p50 == nil)
    }

    @Test func countsWhatHappenedWithinTheWindow() {
        var levels = ServiceLevels(deliveriesMax: 100)
        let now: Int64 = 10_000_000
        levels.handle(delivery("a", .pending, at: now - 5_000, revision: 1), nowMs: now)
        levels.handle(delivery("b", .assigned, at: now - 9_000, assigned: now - 8_000, revision: 2), nowMs: now)
        levels.handle(delivery("b", .pending, at: now - 9_000, revision: 1), nowMs: now)
        levels.handle(
            delivery(
                "c", .delivered, at: now - 600_000, assigned: now - 590_000, delivered: now - 100_000, revision: 4),
            nowMs: now)
        levels.handle(
            delivery(
                "d", .delivered, at: now - 900_000, assigned: now - 890_000, delivered: now - 400_000, revision: 4),
            nowMs: now - 400_000)
        let statistics = levels.summary(nowMs: now)
        let counts = Dictionary(uniqueKeysWithValues: statistics.byStatus.map { ($0.status, $0.count) })
        #expect(counts[.pending] == 1)
        #expect(counts[.assigned] == 1)
        #expect(counts[.delivered] == 1)
        #expect(statistics.assignment.p50 == 1_000)
        #expect(statistics.assignment.count == 1)
        #expect(statistics.delivery.p50 == 500_000)
        #expect(statistics.deliveriesPerMinute == 0.2)
        #expect(levels.count == 3)
    }

    @Test func whatWasDeletedIsForgottenOnceItWasLookedFor() {
        var levels = ServiceLevels(deliveriesMax: 100)
        for (id, at) in [("a", Int64(1_000)), ("b", 2_000), ("c", 50_000)] {
            levels.handle(delivery(id, .pending, at: at, revision: 1), nowMs: at)
        }
        levels.handle(delivery("d", .cancelled, at: 1_000, revision: 2), nowMs: 1_000)
        #expect(
            levels.quiet(sinceMs: 40_000, most: 9) == ["a", "b"] && levels.quiet(sinceMs: 40_000, most: 1) == ["a"])
        levels.refresh("a", nil, nowMs: 60_000)
        levels.refresh("b", delivery("b", .pending, at: 2_000, revision: 1), nowMs: 60_000)
        #expect(levels.quiet(sinceMs: 40_000, most: 9).isEmpty && levels.count == 3)
    }

    @Test func staysBounded() {
        var levels = ServiceLevels(deliveriesMax: 50)
        for index in 0..<500 {
            levels.handle(delivery("d\(index)", .pending, at: Int64(index), revision: 1), nowMs: 1_000)
        }
        #expect(levels.count <= 50)
    }
}
