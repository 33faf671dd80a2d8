import HTTPTypes
import JSON
import NodeCore
import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// What a client sees beyond a limit.
@Suite struct PassedLimitsTests {
    @Test func `a prefix gets 503 while the nodes are full, and is served once another has closed`() async throws {
        let oneWatch = { (_: Int, limits: inout CoreLimits) in
            limits.watches.watchesMax = 1
            // A loaded machine must not make the open watch look unused.
            limits.watches.watchTickMs = 300
        }
        try await RealNodes.with(1, oneWatch) { nodes in
            try await withGateway(seeds: nodes.addresses) { port in
                func open(_ target: String) throws -> HTTPSocket {
                    let socket = try #require(HTTPSocket(port: port))
                    socket.send("GET \(target) HTTP/1.1\r\nHost: localhost\r\n\r\n")
                    return socket
                }
                let first = try open("/watch?prefix=a&synced=true")
                #expect(await first.receive(until: "event: synced").contains("event: synced"))
                let refused = try await HTTPExchange(port, "GET /watch?prefix=b")
                #expect(refused.status == "503" && refused.text.contains("1 prefixes are watched"))
                // Single keys and locks are no prefixes.
                for (target, event) in [
                    ("/watch?key=b&synced=true", "event: synced"), ("/lock/watch?name=b", "event: free"),
                ] {
                    #expect(try await open(target).receive(until: event).contains(event))
                }
                first.finish()
                await eventually("the closed watch gives way") {
                    await (try? open("/watch?prefix=b"))?.receive(until: "\r\n").contains(" 200 ") == true
                }
            }
        }
    }

    @Test func `a retry learns that its response was too large to store`() async throws {
        var large = GatewayExtension()
        large.routes = [
            Route(.post, "/large", .client) { _ in
                Response(status: .created, body: Array(repeating: 0x78, count: 701 << 10))
            }
        ]
        try await RealGateway.with(extensions: { _ in [large] }) { gateway in
            #expect(try await gateway.call("POST /large", "{}", headers: ["Idempotency-Key: k"]).status == "201")
            let retry = try await gateway.call("POST /large", "{}", headers: ["Idempotency-Key: k"])
            #expect(
                retry.code == "outcome_unknown" && retry.text.contains("status 201, but its response was over 700 KiB"))
        }
    }

    @Test func `the list of events says how many it omits`() async throws {
        try await RealGateway.with { gateway in
            for name in ["a", "b"] { _ = try await gateway.call("PUT /topics/\(name)", #"{"partitions":1}"#) }
            let none = JSONValue.number(JSONNumber(checked: "0"))
            #expect(try await gateway.call("GET /cluster/events").body?["omitted"] == none)
            let cut = try await gateway.call("GET /cluster/events?limit=1")
            #expect(try #require(cut.body?["omitted"]) != none && cut.text.ranges(of: #""level":"#).count == 1)
        }
    }

    @Test func `a crowd of new clients is admitted and frees no throttled one`() {
        var table = BucketTable<Int>(capacity: 20, of: "test", logger: nil)
        func admits(_ client: Int) -> Bool {
            table.take(for: client, startingWith: TokenBucket(perSecond: 1, capacity: 3), nowMs: 0) == nil
        }
        #expect([0, 0, 0, 0].map(admits) == [true, true, true, false])
        for client in 1...200 { #expect(admits(client) && !admits(0) && table.count <= 20) }
    }
}
