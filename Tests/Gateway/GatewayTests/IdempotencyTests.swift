import Claims
import HTTPTypes
import StormoClient
import Synchronization
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// Requests with an `Idempotency-Key`, through a gateway in front of a node that really runs.
@Suite(.serialized, .timeLimit(.minutes(2))) struct IdempotencyTests {
    private static let record = #"{"records":[{"value":1}]}"#

    private func publish(
        _ gateway: RealGateway, _ key: String, _ body: String = record, to topic: String = "t"
    ) async throws -> HTTPExchange {
        try await gateway.call("POST /topics/\(topic)/records", body, headers: ["Idempotency-Key: \(key)"])
    }

    /// What a gateway leaves that claimed a key for a request and ended.
    private func leaveClaim(_ gateway: RealGateway, _ key: String, _ head: String, _ body: String) async throws {
        let request = Hex.fixed(XXH64.hash(Array("\(head)\n\(body)".utf8)))
        let caller = Hex.fixed(XXH64.hash(Array("admin-token".utf8)))
        let claim = StoredClaim(request: request, holder: "0", number: 7)
        try await gateway.client.put(.system("idempotent/\(caller)/\(key)"), claim.bytes)
    }

    private func records(_ gateway: RealGateway) async throws -> UInt64 {
        try await gateway.client.topic("t")?.records ?? 0
    }

    @Test func theSameRequestAgainGetsTheFirstAnswer() async throws {
        try await RealGateway.with { gateway in
            #expect(try await gateway.call("PUT /topics/t", #"{"partitions":1}"#).status == "201")
            let first = try await publish(gateway, "a")
            #expect(first.status == "200" && !first.headers.contains("idempotency-replayed"), "\(first.text)")
            let again = try await publish(gateway, "a")
            #expect(again.status == "200" && again.text == first.text)
            #expect(again.headers.contains("idempotency-replayed: true"))
            #expect(again.headers.contains("content-type: application/json"))

            let other = try await publish(gateway, "a", #"{"records":[{"value":2}]}"#)
            #expect(other.status == "422" && other.code == "idempotency_key_reused", "\(other.text)")
            #expect(try await publish(gateway, "b").text != first.text)
            #expect(try await records(gateway) == 2)
        }
    }

    /// The larger batch exceeds the size of a deferred answer.
    @Test(arguments: [1, 500]) func `a retry waits for an answer that is stored later`(count: Int) async throws {
        try await RealGateway.with { gateway in
            #expect(try await gateway.call("PUT /topics/t", #"{"partitions":1}"#).status == "201")
            let body = #"{"records":[\#(Array(repeating: #"{"value":1}"#, count: count).joined(separator: ","))]}"#
            let headers = ["Idempotency-Key: a", "Idempotency-Scope: retries"]
            let first = try await gateway.call("POST /topics/t/records", body, headers: headers)
            let again = try await gateway.call("POST /topics/t/records", body, headers: headers)
            #expect(first.status == "200" && again.text == first.text)
            #expect(again.headers.contains("idempotency-replayed: true"))
            #expect(try await records(gateway) == UInt64(count))
        }
    }

    @Test(arguments: ["/kv/a", "/key/a"]) func aRepeatedWriteLeavesALaterValueAlone(_ path: String) async throws {
        try await RealGateway.with { gateway in
            for (method, body, status) in [("PUT", #"{"value":1}"#, "200"), ("DELETE", nil, "204")] {
                let key = ["Idempotency-Key: \(method)"]
                let first = try await gateway.call("\(method) \(path)", body, headers: key)
                #expect(first.status == status && !first.headers.contains("idempotency-replayed"), "\(first.text)")
                try await gateway.client.put(Key("a"), Array("2".utf8))
                let again = try await gateway.call("\(method) \(path)", body, headers: key)
                #expect(again.status == status && again.text == first.text, "\(again.text)")
                #expect(again.headers.contains("idempotency-replayed: true"))
                let conditional = try await gateway.call("\(method) \(path)", body, headers: key + ["If-Match: *"])
                #expect(conditional.code == "idempotency_key_reused", "\(conditional.text)")
                #expect(try await gateway.client.get(Key("a"))?.value == Array("2".utf8))
            }
        }
    }

    /// The second and the third request repeat their headers, and so skip the parser.
    @Test func aKeptConnectionHonoursTheKey() async throws {
        try await RealGateway.with { gateway in
            let socket = try #require(HTTPSocket(port: gateway.port))
            for round in 0..<3 {
                socket.send(
                    "PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer an-admin-token\r\n"
                        + "Idempotency-Key: k\r\nContent-Type: application/json\r\nContent-Length: 11\r\n\r\n{\"value\":1}"
                )
                let answer = try HTTPExchange(await socket.receive(until: "\"}"))
                #expect(answer.headers.contains("idempotency-replayed") == (round > 0), "\(answer.headers)")
                if round == 0 { try await gateway.client.put(Key("a"), Array("2".utf8)) }
            }
            #expect(try await gateway.client.get(Key("a"))?.value == Array("2".utf8))
        }
    }

    @Test func anInterruptedWriteIsCompletedUnlessTheKeyHasChanged() async throws {
        try await RealGateway.with { gateway in
            // What the key holds after the interruption, the response to the repetition, and what it holds then.
            let cases: [(method: String, meanwhile: String?, status: String, after: String?)] = [
                ("PUT", nil, "200", "1"), ("PUT", "1", "200", "1"), ("PUT", "2", "504", "2"),
                ("DELETE", nil, "204", nil), ("DELETE", "2", "504", "2"),
            ]
            for (index, item) in cases.enumerated() {
                let (name, body) = ("k\(index)", item.method == "PUT" ? #"{"value":1}"# : nil)
                let head = "\(item.method) /kv/\(name)"
                try await gateway.client.put(Key(name), Array("0".utf8))
                try await leaveClaim(gateway, name, head, body ?? "")
                if let value = item.meanwhile { try await gateway.client.put(Key(name), Array(value.utf8)) }
                for _ in 0..<2 {
                    let answer = try await gateway.call(head, body, headers: ["Idempotency-Key: \(name)"])
                    #expect(answer.status == item.status, "\(item): \(answer.text)")
                }
                #expect(try await gateway.client.get(Key(name))?.value == item.after.map { Array($0.utf8) }, "\(item)")
            }
        }
    }

    @Test func aFailedRetryRemembersTheInterruptedAttempt() async throws {
        let resumed = Mutex<[Bool]>([])
        var failing = GatewayExtension()
        let operation = Operation("fail", .keys, "Fails.", idempotencyKey: .isRepeatable, answers: [])
        failing.routes = [
            Route(.post, "/fail", .client, operation) { call in
                resumed.withLock { $0.append(call.isResumed) }
                throw ClientError.noQuorum("too few")
            }
        ]
        try await RealGateway.with(extensions: { _ in [failing] }) { gateway in
            try await leaveClaim(gateway, "f", "POST /fail", "")
            for _ in 0..<2 {
                #expect(try await gateway.call("POST /fail", headers: ["Idempotency-Key: f"]).status == "503")
            }
        }
        #expect(resumed.withLock { $0 } == [true, true])
    }

    /// A key that belongs to another request is refused before any handler runs, which shows that the route looked it up.
    @Test func everyRouteThatChangesSomethingHonoursTheKey() async throws {
        var routes: [Route] = []
        func extensions(_ context: GatewayContext) -> [GatewayExtension] {
            var undescribed = GatewayExtension()
            undescribed.routes = [Route(.patch, "/undescribed", .client) { _ in Response(status: .noContent) }]
            let services = GatewayServices(
                context, extensions: [undescribed], accounts: { Accounts() }, monotonicMs: { 0 })
            routes = services.routes.filter { $0.method != .get }
            return [undescribed]
        }
        try await RealGateway.with(extensions: extensions) { gateway in
            try await leaveClaim(gateway, "taken", "POST /another", "")
            // Transactions have keys of their own.
            func transaction(_ key: String) -> String { #"{"writes":[{"key":"\#(key)","value":1}]}"# }
            _ = try await gateway.call("POST /txn", transaction("another"), headers: ["Idempotency-Key: taken"])
            var ignoring: Set<String> = []
            for route in routes {
                let head = "\(route.method) " + route.path.replacing(/\{[^}]*\}/, with: "x")
                let body = route.path == "/txn" ? transaction("x") : route.body == .json ? #"{"value":1}"# : nil
                let answer = try await gateway.call(head, body, headers: ["Idempotency-Key: taken"])
                if answer.code != "idempotency_key_reused" { ignoring.insert(head) }
            }
            let reads = ["POST /kv/batch/read", "POST /key/batch/read"]
            // A receipt makes these safe to repeat, and the messages of a lost receive come back.
            let work = ["receive", "ack", "nack", "extend", "release", "reject"].map { "POST /queues/x/\($0)" }
            // Credentials are never stored.
            let credentials = [
                "POST /login", "POST /logout", "POST /stream-tickets", "PUT /users/x", "DELETE /users/x",
                "PUT /tokens/x", "DELETE /tokens/x", "POST /tokens/x/rotate",
            ]
            #expect(routes.count > 20)
            #expect(ignoring == Set(credentials + reads + work + ["POST /receive", "POST /txn/batch"]))
        }
    }

    @Test func theAuditLogDistinguishesDoneReplayedAndRefused() async throws {
        try await RealGateway.with({ $0.auditTopic = "audit" }) { gateway in
            _ = try await gateway.client.topic("audit", creating: TopicConfiguration(partitions: 1))
            for body in [#"{"partitions":1}"#, #"{"partitions":1}"#, "{"] {
                _ = try await gateway.call("PUT /topics/t", body, headers: ["Idempotency-Key: k"])
            }
            await eventually("the topic has the three outcomes") {
                let records = (try? await gateway.client.fetch("audit", partition: 0, offset: 0).records) ?? []
                let text = String(decoding: records.flatMap(\.record.value), as: UTF8.self)
                return [#"201,"outcome":"done""#, #"201,"outcome":"replayed""#, #"400,"outcome":"refused""#]
                    .allSatisfy { text.contains($0) }
            }
        }
    }

    @Test func requestsAtTheSameMomentAreOne() async throws {
        try await RealGateway.with { gateway in
            #expect(try await gateway.call("PUT /topics/t", #"{"partitions":1}"#).status == "201")
            let answers = try await withThrowingTaskGroup(of: String.self) { group in
                for _ in 0..<12 { group.addTask { try await publish(gateway, "c").text } }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            #expect(Set(answers).count == 1, "\(answers)")
            #expect(try await records(gateway) == 1)
        }
    }

    @Test func aKeyDoesNotMakeAComparisonSucceed() async throws {
        try await RealGateway.with { gateway in
            let claim = #"{"key":"leader","old":null,"new":"elected"}"#
            for (key, status) in [("w1", "200"), ("w2", "409"), ("w1", "200")] {
                let answer = try await gateway.call("POST /kv/cas", claim, headers: ["Idempotency-Key: \(key)"])
                #expect(answer.status == status, "\(key): \(answer.text)")
            }
        }
    }

    @Test func aKeyThatIsForgottenIsANewOne() async throws {
        try await RealGateway.with { gateway in
            #expect(try await gateway.call("PUT /topics/t", #"{"partitions":1}"#).status == "201")
            let caller = Hex.fixed(XXH64.hash(Array("admin-token".utf8)))
            for count: UInt64 in 1...2 {
                #expect(try await publish(gateway, "daily").status == "200")
                #expect(try await records(gateway) == count)
                // As after a day.
                try await gateway.client.delete(.system("idempotent/\(caller)/daily"))
            }
        }
    }

    @Test func `a refusal uses up its key, and a new key tries again`() async throws {
        try await RealGateway.with { gateway in
            let first = try await publish(gateway, "d")
            #expect(first.code == "topic_not_found" && !first.text.contains("stored refusal"), "\(first.text)")
            #expect(try await gateway.call("PUT /topics/t", #"{"partitions":1}"#).status == "201")
            let again = try await publish(gateway, "d")
            #expect(again.code == "topic_not_found" && again.headers.contains("idempotency-replayed: true"))
            #expect(again.text.contains("this is the stored refusal") && again.text.contains("send a new key"))
            #expect(try await publish(gateway, "d", #"{"records":[{"value":2}]}"#).code == "idempotency_key_reused")
            #expect(try await publish(gateway, "new").status == "200")
            #expect(try await records(gateway) == 1)
        }
    }

    @Test func `an invalid request stays refused, and its correction may have the same key`() async throws {
        try await RealGateway.with { gateway in
            let invalid = #"{"partitions":0}"#
            for isRepeated in [false, true] {
                let refusal = try await gateway.call("PUT /topics/t", invalid, headers: ["Idempotency-Key: form"])
                #expect(refusal.status == "422" && refusal.text.contains("stored refusal") == isRepeated)
            }
            for (body, status) in [(#"{"partitions":1}"#, "201"), (#"{"partitions":1}"#, "201"), (invalid, "422")] {
                let answer = try await gateway.call("PUT /topics/t", body, headers: ["Idempotency-Key: form"])
                #expect(answer.status == status, "\(answer.text)")
                #expect((answer.code == "idempotency_key_reused") == (body == invalid))
            }
        }
    }

    @Test func `the refusal of very many invalid fields is stored in short`() async throws {
        try await RealGateway.with { gateway in
            let names = (0..<900).map { #"{"key":"\#($0)","value":1,"\#(String(repeating: "x", count: 900))":1}"# }
            let body = #"{"writes":[\#(names.joined(separator: ","))]}"#
            let first = try await gateway.call("POST /kv/batch/write", body, headers: ["Idempotency-Key: many"])
            let again = try await gateway.call("POST /kv/batch/write", body, headers: ["Idempotency-Key: many"])
            #expect(first.code == "invalid_body" && again.code == "invalid_body")
            #expect(again.headers.contains("idempotency-replayed: true") && again.text.utf8.count < 64 << 10)
        }
    }

    @Test func `a key that is empty or too long is refused`() async throws {
        try await RealGateway.with { gateway in
            for key in ["", String(repeating: "k", count: 256)] {
                let invalid = try await publish(gateway, key)
                #expect(invalid.status == "422" && invalid.code == "invalid_parameter", "\(invalid.text)")
            }
        }
    }

    @Test func whoDiedBeforeAnAnswerIsReplacedWhereThatIsSafe() async throws {
        try await RealGateway.with { gateway in
            #expect(try await gateway.call("PUT /topics/t", #"{"partitions":1}"#).status == "201")
            try await leaveClaim(gateway, "e", "POST /topics/t/records", Self.record)
            let answer = try await publish(gateway, "e")
            #expect(answer.status == "200", "\(answer.text)")
            // It had published, and did not live to keep the answer.
            try await leaveClaim(gateway, "e", "POST /topics/t/records", Self.record)
            #expect(try await publish(gateway, "e").text == answer.text)
            #expect(try await records(gateway) == 1)
        }
    }

    @Test func aLockThatNobodyWasToldOfIsGivenToTheRequestThatTookIt() async throws {
        try await RealGateway.with { gateway in
            func repeated(_ name: String) async throws -> HTTPExchange {
                let body = "{\"name\":\"\(name)\",\"owner\":\"o\"}"
                try await leaveClaim(gateway, name, "POST /lock/acquire", body)
                return try await gateway.call("POST /lock/acquire", body, headers: ["Idempotency-Key: \(name)"])
            }
            #expect(try await repeated("free").status == "200")
            // The first attempt, which had the number of the claim.
            let holder = LockHolder(owner: "o", request: 7)
            let taken = try await gateway.client.acquire("taken", owner: holder.text, ttlMs: 30_000)
            let token = try #require(taken.version)
            let answer = try await repeated("taken")
            #expect(answer.status == "200" && answer.text.contains(token.description), "\(answer.text)")
            // Another thread of the same owner.
            _ = try await gateway.call("POST /lock/acquire", #"{"name":"other","owner":"o"}"#)
            let held = try await repeated("other")
            #expect(held.status == "409" && held.text.contains(#""owner":"o""#), "\(held.text)")
        }
    }

    @Test func aComparisonThatNobodyFinishedIsMadeUnlessTheKeyHasChangedSince() async throws {
        try await RealGateway.with { gateway in
            for name in ["calm", "busy"] {
                let body = "{\"key\":\"\(name)\",\"old\":null,\"new\":1}"
                try await leaveClaim(gateway, name, "POST /kv/cas", body)
                if name == "busy" {
                    // Its work may have been undone already.
                    try await gateway.client.put(Key(name), Array("1".utf8))
                    try await gateway.client.delete(Key(name))
                }
                let answer = try await gateway.call("POST /kv/cas", body, headers: ["Idempotency-Key: \(name)"])
                #expect(answer.status == (name == "busy" ? "504" : "200"), "\(answer.text)")
            }
        }
    }
}
