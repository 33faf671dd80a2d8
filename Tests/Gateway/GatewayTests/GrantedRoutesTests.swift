import HTTPTypes
import JSON
import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// What clients with grants can do at a gateway in front of a real node.
struct GrantedRoutesTests {
    private static let value = #"{"value":1}"#
    private static let records = #"{"records":[{"value":1}]}"#

    private func withGateway(routes: [Route] = [], _ body: (RealGateway) async throws -> Void) async throws {
        var addition = GatewayExtension()
        addition.routes = routes
        try await RealGateway.with(
            { ($0.limits.accountsMs, $0.limits.watchPauseMs, $0.auditTopic) = (20, 50, "audit") },
            extensions: { _ in [addition] }, body)
    }

    @Test func aTokenCanDoWhatItsGrantsSayAndNothingElse() async throws {
        let undeclared = Route(.get, "/undeclared", .client) { _ in Response(status: .noContent) }
        try await withGateway(routes: [undeclared]) { gateway in
            let billing = try await gateway.account(
                "billing", "write:key:billing/*", "read:key:rates", "write:topic:out", "read:topic:in")
            let viewer = try await gateway.account("viewer", "read:*:*")
            for topic in ["in", "out", "other"] {
                _ = try await gateway.call("PUT /topics/\(topic)", #"{"partitions":1}"#)
            }
            func cas(_ key: String) -> String { #"{"key":"\#(key)","old":null,"new":1}"# }
            let requests: [(head: String, body: String?, billing: String, viewer: String)] = [
                ("PUT /kv/billing/a", Self.value, "200", "403"), ("GET /key/billing%2Fa", nil, "200", "200"),
                ("PUT /kv/billing", Self.value, "403", "403"), ("PUT /key/rates", Self.value, "403", "403"),
                ("GET /kv/rates", nil, "404", "404"), ("GET /key/rates2", nil, "403", "404"),
                ("HEAD /kv/other", nil, "403", "404"), ("GET /kv/billing/a?replica=n1", nil, "403", "403"),
                ("DELETE /kv/billing/a", nil, "204", "403"), ("DELETE /key/other", nil, "403", "403"),
                ("POST /kv/cas", cas("billing/b"), "200", "403"), ("POST /key/cas", cas("other"), "403", "403"),
                ("POST /kv/cas", #"{"key":"billing/c","key":"other","old":null,"new":1}"#, "403", "403"),
                ("POST /kv/cas", #"{"key":7,"old":null,"new":1}"#, "422", "403"),
                ("GET /kv?prefix=other", nil, "403", "200"),
                ("POST /lock/acquire", #"{"name":"billing/a","owner":"me"}"#, "403", "403"),
                ("POST /topics/out/records", Self.records, "200", "403"),
                ("POST /topics/in/records", Self.records, "403", "403"),
                ("GET /topics/in/records?partition=0", nil, "200", "200"), ("GET /topics/other", nil, "403", "200"),
                ("HEAD /topics/other/stream", nil, "403", "200"), ("PUT /topics/out", "{}", "403", "403"),
                ("DELETE /topics/out", nil, "403", "403"), ("GET /groups", nil, "403", "200"),
                ("GET /cluster", nil, "403", "200"), ("GET /stats", nil, "403", "200"),
                ("GET /sharding/info", nil, "403", "200"), ("POST /sharding/abort", nil, "403", "403"),
                ("GET /undeclared", nil, "403", "403"), ("GET /health", nil, "200", "200"),
            ]
            for request in requests {
                #expect(try await billing.call(request.head, request.body).status == request.billing, "\(request)")
                #expect(try await viewer.call(request.head, request.body).status == request.viewer, "\(request)")
            }
            #expect(try await gateway.client.get(Key("other")) == nil)
            #expect(try await billing.call("GET /kv/x").text.contains("billing lacks the grant read:key:x"))
            #expect(try await billing.list("/topics?limit=1", "name").values == [.string("in"), .string("out")])
            #expect(try await gateway.call("GET /undeclared").status == "204")
        }
    }

    @Test func scansAndWatchesNameNoOtherKey() async throws {
        try await withGateway { gateway in
            let granted = ["a", "b/1", "b/2", "b/3", "d"]
            for key in granted + ["a-secret", "b-secret", "c-secret", "d-secret"] {
                try await gateway.client.put(Key(key), Array("1".utf8))
            }
            let reader = try await gateway.account("r", "read:key:a", "write:key:b/*", "read:key:c", "read:key:d")
            for limit in [1, 2, 4, 100] {
                let (keys, cursors) = try await reader.list("/kv?limit=\(limit)", "key")
                #expect(keys == granted.map { .string($0) } && !cursors.joined().contains("secret"), "\(limit)")
            }
            #expect(try await reader.list("/key?prefix=b", "key").values.count == 3)

            let watch = try reader.send("/watch")
            var text = await watch.receive(until: #""key":"d""#)
            for key in ["c-secret", "c"] { try await gateway.client.put(Key(key), Array("2".utf8)) }
            text += await watch.receive(until: #""key":"c""#)
            #expect((granted + ["c"]).allSatisfy { text.contains(#""key":"\#($0)""#) } && !text.contains("secret"))
        }
    }

    @Test func theIdOfAWatchEventNamesOnlyItsOwnKey() {
        let pageEnd = WatchPosition(time: HybridTime(1), after: Array("secret".utf8), node: NodeID(1))
        let deleted = WatchEvent(change: .delete(Key("a"), version: .zero), position: pageEnd)
        #expect(deleted.ownPosition?.after == Array("a".utf8))
        #expect(WatchEvent(change: .nothing, position: pageEnd).ownPosition?.after == [])
    }

    @Test func aRevokedGrantEndsASilentStreamAndItsReplays() async throws {
        let shaped = Route(.post, "/shaped", .client, touches: .eachChecked(.read, .key)) { call in
            .object { $0.member("secret", call.identity.may(.read, .key, "a")) }
        }
        try await withGateway(routes: [shaped]) { gateway in
            let client = try await gateway.account("c", "write:key:a", "read:key:b")
            func write() async throws -> HTTPExchange {
                try await client.call("PUT /kv/a", Self.value, headers: ["Idempotency-Key: 1"])
            }
            func ask() async throws -> HTTPExchange {
                try await client.call("POST /shaped", headers: ["Idempotency-Key: 2"])
            }
            #expect(
                try await [write().status, ask().status, write().status, ask().status] == ["200", "200", "200", "200"])
            let watch = try await client.follow("/watch")
            try await client.setGrants(["read:key:b"])
            await eventually("the stream has ended") {
                _ = await watch.receive()
                return watch.isAtEnd
            }
            #expect(try await write().status == "403")
            #expect(try await ask().code == "idempotency_key_reused")
        }
    }

    @Test func aUsersSessionFollowsItsGrants() async throws {
        try await withGateway { gateway in
            let (password, grants) = ("correct horse battery", try Grants("read:key:a"))
            try await Accounts.change(in: gateway.client) { accounts throws(AccountError) in
                try accounts.add("ada", grants: grants, password: password, nowMs: 0)
            }
            await eventually("the gateway knows the user") {
                (try? await HTTPExchange(gateway.port, "GET /kv/a").status) == "401"
            }
            let signIn = try await gateway.call("POST /login", #"{"username":"ada","password":"\#(password)"}"#)
            #expect(signIn.body?["role"] == .string("limited"))
            guard case .string(let token)? = signIn.body?["token"] else { return #expect(Bool(false), "\(signIn)") }
            let ada = LimitedAccount(gateway: gateway, name: "ada", token: token)
            #expect(try await [ada.call("GET /kv/a").status, ada.call("GET /kv/b").status] == ["404", "403"])
            try await Accounts.change(in: gateway.client) { accounts throws(AccountError) in
                try accounts.setRole(.client, of: "ada")
            }
            await eventually("the role has replaced the grants") { (try? await ada.call("GET /kv/b").status) == "404" }
        }
    }

    @Test func aDeadLetterCanOnlyNameATopicThatItsPublisherMayWrite() async throws {
        try await withGateway { gateway in
            _ = try await gateway.call("PUT /topics/jobs.dead", #"{"partitions":1}"#)
            let writer = try await gateway.account("w", "write:topic:jobs*")
            func letter(of topic: String) -> String {
                let others = ["partition", "offset", "group", "attempts"].map { #""dead-letter-\#($0)":"1","# }.joined()
                return #"{"records":[{"value":1,"headers":{\#(others)"dead-letter-topic":"\#(topic)"}}]}"#
            }
            let publish = "POST /topics/jobs.dead/records"
            #expect(try await writer.call(publish, letter(of: "jobs")).status == "200")
            #expect(try await writer.call(publish, letter(of: "payments")).status == "403")
            #expect(try await gateway.call(publish, letter(of: "audit")).status == "403")
        }
    }

    @Test func onlyGatewaysWriteTheAuditTopic() async throws {
        try await withGateway { gateway in
            #expect(try await gateway.call("PUT /topics/audit", #"{"cleanup":"compact"}"#).status == "403")
            #expect(try await gateway.call("PUT /topics/audit", #"{"retention_ms":86400000}"#).status.hasPrefix("20"))
            let writer = try await gateway.account("w", "write:topic:*")
            #expect(try await writer.call("POST /topics/audit/records", Self.records).status == "403")
            let refused = try await gateway.call("POST /topics/audit/records", Self.records)
            #expect(refused.status == "403" && refused.text.contains("only gateways write"))
            #expect(try await gateway.call("PUT /topics/audit", #"{"cleanup":"compact"}"#).status == "403")
            #expect(try await gateway.call("DELETE /topics/audit").status == "403")
            #expect(try await gateway.call("PUT /topics/audit", #"{"retention_ms":172800000}"#).status == "200")
            let lock = #"{"name":"gateway/audit","owner":"me"}"#
            #expect(try await gateway.call("POST /lock/acquire", lock).status == "403")
            let queue = #"{"topic":"jobs","dead_letter_topic":"audit"}"#
            #expect(try await gateway.call("PUT /queues/q", queue).status == "403")
            #expect(try await writer.call("GET /topics/audit").status == "200")
        }
    }
}
