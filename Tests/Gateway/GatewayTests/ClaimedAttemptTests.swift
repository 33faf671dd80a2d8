import Claims
import HTTPTypes
import Logging
import NodeCore
import StormoClient
import Synchronization
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// What a gateway does while it holds the claim of an idempotency key. The simulator's `--claims` covers the rules themselves.
@Suite(.timeLimit(.minutes(2))) struct ClaimedAttemptTests {
    private static let register = Key.system("idempotent/\(Hex.fixed(XXH64.hash(Array("admin-token".utf8))))/k")
    private static let headers = ["Idempotency-Key: k"]

    private func withRoute(
        _ handler: @escaping @Sendable (Call, StormoClient) async throws -> Void,
        _ body: (RealGateway) async throws -> Void
    ) async throws {
        func extensions(_ context: GatewayContext) -> [GatewayExtension] {
            var added = GatewayExtension()
            let operation = Operation("work", .keys, "Works.", idempotencyKey: .isRepeatable, answers: [])
            added.routes = [
                Route(.post, "/work", .client, operation) { [client = context.client] call in
                    try await handler(call, client)
                    return Response(status: .noContent)
                }
            ]
            return [added]
        }
        try await RealGateway.with(extensions: extensions) { try await body($0) }
    }

    private static func outlastClaim(_ client: StormoClient) async {
        let lengthMs = client.claimLengthMs
        _ = await client.waitUntil(after: client.hybridTime.milliseconds + lengthMs, waitMsMax: 2 * lengthMs)
    }

    @Test func `a slow handler renews its claim, and its response is stored`() async throws {
        try await withRoute { _, client in
            await Self.outlastClaim(client)
            try await client.put(Key("a"), [1])
        } _: { gateway async throws in
            #expect(try await gateway.call("POST /work", headers: Self.headers).status == "204")
            #expect(try await gateway.client.get(Key("a"))?.value == [1])
            let again = try await gateway.call("POST /work", headers: Self.headers)
            #expect(again.headers.contains("idempotency-replayed: true"))
        }
    }

    @Test(arguments: [(2_000, 500, 6_500), (9_000, 700, 20_700), (1_000, 100, 6_500)] as [(UInt64, UInt64, UInt64)])
    func `a claim outlasts the writes of the slowest node`(timeoutMs: UInt64, driftMs: UInt64, lengthMs: UInt64)
        async throws
    {
        try await RealNodes.with(1) { _, limits in
            (limits.operationTimeoutMs, limits.clockDriftMaxMs) = (timeoutMs, driftMs)
        } _: { nodes in
            var configuration = ClientConfiguration(
                seeds: nodes.addresses, clusterName: "c", secret: [1], role: .gateway, name: "g")
            configuration.findsLostWrites = true
            let client = StormoClient(configuration: configuration, logger: Logger(label: "g"))
            let running = Task { try await client.run() }
            defer { running.cancel() }
            try await client.waitUntilReady(timeoutMs: 20_000)
            #expect(client.claimLengthMs == lengthMs)
        }
    }

    @Test func `a handler whose claim was taken over writes nothing more`() async throws {
        try await withRoute { _, client in
            try await client.put(Self.register, StoredClaim(request: "", holder: "next", number: 1).bytes)
            await Self.outlastClaim(client)
            try await client.put(Key("a"), [1])
        } _: { gateway async throws in
            #expect(try await gateway.call("POST /work", headers: Self.headers).status == "504")
            #expect(try await gateway.client.get(Key("a")) == nil)
        }
    }

    @Test func `a failure after a write is an unknown outcome, and the retry is resumed`() async throws {
        try await withRoute { call, client in
            guard !call.isResumed else { return }
            try await client.put(Key("a"), [1])
            throw ClientError.noQuorum("too few")
        } _: { gateway async throws in
            #expect(try await gateway.call("POST /work", headers: Self.headers).status == "504")
            #expect(try await gateway.call("POST /work", headers: Self.headers).status == "204")
        }
    }

    @Test(arguments: ["retries", "retried", "caller"])
    func `a refusal is stored in every scope`(scope: String) async throws {
        try await RealGateway.with { gateway in
            let headers = Self.headers + ["Idempotency-Scope: \(scope)", "If-None-Match: *"]
            try await gateway.client.put(Key("seat"), [1])
            #expect(try await gateway.call("PUT /kv/seat", #"{"value":2}"#, headers: headers).status == "412")
            try await gateway.client.delete(Key("seat"))
            let late = try await gateway.call("PUT /kv/seat", #"{"value":2}"#, headers: headers)
            #expect(late.status == "412")
        }
    }

    @Test func `an attempt whose last byte arrives after the refusal of its retry does not act`() async throws {
        try await RealGateway.with { gateway in
            try await gateway.client.put(Key("seat"), [1])
            let slow = try #require(HTTPSocket(port: gateway.port))
            slow.send(
                "PUT /kv/seat HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer an-admin-token\r\nIdempotency-Key: k\r\n"
                    + "If-None-Match: *\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: 11\r\n\r\n"
                    + #"{"value":2"#)
            let headers = Self.headers + ["If-None-Match: *"]
            #expect(try await gateway.call("PUT /kv/seat", #"{"value":2}"#, headers: headers).status == "412")
            try await gateway.client.delete(Key("seat"))
            slow.send("}")
            let late = try HTTPExchange(await slow.receive())
            #expect(late.status == "412")
            #expect(try await gateway.client.get(Key("seat")) == nil)
        }
    }

    /// Release 0.6.0 wrote the first form, and 0.8.0 the second.
    @Test(arguments: ["", #","settled":1,"begun":"0000000000000001""#])
    func `the open claim of an earlier release is resumed`(members: String) async throws {
        try await withRoute { call, _ in
            guard call.isResumed, call.idempotencyNumber == 7 else { throw Problem.keyReused }
        } _: { gateway async throws in
            let request = Hex.fixed(XXH64.hash(Array("POST /work\n".utf8)))
            let stored = """
                {"request":"\(request)","claim":"00000000000000aa","until":1798000000000,"number":"0000000000000007"\(members)}
                """
            try await gateway.client.put(Self.register, Array(stored.utf8))
            #expect(try await gateway.call("POST /work", headers: Self.headers).status == "204")
        }
    }

    /// A holder of version 1 can reach no node once all are upgraded, however long its claim would last.
    @Test(arguments: [#","until":1"#, ""])
    func `only the claim of an earlier protocol ends when all nodes are reached`(member: String) throws {
        let terms = ClaimTerms(
            request: 1, random: (2, 3), isSoleAttempt: false, isResumable: true, lengthMs: 3_000, renewedLengthMs: 6_500
        )
        let stored =
            #"{"request":"\#(Hex.fixed(1))","claim":"aa","number":"\#(Hex.fixed(7))","settled":9000\#(member)}"#
        var acquisition = ClaimAcquisition(terms)
        func takesOver() -> Bool {
            let action = acquisition.handle(.found((Array(stored.utf8), .zero)), at: HybridTime(milliseconds: 8_000))
            return if case .store = action { true } else { false }
        }
        #expect(!takesOver())
        acquisition.recordAllNodesReached()
        #expect(takesOver() == !member.isEmpty)
    }

    @Test func `a gateway that reaches all nodes resumes the running claim of an earlier protocol`() async throws {
        try await withRoute { call, _ in
            guard call.isResumed else { throw Problem.keyReused }
        } _: { gateway async throws in
            let request = Hex.fixed(XXH64.hash(Array("POST /work\n".utf8)))
            let stored =
                #"{"request":"\#(request)","claim":"aa","until":1,"number":"\#(Hex.fixed(7))","settled":9000000000000}"#
            try await gateway.client.put(Self.register, Array(stored.utf8))
            #expect(try await gateway.call("POST /work", headers: Self.headers).status == "204")
        }
    }

    @Test func `a transaction that was refused for a missing topic never commits`() async throws {
        try await RealGateway.with { gateway in
            let body = #"{"writes":[{"key":"a","value":1}],"records":[{"topic":"t","value":1}]}"#
            func send(_ key: String) async throws -> (code: String?, isStored: Bool) {
                let response = try await gateway.call("POST /txn", body, headers: ["Idempotency-Key: \(key)"])
                let isStored = response.headers.contains("idempotency-replayed: true")
                #expect(response.text.contains("send a new key") == (isStored && response.status != "200"))
                return (response.status == "200" ? nil : response.code, isStored)
            }
            #expect(try await send("k") == ("topic_not_found", false))
            #expect(try await send("k") == ("topic_not_found", true))
            _ = try await gateway.call("PUT /topics/t", "{}")
            #expect(try await send("k") == ("idempotency_key_reused", true))
            #expect(try await gateway.client.get(Key("a")) == nil)
            #expect(try await send("new") == (nil, false))
            _ = try await gateway.call("DELETE /topics/t")
            #expect(try await send("new") == (nil, true))
        }
    }

    @Test func `the response that an earlier release has stored is replayed`() async throws {
        try await RealGateway.with { gateway in
            let request = Hex.fixed(XXH64.hash(Array("DELETE /kv/a\n".utf8)))
            let stored = """
                {"request":"\(request)","claim":"00000000000000aa","until":1798000000000,"number":"0000000000000007",\
                "status":204,"headers":{},"body":""}
                """
            try await gateway.client.put(Self.register, Array(stored.utf8))
            try await gateway.client.put(Key("a"), [1])
            #expect(try await gateway.call("DELETE /kv/a", headers: Self.headers).status == "204")
            #expect(try await gateway.client.get(Key("a")) != nil)
        }
    }
}
