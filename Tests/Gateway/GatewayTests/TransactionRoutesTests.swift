import JSON
import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// `POST /txn` in front of a real node.
struct TransactionRoutesTests {
    /// Runs a gateway with a topic `t`, and queues `q` and `other` on it. `body` gets the receipt of a message of `q`.
    private func withGateway(_ body: (RealGateway, String) async throws -> Void) async throws {
        try await RealGateway.with {
            ($0.limits.accountsMs, $0.auditTopic) = (20, "audit")
        } extensions: { _ in
            []
        } _: { gateway in
            _ = try await gateway.client.topic("t", creating: TopicConfiguration(partitions: 1))
            for name in ["q", "other"] { try await gateway.client.createQueue(name, QueueConfiguration(topic: "t")) }
            try await gateway.client.publish("t", [Record(value: "job")])
            let job = try #require(try await gateway.client.receive(from: "q", waitMs: 20_000).first)
            try await body(gateway, job.receipt.description)
        }
    }

    private func words(_ member: String, in list: String, of response: HTTPExchange) -> [String] {
        guard case .array(let items)? = response.body?[list] else { return [] }
        return items.compactMap { $0.word(member) }
    }

    private func list(_ count: Int, _ entry: (Int) -> String) -> String {
        (0..<count).map(entry).joined(separator: ",")
    }

