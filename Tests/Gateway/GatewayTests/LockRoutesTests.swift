import JSON
import StormoClient
import Synchronization
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

@Suite(.serialized, .timeLimit(.minutes(2))) struct LockRoutesTests {
    private func acquire(_ gateway: RealGateway, _ name: String = "l", _ more: String = "") async throws -> String {
        let response = try await gateway.call("POST /lock/acquire", #"{"name":"\#(name)","owner":"first"\#(more)}"#)
        return try #require(response.word("token"), "\(response.text)")
    }

    private func release(_ gateway: RealGateway, _ token: String?) async throws {
        let response = try await gateway.call("POST /lock/release", #"{"name":"l","token":"\#(token ?? "")"}"#)
        #expect(response.status == "200", "\(response.text)")
    }

    private static func waiting(_ owner: String) -> String { #"{"name":"l","owner":"\#(owner)","wait_ms":60000}"# }

    /// Returns when the request is in the lock's queue.
    private func enqueue(_ owner: String, at gateway: RealGateway, _ client: StormoClient) async throws -> HTTPSocket {
        let before = client.waiters(forLock: "l")
        let socket = try gateway.begin("POST /lock/acquire", Self.waiting(owner))
        await eventually("\(owner) waits") { client.waiters(forLock: "l") == before + 1 }
        return socket
    }

    @Test func waitersAreServedInOrderOfArrivalAndOneThatLeavesIsSkipped() async throws {
        try await RealGateway.with { first in
            try await first.withSecondGateway { gateway, client in
                var token: String? = try await acquire(first)
                var waiters: [(owner: String, socket: HTTPSocket)] = []
                for owner in ["gone", "a", "b", "also gone", "c", "d"] {
                    let socket = try await enqueue(owner, at: gateway, client)
                    waiters.append((owner, socket))
                }
                for waiter in waiters where waiter.owner.hasSuffix("gone") { waiter.socket.finish() }
                await eventually("two have left") { client.waiters(forLock: "l") == 4 }
                for waiter in waiters where !waiter.owner.hasSuffix("gone") {
                    try await release(first, token)
                    let response = try HTTPExchange(await waiter.socket.receive())
                    try #require(response.status == "200", "\(waiter.owner): \(response.text)")
                    #expect(response.word("token") ?? "" > token ?? "")
                    #expect(try await first.call("GET /lock?name=l").word("owner") == waiter.owner)
                    token = response.word("token")
                }
                try await release(first, token)
                #expect(try await first.client.holder(ofLock: "l") == nil)
            }
        }
    }

    @Test func aBusyLockPassesInOneWriteAndOtherGatewaysGetTheirTurn() async throws {
        try await RealGateway.with { first in
            try await first.withSecondGateway { _, client in
                let holdings = Mutex<[(token: Ballot, wasPassed: Bool)]>([])
                let hold: @Sendable (StormoClient) async throws -> Void = { client in
                    guard
                        case .acquired(let lock, _) = try await client.acquire(
                            "l", owner: "o", ttlMs: 60_000, waitMs: 60_000)
                    else { return #expect(Bool(false), "the wait has ended") }
                    let wasPassed = try await client.get(StormoClient.lockKey("l"))?.version != lock.token
                    let count = holdings.withLock {
                        $0.append((lock.token, wasPassed))
                        return $0.count
                    }
                    if count == 5 { return await client.abandon("l", token: lock.token) }
                    if count == 10 {
                        #expect(try await client.renew("l", token: lock.token, ttlMs: 60_000).applied)
                        await client.abandon("l", token: lock.token)
                    }
                    #expect(try await client.release("l", token: lock.token).applied)
                    if count == 15 { #expect(try await !client.release("l", token: lock.token).applied) }
                }
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for _ in 0..<8 { group.addTask { while true { try await hold(client) } } }
                    await eventually("the lock is passed on") {
                        holdings.withLock { $0.count(where: \.wasPassed) > 20 }
                    }
                    for _ in 0..<3 { try await hold(first.client) }
                    group.cancelAll()
                }
                let tokens = holdings.withLock { $0.map(\.token) }
                #expect(zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 })
                #expect(try await client.holder(ofLock: "l") == nil)
            }
        }
    }

    @Test func aWaiterThatRepeatsItsRequestKeepsItsPlaceAtAnyGateway() async throws {
        try await RealGateway.with { first in
            try await first.withSecondGateway { gateway, client in
                var token: String? = try await acquire(first)
                let ended = try await first.call("POST /lock/acquire", #"{"name":"l","owner":"a","wait_ms":20}"#)
                let place = try #require(ended.text.firstMatch(of: /"place":\d+/)).output
                let second = try await enqueue("b", at: gateway, client)
                let third = try await enqueue("c", at: gateway, client)
                let oldest = try gateway.begin(
                    "POST /lock/acquire", #"{"name":"l","owner":"a","wait_ms":60000,\#(place)}"#)
                await eventually("all three wait") { client.waiters(forLock: "l") == 3 }
                for (owner, socket) in [("a", oldest), ("b", second), ("c", third)] {
                    try await release(first, token)
                    token = try HTTPExchange(await socket.receive()).word("token")
                    try #require(try await first.call("GET /lock?name=l").word("owner") == owner)
                }
            }
        }
    }

    @Test func aWaitEndsWithTheHolderOrWithAnExpiredLease() async throws {
        try await RealGateway.with { gateway in
            _ = try await acquire(gateway)
            let late = try await gateway.call("POST /lock/acquire", #"{"name":"l","owner":"b","wait_ms":150}"#)
            #expect(late.code == "lock_held" && late.word("owner") == "first", "\(late.text)")
            let expired = try await acquire(gateway, "short", #","ttl_sec":1"#)
            #expect(try await acquire(gateway, "short", #","wait_ms":60000"#) > expired)
            for waitMs in ["-1", "60001", "1.5", "\"1\""] {
                let bad = try await gateway.call(
                    "POST /lock/acquire", #"{"name":"x","owner":"b","wait_ms":\#(waitMs)}"#)
                #expect(bad.status == "422" && bad.text.contains("wait_ms"), "\(bad.text)")
            }
        }
    }

    @Test func aDrainingGatewaySendsItsWaitersElsewhere() async throws {
        try await RealGateway.with { first in
            let token = try await acquire(first)
            var waiter: HTTPSocket?
            try await first.withSecondGateway { gateway, client in waiter = try await enqueue("a", at: gateway, client)
            }
            let response = try HTTPExchange(await (try #require(waiter)).receive())
            #expect(response.status == "503" && response.code == "shutting_down", "\(response.text)")
            try await release(first, token)
            #expect(try await first.client.holder(ofLock: "l") == nil)
        }
    }

    @Test func oneClientCannotTakeAllPlacesForWaiting() async throws {
        try await RealGateway.with { first in
            let token = try await acquire(first)
            try await first.withSecondGateway({ $0.limits.requestsInFlightMax = 5 }) { gateway, client in
                var waiters: [HTTPSocket] = []
                for owner in ["a", "b", "c", "d"] { waiters.append(try await enqueue(owner, at: gateway, client)) }
                #expect(try await gateway.call("POST /lock/acquire", Self.waiting("e")).code == "overloaded")
                try await release(gateway, token)
                #expect(try HTTPExchange(await waiters[0].receive()).status == "200")
            }
        }
    }

    @Test func aCancelledWaiterReleasesWhatItAcquiredUnlessARetryTookItOver() async throws {
        try await RealGateway.with { gateway in
            let client = gateway.client
            let cancelled = Task {
                withUnsafeCurrentTask { $0?.cancel() }
                return try await client.acquire("l", owner: "a", ttlMs: 30_000, waitMs: 0)
            }
            await #expect(throws: CancellationError.self) { try await cancelled.value }
            #expect(try await client.holder(ofLock: "l") == nil)

            var tokens: [Ballot] = []
            for isResumed in [false, true] {
                let outcome = try await client.acquire(
                    "l", owner: "a", ttlMs: 30_000, waitMs: 1_000, request: 7, isResumed: isResumed)
                if case .acquired(let lock, _) = outcome { tokens.append(lock.token) }
            }
            try #require(tokens.count == 2 && tokens[0] == tokens[1])
            await client.abandon("l", token: tokens[0])
            #expect(try await client.holder(ofLock: "l")?.token == tokens[0])
        }
    }

    @Test func aRenewalKeepsTheLengthOfTheLeaseAtAnyGateway() async throws {
        try await RealGateway.with { first in
            try await first.withSecondGateway { second, _ in
                var token = try await acquire(first, "l", #","ttl_sec":600"#)
                func expectRenewal(at gateway: RealGateway, _ more: String = "", seconds: Double) async throws {
                    let response = try await gateway.call(
                        "POST /lock/renew", #"{"name":"l","token":"\#(token)"\#(more)}"#)
                    #expect(response.word("ttl_sec").flatMap { Double($0) } == seconds, "\(response.text)")
                    let written = try #require(try await first.client.get(StormoClient.lockKey("l")))
                    let lengthMs = Double(try #require(written.expiryMs) - written.version.time.milliseconds)
                    #expect(abs(lengthMs / 1_000 - seconds) < 20)
                }
                try await expectRenewal(at: second, seconds: 600)
                try await expectRenewal(at: second, #","ttl_sec":90.5"#, seconds: 90.5)
                try await expectRenewal(at: first, seconds: 90.5)
                try await expectRenewal(at: first, #","ttl":30"#, seconds: 30)
                try await expectRenewal(at: second, seconds: 30)
                try await expectRenewal(at: first, #","ttl":900"#, seconds: 900)
                try await release(first, token)
                token = try await acquire(first)
                try await expectRenewal(at: second, seconds: 30)
            }
        }
    }

    @Test func aDeferredLengthIsKnownAtOnceAtItsGatewayAndSoonAtOthers() async throws {
        try await RealGateway.with { gateway in
            let others = LeaseTerms(client: gateway.client)
            for (name, isRenewed) in [("renewed", true), ("left alone", false)] {
                let acquired = try await gateway.call(
                    "POST /lock/acquire", #"{"name":"\#(name)","owner":"first","ttl_sec":600}"#,
                    headers: ["Idempotency-Key: key-\(isRenewed)", "Idempotency-Scope: retries"])
                let token = try #require(acquired.word("token").flatMap { Ballot($0) }, "\(acquired.text)")
                if isRenewed {
                    let renewed = try await gateway.call(
                        "POST /lock/renew", #"{"name":"\#(name)","token":"\#(token)"}"#)
                    #expect(renewed.word("ttl_sec").flatMap { Double($0) } == 600, "\(renewed.text)")
                }
                await eventually("the length is stored") {
                    (try? await others.term(of: name, token: token))?.ttlMs == 600_000
                }
            }
        }
    }

    @Test func aLateLengthReplacesOnlyThatOfAnEarlierHolder() async throws {
        try await RealGateway.with { gateway in
            let terms = LeaseTerms(client: gateway.client)
            let tokens = (1...3).map { Ballot(time: HybridTime(milliseconds: $0), node: NodeID(1)) }
            try await terms.record(5_000, of: "l", token: tokens[1], replacing: nil)
            for token in tokens[...1] {
                try await terms.recordUnlessSuperseded(7_000, of: .init(name: "l", token: token))
            }
            #expect(try await terms.term(of: "l", token: tokens[1])?.ttlMs == 5_000)
            try await terms.recordUnlessSuperseded(7_000, of: .init(name: "l", token: tokens[2]))
            #expect(try await terms.term(of: "l", token: tokens[2])?.ttlMs == 7_000)
        }
    }

    @Test func readersSeeTheHolderAndNeverTheToken() async throws {
        try await RealGateway.with { gateway in
            #expect(
                try await gateway.call("GET /lock?name=l").text
                    == #"{"name":"l","held":false,"owner":null,"expires_at":null}"#)
            _ = try await acquire(gateway, "longer")
            let watch = try gateway.begin("GET /lock/watch?name=l")
            var events = await watch.receive(until: "event: free")
            let token = try await acquire(gateway, "l", #","wait_ms":10"#)
            events += await watch.receive(until: "event: held")
            let read = try await gateway.call("GET /lock?name=l")
            #expect(
                read.body?["held"] == .bool(true) && read.word("owner") == "first" && read.word("expires_at") != nil)
            _ = try await gateway.call("POST /lock/renew", #"{"name":"l","token":"\#(token)"}"#)
            try await release(gateway, token)
            events += await watch.receive(until: "event: free")
            #expect(eventFields("event", in: events) == ["free", "held", "free"])
            #expect(eventFields("data", in: events).contains(#"{"name":"l","owner":"first"}"#))
            #expect(eventFields("id", in: events).isEmpty && !(events + read.text + read.headers).contains(token))
            let held = await (try gateway.begin("GET /lock/watch?name=longer")).receive(until: "event: ")
            #expect(eventFields("event", in: held) == ["held"])
            for path in ["/lock", "/lock?name=", "/lock/watch"] {
                #expect(try await gateway.call("GET \(path)").code == "invalid_parameter")
            }
        }
    }
}
