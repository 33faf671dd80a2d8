import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

struct WaitingReadTests {
    private static let read = "POST /kv/batch/read"

    private static func awaitWaiting(_ count: Int, at gateway: RealGateway) async throws {
        try await eventually("\(count) requests wait") {
            try await gateway.call("GET /metrics").text.contains("\nstormo_gateway_requests_waiting \(count)\n")
        }
    }

    @Test(arguments: [true, false])
    func `a read waits for a write through this gateway or past it`(isThroughGateway: Bool) async throws {
        try await RealGateway.with { gateway in
            try await gateway.client.put(Key("a"), Array("1".utf8))
            let version = try #require(await gateway.client.get(Key("a"))).version
            let known = #""keys":["a","b"],"versions":["\#(version)",null]"#
            #expect(try await gateway.call(Self.read, #"{\#(known),"wait_ms":20}"#).text.contains("key_not_found"))
            let text = SideTask { try await gateway.call(Self.read, #"{\#(known),"wait_ms":10000}"#).text }
            try await Self.awaitWaiting(1, at: gateway)
            if isThroughGateway {
                _ = try await gateway.call("PUT /kv/b", #"{"value":22}"#)
            } else {
                try await gateway.client.put(Key("b"), Array("22".utf8))
            }
            #expect(try await text.value.contains(#""value":22"#))
            try await Self.awaitWaiting(0, at: gateway)
        }
    }

    @Test func `a wait needs a bound, a version of each key, and its grant`() async throws {
        try await RealGateway.with({ $0.limits.accountsMs = 20 }) { gateway in
            for (members, cause) in [
                (#""wait_ms":1"#, "versions"), (#""versions":[null]"#, "wait_ms"),
                (#""versions":[null],"wait_ms":10001"#, "10000"),
                (#""versions":[],"wait_ms":1"#, "found 0"), (#""versions":[1],"wait_ms":1"#, "versions[0]"),
            ] {
                let response = try await gateway.call(Self.read, #"{"keys":["a"],\#(members)}"#)
                #expect(response.status == "422" && response.text.contains(cause), "\(response.text)")
            }
            let team = try await gateway.account("team", "read:key:a")
            #expect(
                try await team.call(Self.read, #"{"keys":["a","b"],"versions":[null,null],"wait_ms":1}"#).status
                    == "403")
        }
    }
}
