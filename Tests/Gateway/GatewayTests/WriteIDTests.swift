import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// First attempts and retries by write id, through a gateway in front of a node that really runs.
@Suite(.serialized, .timeLimit(.minutes(3))) struct WriteIDTests {
    private static let put = #"{"writes":[{"key":"a","value":1}]}"#

    private func newID(_ gateway: RealGateway, kind: String = "w1") async throws -> String {
        func time() async -> Substring? {
            try? await gateway.call("GET /health").headers.firstMatch(of: /stormo-time: (\w{16})/)?.1
        }
        try await eventually("the gateway offers write ids") {
            try await gateway.call("GET /health").headers.contains("stormo-write-ids: w2")
        }
        return "\(kind).\(try #require(await time())).0.\(Hex.fixed(.random(in: 0 ... .max)))\(Hex.fixed(0))"
    }

    /// Takes another id if a slow machine misses the window.
    private func first(_ path: String, _ body: String, _ gateway: RealGateway, kind: String = "w1") async throws -> (
        id: String, text: String
    ) {
        while true {
            try Task.checkCancellation()
            let id = try await newID(gateway, kind: kind)
            let response = try await gateway.call("POST \(path)?first=\(id)", body)
            if response.text.contains(#""status":503"#) { continue }
            try #require(response.status == "200", "\(response.text)")
            return (id, response.text)
        }
    }

    private func records(_ count: Int) -> String {
        #"{"records":[\#(Array(repeating: #"{"value":1}"#, count: count).joined(separator: ","))]}"#
    }

    private func withTopic(_ body: (RealGateway) async throws -> Void) async throws {
        try await RealGateway.with({ $0.limits.accountsMs = 20 }) { gateway in
            try #require(try await gateway.call("PUT /topics/t", #"{"partitions":1}"#).status == "201")
            try await body(gateway)
        }
    }

    @Test func `first attempts store no response, and their retries change nothing`() async throws {
        try await withTopic { gateway in
            let put = try await first("/kv/batch/write", Self.put, gateway)
            let publish = try await first("/topics/t/records", records(3), gateway)
            let stored = Key.system("idempotent/").bytes
            func storedResponses() async throws -> Int {
                try await gateway.client.scan(prefix: stored, after: [], limit: 9, keysOnly: true).items.count
            }
            func retry(at gateway: RealGateway) async throws {
                let again = try await gateway.call("PUT /kv/a?retry=\(put.id).0", #"{"value":1}"#)
                #expect(put.text.contains(try #require(again.word("version"), "\(again.text)")))
                #expect(
                    try await gateway.call("POST /topics/t/records?retry=\(publish.id)", records(3)).text
                        == publish.text)
                let last = try await gateway.call(
                    "POST /topics/t/records", records(1), headers: ["Idempotency-Key: \(publish.id).2.7"])
                #expect(last.text == #"{"offsets":[{"partition":0,"offset":2}]}"#)
                #expect(try await gateway.client.topic("t")?.records == 3)
            }
            try await retry(at: gateway)
            #expect(try await storedResponses() == 0)
            try await gateway.withSecondGateway { second, _ in try await retry(at: second) }
            #expect(try await storedResponses() == 3)
        }
    }

    @Test func `another gateway recognises a named write, a lock and a delayed record`() async throws {
        try await withTopic { gateway in
            let calls = [
                ("/kv/cas", #"{"key":"c","old":null,"new":1}"#, "version"),
                ("/lock/acquire", #"{"name":"l","owner":"o","ttl_sec":60}"#, "token"),
                ("/topics/t/records", #"{"records":[{"value":1,"delay_sec":600}]}"#, "id"),
            ]
            var firsts: [(id: String, text: String)] = []
            for (path, body, _) in calls { firsts.append(try await first(path, body, gateway, kind: "w2")) }
            let put = try await first(
                "/kv/batch/write", #"{"writes":[{"key":"a","value":1,"if_absent":true}]}"#, gateway, kind: "w2")
            try await gateway.withSecondGateway { second, _ in
                for ((path, body, member), first) in zip(calls, firsts) {
                    let again = try await second.call("POST \(path)?retry=\(first.id)", body)
                    let result = again.text.firstMatch(of: try Regex(#""\#(member)":[^,}]+"#))
                    #expect(first.text.contains(try #require(result, "\(again.text)").0))
                }
                let again = try await second.call(
                    "PUT /kv/a?retry=\(put.id).0", #"{"value":1}"#, headers: ["If-None-Match: *"])
                #expect(put.text.contains(try #require(again.word("version"), "\(again.text)")))
            }
            #expect(try await gateway.client.scheduledRecords("t").records.count == 1)
        }
    }

    @Test func `the refusal of a named retry is final`() async throws {
        try await RealGateway.with { gateway in
            _ = try await gateway.call("PUT /kv/a", #"{"value":0}"#)
            let retry = "PUT /kv/a?retry=\(try await newID(gateway, kind: "w2")).0"
            for _ in 0..<2 {
                #expect(try await gateway.call(retry, #"{"value":1}"#, headers: ["If-None-Match: *"]).status == "412")
                _ = try await gateway.call("DELETE /kv/a")
            }
        }
    }

    @Test func `a retry makes a missing write, and a late first attempt is refused`() async throws {
        try await RealGateway.with { gateway in
            for key in ["a", "b"] { _ = try await gateway.call("PUT /kv/\(key)", #"{"value":0}"#) }
            let id = try await newID(gateway)
            #expect(try await gateway.call("PUT /kv/a?retry=\(id).0", #"{"value":1}"#).status == "200")
            #expect(try await gateway.call("GET /kv/a").text.contains(#""value":1"#))
            #expect(try await gateway.call("DELETE /kv/b?retry=\(id).1").status == "204")
            #expect(try await gateway.call("GET /kv/b").status == "404")
            _ = try await gateway.call("PUT /kv/a", #"{"value":2}"#)
            #expect(
                try await gateway.call("POST /kv/batch/write?first=\(id)", Self.put).text.contains(#""status":503"#))
            #expect(try await gateway.call("PUT /kv/a?retry=\(id).0", #"{"value":1}"#).status == "200")
            #expect(try await gateway.call("GET /kv/a").text.contains(#""value":2"#))
        }
    }

    @Test func `a retry does not undo a later deletion`() async throws {
        try await RealGateway.with { gateway in
            try await gateway.withSecondGateway { second, _ in
                let put = try await first("/kv/batch/write", Self.put, gateway)
                _ = try await gateway.call("DELETE /kv/a")
                let retry = "PUT /kv/a?retry=\(put.id).0"
                #expect(try await second.call(retry, #"{"value":1}"#).code == "outcome_unknown")
                // The first gateway needs no inference, even after the other one has claimed the retry.
                let remembered = try await gateway.call(retry, #"{"value":1}"#)
                #expect(put.text.contains(try #require(remembered.word("version"), "\(remembered.text)")))
            }
            #expect(try await gateway.call("GET /kv/a").status == "404")
        }
    }

    @Test func `a recall returns the first results to their user alone, and writes nothing`() async throws {
        try await withTopic { gateway in
            let other = try await gateway.account("other", "write:topic:t")
            let put = try await first("/kv/batch/write", Self.put, gateway)
            let publish = try await first("/topics/t/records", records(2), gateway)
            _ = try await gateway.call("DELETE /kv/a")
            let recall = "POST /topics/t/records?recall=\(publish.id)"
            #expect(try await gateway.call("POST /kv/batch/write?recall=\(put.id)", Self.put).text == put.text)
            #expect(try await gateway.call(recall, records(2)).text == publish.text)

            #expect(try await other.call(recall, records(2)).code == "result_not_found")
            #expect(try await gateway.call(recall, records(3)).code == "result_not_found")
            let unused = try await newID(gateway)
            #expect(
                try await gateway.call("POST /kv/batch/write?recall=\(unused)", Self.put).code == "result_not_found")
            #expect(try await gateway.call("GET /kv/a").status == "404")
            #expect(try await gateway.client.topic("t")?.records == 2)
        }
    }

    @Test func `equal records that are retried apart are stored once each`() async throws {
        try await withTopic { gateway in
            let id = try await newID(gateway)
            for (offset, rank) in [2, 0].enumerated() {
                let response = try await gateway.call("POST /topics/t/records?retry=\(id).\(rank)", records(1))
                #expect(response.text.contains(#""offset":\#(offset)"#), "\(response.text)")
            }
            #expect(try await gateway.call("POST /topics/t/records?first=\(id)", records(3)).status != "200")
            let whole = try await gateway.call("POST /topics/t/records?retry=\(id)", records(3))
            #expect(whole.text.matches(of: /"offset":(\d)/).map(\.1) == ["1", "2", "0"], "\(whole.text)")
            #expect(try await gateway.client.topic("t")?.records == 3)
        }
    }

    @Test func `a retry finds its records after the topic has grown and forgotten their producer`() async throws {
        try await withTopic { gateway in
            let body = #"{"records":[\#((0..<9).map { #"{"key":"\#($0)","value":1}"# }.joined(separator: ","))]}"#
            let publish = try await first("/topics/t/records", body, gateway)
            let record = Record(key: nil, value: [], timestampMs: 1)
            _ = try await pipelined(Array(1...UInt64(WireLimits.producersMax)), inFlightMax: 64) {
                [client = gateway.client] in
                try await client.publishOnce("t", [record], producerID: $0).positions()
            }
            var settings = try #require(try await gateway.client.topic("t")).configuration
            settings.partitions = 3
            _ = try await gateway.client.alterTopic("t", settings)
            try await gateway.withSecondGateway { second, _ in
                let again = try await second.call("POST /topics/t/records?retry=\(publish.id)", body)
                #expect(again.text == publish.text)
            }
        }
    }

    @Test func `the same id of another token is another publish`() async throws {
        try await withTopic { gateway in
            let other = try await gateway.account("other", "write:topic:t")
            let publish = try await first("/topics/t/records", records(1), gateway)
            let retry = "POST /topics/t/records?retry=\(publish.id)"
            #expect(try await other.call(retry, records(1)).text.contains(#""offset":1"#))
            #expect(try await gateway.call(retry, records(1)).text == publish.text)
        }
    }

    @Test func `an id is refused where it could not keep its promise`() async throws {
        try await withTopic { gateway in
            let id = try await newID(gateway)
            for (request, body) in [
                ("POST /kv/batch/write?first=\(id)", #"{"writes":[{"key":"a","value":1,"if_absent":true}]}"#),
                ("POST /kv/batch/write?first=\(id).x", Self.put),
                ("POST /kv/batch/write?first=w1.ffffffffffffffff.999999999.\(id.suffix(32))", Self.put),
                ("PUT /kv/a?retry=w1.\(Hex.fixed(1)).0.\(id.suffix(32))", #"{"value":1}"#),
                ("PUT /kv/a?retry=\(id)&consistency=all", #"{"value":1}"#),
                ("POST /topics/t/records?first=\(id)", #"{"records":[{"value":1,"delay_sec":9}]}"#),
                ("POST /topics/t/records?first=\(id)&retry=\(id)", records(1)),
                ("POST /topics/t/records?retry=\(id).0", records(2)),
                ("POST /kv/batch/write?first=\(id)&recall=\(id)", Self.put),
            ] {
                #expect(try await gateway.call(request, body).status == "422", "\(request)")
            }
            #expect(try await gateway.call("GET /kv/a").status == "404")
        }
    }
}
