import Testing

@testable import Gateway
@testable import GatewayTestKit

/// Which bodies are taken for JSON, and what is said of the others.
@Suite(.serialized) struct RequestBodyTests {
    private static let json = "Content-Type: application/json"

    @Test func encodedBodiesAreRefusedByName() async throws {
        try await withGateway { port in
            for encoding in ["gzip", "Deflate", "gzip, br"] {
                let answer = try await HTTPExchange(
                    port, "PUT /kv/a", headers: [Self.json, "Content-Encoding: \(encoding)"], body: [0x1F, 0x8B, 0x08])
                #expect(answer.status == "415" && answer.code == "unsupported_encoding", "\(answer.text)")
                #expect(answer.text.contains(encoding.lowercased()))
                #expect(answer.headers.contains("accept-encoding: identity"))
            }
        }
    }

    @Test func `a body with more values than can be stored is refused before its tree is built`() async throws {
        try await RealGateway.with { gateway in
            func zeros(_ count: Int) -> String { "[" + String(repeating: "0,", count: count - 1) + "0]" }
            let counts = [
                "PUT /kv/a": 600_000, "POST /topics/t/records": 600_000, "POST /txn": 600_000,
                "POST /kv/cas": 1_100_000,
            ]
            for (request, count) in counts {
                let refusal = try await gateway.call(request, zeros(count))
                #expect(refusal.status == "413" && refusal.text.contains("\(count + 1) JSON values"), "\(refusal.text)")
            }
            // The densest value that fits, more often than the memory for trees would allow at once.
            for _ in 0..<4 {
                #expect(try await gateway.call("PUT /kv/a", #"{"value":\#(zeros(524_287))}"#).status == "200")
            }
            #expect(try await gateway.call("PUT /kv/a", zeros(50_000) + "x").code == "malformed_json")
        }
    }

    @Test func whatEditorsAndShellsAddIsNoFault() async throws {
        try await withGateway { port in
            let body = Array(#"{"value":1}"#.utf8)
            // No cluster answers this gateway: what is taken ends with 503.
            for (type, mark, encoding) in [
                (Self.json, [], "identity"), (Self.json, [0xEF, 0xBB, 0xBF], ""),
                ("\(Self.json); charset=UTF8", [], ""),
                ("\(Self.json);charset=\"utf-8\"", [], ""),
            ] as [(String, [UInt8], String)] {
                let headers = [type] + (encoding.isEmpty ? [] : ["Content-Encoding: \(encoding)"])
                let answer = try await HTTPExchange(port, "PUT /kv/a", headers: headers, body: mark + body)
                #expect(answer.status == "503", "\(type) \(mark): \(answer.text)")
            }
            let wide: [UInt8] = [0xFF, 0xFE] + body.flatMap { [$0, 0] as [UInt8] }
            let answer = try await HTTPExchange(port, "PUT /kv/a", headers: [Self.json], body: wide)
            #expect(answer.code == "malformed_json" && answer.text.contains("UTF-16"), "\(answer.text)")
        }
    }
}
