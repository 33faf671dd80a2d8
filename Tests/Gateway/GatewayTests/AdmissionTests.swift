import HTTPTypes
import Testing

@testable import Gateway
@testable import GatewayTestKit

/// Every request passes the same checks in the same order, and gives back what it holds.
@Suite(.serialized, .timeLimit(.minutes(2))) struct AdmissionTests {
    private static let json = "Content-Type: application/json"

    /// A route with a callback and one with a task. No body follows the heads, so a check that waited for it would time out.
    @Test(arguments: ["PUT /kv/a", "POST /lock/acquire"])
    func loadAndRoleAreCheckedBeforeTheBody(call: String) async throws {
        try await withGateway({ $0.limits.requestsInFlightMax = 1 }) { port in
            let announced = [Self.json, "Content-Length: 11"]
            let stranger = try await HTTPExchange(port, call, headers: announced + ["Authorization: Basic no"])
            #expect(stranger.code == "invalid_token")

            let holder = try #require(HTTPSocket(port: port))
            let headers = (announced + ["Expect: 100-continue"]).joined(separator: "\r\n")
            holder.send("\(call) HTTP/1.1\r\nHost: localhost\r\n\(headers)\r\n\r\n")
            #expect(await holder.receive(until: "\r\n\r\n").contains(" 100 "))
            #expect(try await HTTPExchange(port, call, headers: announced).code == "overloaded")
            #expect(try await HTTPExchange(port, "GET /metrics").status == "200")

            holder.finish()
            #expect(try HTTPExchange(await holder.receive()).code == "incomplete_body")
            #expect(try await HTTPExchange(port, "GET /nope").status == "404")
        }
    }

    @Test func aStreamEndsWhenItsClientLeaves() async throws {
        let hasEnded = StreamEnd()
        var endless = GatewayExtension()
        endless.routes = [
            Route(.get, "/endless", .client, isStream: true) { _ in
                .events { writer in
                    defer { hasEnded.set() }
                    try await writer.send(Array("begun".utf8))
                    try await Task.sleep(for: .seconds(3_600))
                }
            }
        ]
        try await withGateway(extensions: { _ in [endless] }) { port in
            let socket = try #require(HTTPSocket(port: port))
            socket.send("GET /endless HTTP/1.1\r\nHost: localhost\r\n\r\n")
            #expect(await socket.receive(until: "begun\r\n").hasSuffix("\r\n\r\n5\r\nbegun\r\n"))
            socket.finish()
            #expect(await socket.receive() == "0\r\n\r\n")
            #expect(hasEnded.isSet)
        }
    }

    @Test func aClientThatSendsNoMoreGetsAllOfALargeResponse() async throws {
        let count = 8 << 20
        var large = GatewayExtension()
        large.routes = [
            Route(.get, "/large", .client) { _ in Response(status: .ok, body: Array(repeating: 0x78, count: count)) }
        ]
        try await withGateway(extensions: { _ in [large] }) { port in
            let socket = try #require(HTTPSocket(port: port))
            socket.send("GET /large HTTP/1.1\r\nHost: localhost\r\n\r\n")
            socket.finish()
            let received = await socket.receive().utf8.count
            #expect(received > count)
        }
    }
}