    @Test func `each transaction of a batch has its own outcome, which a lone retry finds`() async throws {
        try await withGateway { gateway, _ in
            let sale = #"{"writes":[{"key":"stock","increment":-1,"min":-2}],"records":[{"topic":"t","value":1}]}"#
            func batch(_ transactions: [String]) async throws -> HTTPExchange {
                let entries = list(transactions.count) {
                    #"{"idempotency_key":"k\#($0)","transaction":\#(transactions[$0])}"#
                }
                return try await gateway.call("POST /txn/batch", #"{"transactions":[\#(entries)]}"#)
            }
            for invalid in [
                [sale, #"{"reads":["a"]}"#], [sale, #"{"writes":7}"#], [], Array(repeating: sale, count: 129),
            ] {
                #expect(try await batch(invalid).status == "422")
            }
            #expect(try await gateway.client.get("stock") == nil)
            _ = try await batch([sale, sale, sale, #"{"records":[{"topic":"absent","value":1}]}"#])
            var statuses: [String] = []
            for key in 0..<3 {
                statuses.append(try await gateway.call("POST /txn", sale, headers: ["Idempotency-Key: k\(key)"]).status)
            }
            #expect(statuses.sorted() == ["200", "200", "409"])
            #expect(try await gateway.client.get("stock")?.value == Array("-2".utf8))
            #expect(
                words(
                    "code", in: "results",
                    of: try await batch(["{}", "{}", "{}", #"{"records":[{"topic":"absent","value":1}]}"#])) == [
                        "topic_not_found"
                    ])
        }
    }

    @Test func `update keeps the expiry unless it gets a ttl`() async throws {
        try await withGateway { gateway, _ in
            let client = gateway.client
            try await client.put("session", "1", ttlMs: 600_000)
            let expiryMs = try #require(try await client.get("session")?.expiryMs)
            try await client.update(Key("session")) { _ in .set([2]) }
            #expect(try await client.get("session").map { $0.value == [2] && $0.expiryMs == expiryMs } == true)
            try await client.update(Key("session")) { _ in .set([3], ttlMs: 6_000_000) }
            #expect(try await client.get("session")?.expiryMs ?? 0 > expiryMs)
        }
    }

    @Test func `bad input names its entry and does nothing`() async throws {
        try await withGateway { gateway, receipt in
            _ = try await gateway.client.topic("wide", creating: TopicConfiguration(partitions: 33))
            let ack = #"{"queue":"q","receipt":"\#(receipt)"}"#
            let large = String(repeating: "x", count: 600_000)
            let (invalid, tooLarge) = ("invalid_body", "transaction_too_large")
            let cases: [(entries: String, code: String, field: String)] = [
                (#"{"key":"done","delete":true}"#, invalid, "writes[1]"),
                (#"{"key":"\u0000lock/a","value":1}"#, invalid, "writes[1].key"),
                (#"{"key":"a","value":1,"increment":1}"#, invalid, "writes[1].value"),
                (#"{"key":"a","value":1,"if_absent":true}"#, invalid, "writes[1].if_absent"),
                (#"{"key":"a","increment":1.5}"#, invalid, "writes[1].increment"),
                (#"{"key":"a","increment":-9223372036854775809}"#, invalid, "writes[1].increment"),
                (#"{"key":"a","delete":false}"#, invalid, "writes[1].value"),
                (list(2) { #"{"key":"\#($0)","value":"\#(large)"}"# }, tooLarge, "writes[2]"),
                (list(128) { #"{"key":"\#($0)","value":1}"# }, tooLarge, "writes[128]"),
                (#"{"key":"a","absent":false}"#, invalid, "checks[0].key"),
                (#"{"key":"a","absent":true,"version":"1"}"#, invalid, "checks[0].absent"),
                (#"{"lock":"a","token":"x"}"#, invalid, "checks[0].token"),
                (#""a",7"#, invalid, "reads[1]"),
                (#"{"topic":"none","value":1}"#, "topic_not_found", "records[0]"),
                (#"{"topic":"audit","value":1}"#, "forbidden", "records[0]"),
                (#"{"topic":"t","value":1,"version_of":"a"}"#, invalid, "records[0]"),
                (list(1_001) { _ in #"{"topic":"t","value":1}"# }, tooLarge, "records[1000]"),
                (list(900) { #"{"topic":"wide","key":"\#($0)","value":1}"# }, tooLarge, "records["),
                ("\(ack),\(ack)", invalid, "acks[1]"),
                (#"{"queue":"q","receipt":"x"}"#, "invalid_receipt", "acks[0].receipt"),
                (#"{"queue":"other","receipt":"\#(receipt)"}"#, "invalid_receipt", "acks[0].receipt"),
                (#"{"queue":"none","receipt":"\#(receipt)"}"#, "queue_not_found", "acks[0]"),
            ]
            for (entries, code, field) in cases {
                let name = field.prefix { $0 != "[" }
                let joint = name == "writes" ? "," : #"],"\#(name)":["#
                let response = try await gateway.call(
                    "POST /txn", #"{"writes":[{"key":"done","value":1}\#(joint)\#(entries)]}"#)
                let fields = words("field", in: "errors", of: response)
                #expect(response.code == code && fields.count == 1 && fields[0].hasPrefix(field), "\(response.text)")
            }
            #expect(try await gateway.client.get("done") == nil)
            #expect(try await gateway.client.topic("t")?.records == 1)
        }
    }

    @Test func `a refusal lists every cause, and a retry gets it again`() async throws {
        try await withGateway { gateway, receipt in
            try await gateway.client.put("text", "hello")
            try await gateway.client.put("full", "\(Int64.max)")
            _ = try await gateway.call("POST /queues/q/ack", #"{"receipts":["\#(receipt)"]}"#)
            let body = """
                {"checks":[{"key":"text","value":"hello"},{"key":"new","version":"nonsense"}],"reads":["text"],
                 "writes":[{"key":"text","increment":1},{"key":"full","increment":1},{"key":"new","increment":-1,"min":0}],
                 "acks":[{"queue":"q","receipt":"\(receipt)"}]}
                """
            for isRetry in [false, true] {
                let response = try await gateway.call("POST /txn", body, headers: ["Idempotency-Key: k"])
                let failures = zip(
                    words("entry", in: "failures", of: response), words("code", in: "failures", of: response))
                #expect(
                    failures.map { "\($0) \($1)" }.sorted() == [
                        "acks[0] stale_receipt", "checks[1] comparison_failed", "writes[0] not_an_integer",
                        "writes[1] overflow", "writes[2] below_minimum",
                    ], "\(response.text)")
                #expect(response.status == "409" && words("value", in: "reads", of: response) == ["hello"])
                #expect(response.headers.contains("idempotency-replayed") == isRetry)
                try await gateway.client.delete("text")
            }
        }
    }

    @Test func `each entry needs its grant, and outcomes belong to their user`() async throws {
        try await withGateway { gateway, receipt in
            let grants = [
                "checks[0]": "read:key:c", "reads[0]": "read:key:r", "writes[0]": "write:key:w",
                "records[0]": "publish:topic:t", "acks[0]": "read:queue:q", "cancels[0]": "write:topic:later",
            ]
            _ = try await gateway.client.topic("later", creating: TopicConfiguration(partitions: 1))
            let body = """
                {"checks":[{"key":"c","absent":true}],"reads":["r"],"writes":[{"key":"w","increment":1}],
                 "cancels":[{"topic":"later","id":"i"}],
                 "records":[{"topic":"t","value":1}],"acks":[{"queue":"q","receipt":"\(receipt)"}]}
                """
            let (worker, key) = (try await gateway.account("worker"), ["Idempotency-Key: k"])
            try await worker.setGrants(Array(grants.values))
            for _ in 0..<2 { #expect(try await worker.call("POST /txn", body, headers: key).status == "200") }
            let other = #"{"writes":[{"key":"w","increment":10}]}"#
            #expect(try await worker.call("POST /txn", other, headers: key).code == "idempotency_key_reused")
            #expect(try await gateway.call("POST /txn", other, headers: key).status == "200")
            for (entry, grant) in grants {
                try await worker.setGrants(grants.values.filter { $0 != grant })
                let response = try await worker.call("POST /txn", body, headers: key)
                #expect(response.status == "403" && words("field", in: "errors", of: response) == [entry])
            }
            #expect(try await gateway.client.get("w")?.text == "11")
        }
    }

    @Test func `the role client reads and publishes, but writes no key`() async throws {
        try await withGateway { gateway, _ in
            let token = try await Accounts.change(in: gateway.client) { accounts throws(AccountError) in
                try accounts.addToken("reader", role: .client, nowMs: 0, lifetimeMs: nil)
            }
            let reader = LimitedAccount(gateway: gateway, name: "reader", token: token)
            await eventually("the token is known") { (try? await reader.call("GET /kv/a").status) == "404" }
            let published = try await reader.call("POST /txn", #"{"reads":["a"],"records":[{"topic":"t","value":1}]}"#)
            #expect(published.status == "200")
            #expect(try await reader.call("POST /txn", #"{"writes":[{"key":"a","value":1}]}"#).status == "403")
        }
    }
}
