import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

@Suite(.serialized, .timeLimit(.minutes(3))) struct TracedRequestTests {
    private static func header(_ trace: UInt64, isSampled: Bool = true) -> [String] {
        ["traceparent: 00-\(Hex.fixed(1))\(Hex.fixed(trace))-\(Hex.fixed(1))-\(isSampled ? "01" : "00")"]
    }

    private func withQueue(_ body: (RealGateway) async throws -> Void) async throws {
        try await RealGateway.with { gateway in
            try #require(try await gateway.call("PUT /topics/t", #"{"partitions":1}"#).status == "201")
            try #require(try await gateway.call("PUT /queues/q", #"{"topic":"t"}"#).status == "201")
            try await body(gateway)
        }
    }

    @Test func `a record gets a sampled trace however it enters, unless it has its own or no room`() async throws {
        try await withQueue { gateway in
            let own = "00-\(Hex.fixed(1))\(Hex.fixed(99))-\(Hex.fixed(1))-01"
            let full = (0..<WireLimits.recordHeadersMax).map { #""h\#($0)":"""# }.joined(separator: ",")
            let publish = "POST /topics/t/records"
            let cases: [(request: String, members: String, headers: [String], expected: UInt64?)] = [
                (publish, "", Self.header(1), 1),
                (publish, "", Self.header(2) + ["Idempotency-Key: k"], 2),
                (publish, #","delay_sec":0.01"#, Self.header(3), 3),
                ("POST /txn", #","topic":"t""#, Self.header(4), 4),
                ("POST /txn", #","topic":"t","delay_sec":0.01"#, Self.header(5), 5),
                (publish, #","delay_sec":0.01"#, Self.header(6, isSampled: false), nil),
                (publish, #","headers":{"traceparent":"\#(own)"}"#, Self.header(7), 99),
                (publish, #","delay_sec":0.01,"headers":{\#(full)}"#, Self.header(8), nil),
            ]
            for (index, one) in cases.enumerated() {
                let body = #"{"records":[{"value":\#(index)\#(one.members)}]}"#
                try #require(try await gateway.call(one.request, body, headers: one.headers).status == "200")
                await eventually("the record is appended") {
                    (try? await gateway.client.topic("t"))?.records == UInt64(index + 1)
                }
                let records = try await gateway.client.fetch("t", partition: 0, offset: Offset(index), waitMs: 0)
                    .records
                #expect(records.map { $0.record.trace?.trace.low } == [one.expected], "\(body)")
            }
        }
    }

    @Test func `a span leaves out the time that its client chose to wait`() async throws {
        try await withQueue { gateway in
            let lock = #"{"name":"l","owner":"o","ttl_sec":600,"wait_ms":2000}"#
            try #require(try await gateway.call("POST /lock/acquire", lock).status == "200")
            let node = try #require(gateway.client.cluster?.ringMembers.first).id
            let requests = [
                ("POST /queues/q/receive", #"{"wait_ms":2000}"#), ("POST /lock/acquire", lock),
                ("GET /topics/t/records?partition=0&wait_ms=2000", nil),
            ]
            for (index, (request, body)) in requests.enumerated() {
                _ = try await gateway.call(request, body, headers: Self.header(UInt64(index + 1)))
                var spans: [Span] = []
                await eventually("the request's span has arrived") {
                    spans =
                        (try? await gateway.client.spans(of: TraceID(high: 1, low: UInt64(index + 1)), at: node)) ?? []
                    return spans.contains { request.hasPrefix($0.name) }
                }
                #expect(
                    spans.contains {
                        $0.detail.hasSuffix("after waiting 2000 ms") || $0.detail.contains("after waiting 19")
                    }, "\(spans)")
                #expect(spans.allSatisfy { $0.durationUs < 1_000_000 }, "\(spans)")
            }
        }
    }
}
