import TestKit
import Testing

@testable import Gateway
@testable import GatewayTestKit

struct ClientSlotsTests {
    @Test func oneClientLeavesAShareForOthers() throws {
        let slots = ClientSlots("watches", capacity: 10, clientPercent: 80)
        let held = try slots.acquire(for: "a", count: 8)
        let own = #expect(throws: Problem.self) { try slots.acquire(for: "a") }
        #expect(own?.code == "overloaded" && own?.detail.contains("one client may have at most 8 watches") == true)
        _ = try slots.acquire(for: "b", count: 2)
        let all = #expect(throws: Problem.self) { try slots.acquire(for: "c") }
        #expect(all?.detail.contains("a gateway has at most 10 watches") == true)
        held.release()
        _ = try slots.acquire(for: "a", count: 8)
    }

    @Test func aClientThatHoldsItsShareOfWatchesDoesNotLockOutAnother() async throws {
        try await RealGateway.with({ ($0.limits.watchersMax, $0.limits.clientSharePercent) = (2, 50) }) { gateway in
            let greedy = try await gateway.account("greedy", "read:key:*")
            let other = try await gateway.account("other", "read:key:*")
            let first = try await greedy.follow("/watch")
            #expect(try await greedy.call("GET /watch").code == "overloaded")
            let second = try await other.follow("/watch")
            first.finish()
            await eventually("the slot is free again") {
                (try? await greedy.open("/watch").head)?.contains(" 200 ") == true
            }
            second.finish()
        }
    }

    @Test func waitingRequestsHaveAShareToo() async throws {
        try await RealGateway.with({ ($0.limits.requestsInFlightMax, $0.limits.clientSharePercent) = (10, 10) }) {
            gateway in
            let reader = try await gateway.account("reader", "read:topic:t")
            _ = try await gateway.call("PUT /topics/t", #"{"partitions":1}"#)
            let wait = "GET /topics/t/records?partition=0&wait_ms=15000"
            try await withThrowingTaskGroup(of: String.self) { group in
                for _ in 0..<2 { group.addTask { try await reader.call(wait).status } }
                #expect(try await group.next() == "503")
                _ = try await gateway.call("POST /topics/t/records", #"{"records":[{"value":1}]}"#)
                #expect(try await group.next() == "200")
            }
        }
    }
}
