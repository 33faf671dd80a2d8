import Synchronization
import Testing
import Wire

@testable import Gateway

/// What the cluster's page is made of.
struct ClusterViewTests {
    @Test func theLastHourIsThatOfAllNodesTogether() throws {
        let series = ["get_count", "get_p50_us", "get_p99_us", "records_appended_total", "wire_bytes_in_total"]
        var nodes = [
            History(
                intervalMs: 10_000, series: series,
                samples: [
                    .init(timeMs: 10_001, values: [10, 1_000, 9_000, 5, 100]),
                    .init(timeMs: 20_001, values: [0, 0, 0, 0, 0]),
                ]),
            History(
                intervalMs: 10_000, series: series,
                samples: [.init(timeMs: 17_000, values: [30, 3_000, 4_000, 15, 300])]),
        ]
        #expect(ClusterHistory(nodes).samples.map(\.timeMs) == [20_000], "the newest lacks the second node's part")
        nodes[1] = History(
            intervalMs: 10_000, series: series,
            samples: nodes[1].samples + [.init(timeMs: 27_000, values: [0, 0, 0, 0, 0])])
        let history = ClusterHistory(nodes)
        #expect(history.samples.map(\.timeMs) == [20_000, 30_000])
        let first = try #require(history.samples.first)
        #expect(first.operations["get"] == .init(perSecond: 4, medianMs: 2.5, p99Ms: 9))
        #expect(first.recordsPerSecond == 2 && first.bytesPerSecond == 40)
        #expect(history.samples.last?.operations["get"] == .init(perSecond: 0), "without operations no time is known")
        #expect(ClusterHistory([]).samples.isEmpty)
    }

    @Test func theLastHourIsKnownOfNodesThatStopOrStartAgain() {
        func history(_ times: [UInt64], series: [String] = ["get_count"]) -> History {
            History(intervalMs: 10_000, series: series, samples: times.map { .init(timeMs: $0, values: [$0]) })
        }
        let histories = NodeHistories()
        _ = histories.add(
            [NodeID(1): history([10_000, 20_000]), NodeID(2): history([10_000, 20_000])], nowMs: 20_000)
        // One is down, the other has started again.
        let known = histories.add([NodeID(1): history([40_000])], nowMs: 40_000)
        #expect(Set(known) == [history([10_000, 20_000, 40_000]), history([10_000, 20_000])])
        #expect(histories.add([:], nowMs: 3_625_000) == [history([40_000])])
        let other = histories.add([NodeID(1): history([3_630_000], series: ["x"])], nowMs: 3_630_000)
        #expect(other == [history([3_630_000], series: ["x"])])
    }

    @Test func whatNodesSayTogetherIsOneEvent() {
        func event(_ timeMs: UInt64, _ text: String) -> Events.Event {
            .init(number: 1, timeMs: timeMs, level: .info, text: text)
        }
        let events = ClusterEvents(
            [
                ("n1", [event(1_000, "ring 2"), event(60_000, "n3 is dead")]),
                ("n2", [event(1_500, "ring 2"), event(61_000, "n3 is dead"), event(90_000, "n3 is dead")]),
            ], max: 10
        ).events
        #expect(events.map(\.nodes) == [["n2"], ["n1", "n2"], ["n1", "n2"]])
        #expect(events.map(\.event.timeMs) == [90_000, 61_000, 1_500])
        #expect(ClusterEvents([("n1", (1...9).map { event($0, "\($0)") })], max: 2).events.count == 2)
    }

    @Test func anAnswerIsMadeOnceForAllWhoWait() async throws {
        let made = Atomic<Int>(0)
        let answer = SharedAnswer<[UInt8]>(maxAgeMs: 60_000) {
            made.wrappingAdd(1, ordering: .relaxed)
            await Task.yield()
            return [1]
        }
        try await withThrowingTaskGroup(of: [UInt8].self) { group in
            for _ in 0..<20 { group.addTask { try await answer.value() } }
            for try await bytes in group { #expect(bytes == [1]) }
        }
        #expect(made.load(ordering: .relaxed) == 1)
    }

    @Test func aFailureIsNotRepeated() async throws {
        struct Failure: Error {}
        let made = Atomic<Int>(0)
        let answer = SharedAnswer<[UInt8]>(maxAgeMs: 60_000) {
            if made.wrappingAdd(1, ordering: .relaxed).newValue == 1 { throw Failure() }
            return [2]
        }
        await #expect(throws: Failure.self) { try await answer.value() }
        #expect(try await answer.value() == [2])
    }
}
