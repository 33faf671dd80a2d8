import HTTPTypes
import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

@Suite(.serialized, .timeLimit(.minutes(2))) struct LiveFeedTests {
    private func publish(_ gateway: RealGateway, _ values: [(key: String, json: String)]) async throws {
        for (key, json) in values {
            let record = Record(key: Array(key.utf8), value: Array(json.utf8), timestampMs: 0)
            try await gateway.client.publish("t", [record])
        }
    }

    private func open(_ gateway: RealGateway, _ target: String) async throws -> HTTPSocket {
        let socket = try gateway.begin("GET \(target)")
        #expect(await socket.receive(until: "retry: ").contains(" 200 "))
        return socket
    }

    /// A stream of the topic `t`, whose records are copies of each other if they have the same key.
    private func application(_ context: GatewayContext) -> [GatewayExtension] {
        let source = StreamSource(topic: "t", event: "e") { $0.key.map { String(decoding: $0, as: UTF8.self) } }
        let stream = context.stream("test", of: [source]) { () throws(ClientError) in
            _ = try await context.client.topic("t", creating: TopicConfiguration(partitions: 1, replicationFactor: 1))
        }
        var application = GatewayExtension()
        application.routes = [
            Route(.get, "/events", .client, isStream: true, touches: .everything) { try await stream.response(to: $0) }
        ]
        return [application]
    }

    @Test func `an application's stream omits copies and values that are not JSON`() async throws {
        try await RealGateway.with(extensions: application) { gateway in
            let stream = try await open(gateway, "/events")
            try await publish(gateway, [("a", "1"), ("a", "2"), ("b", "not JSON"), ("c", "3")])
            let text = await stream.receive(until: "data: 3")
            #expect(text.split(whereSeparator: \.isNewline).filter { $0.hasPrefix("data") } == ["data: 1", "data: 3"])
        }
    }

    @Test func `an application drops only a client that has stopped reading`() async throws {
        try await RealGateway.with({ $0.limits.streamQueueMax = 20 }, extensions: application) { gateway in
            let idle = try await open(gateway, "/events")
            let reading = try await open(gateway, "/events")
            let large = "\"\(String(repeating: "x", count: 60_000))\""
            var sent = 0
            try await eventually("the idle client is dropped", within: .seconds(90)) {
                sent += 1
                try await publish(gateway, [("k\(sent)", "[\(large),\(sent)]")])
                #expect(await reading.receive(until: ",\(sent)]").contains(",\(sent)]"))
                return try await gateway.call("GET /metrics").text.contains("stream_clients_dropped_total 1")
            }
            withExtendedLifetime(idle) {}
        }
    }

    @Test func `a quiet stream of one key learns the position past other keys`() async throws {
        try await RealGateway.with({ ($0.limits.streamCommentMs, $0.limits.watchPauseMs) = (50, 50) }) { gateway in
            _ = try await gateway.client.topic("t", creating: TopicConfiguration(partitions: 1, replicationFactor: 1))
            let stream = try await open(gateway, "/topics/t/stream?key=mine")
            try await publish(gateway, [("other", "1"), ("mine", "2"), ("mine-too", "3"), ("other", "4")])
            let text = await stream.receive(until: "-4\n\n")
            #expect(text.contains("-4\n\n") && text.ranges(of: "event: record").count == 1, "\(text)")
            #expect(text.contains(#""key":"mine","value":2"#), "\(text)")
        }
    }

    @Test func `streams leave connections for other requests`() async throws {
        try await RealGateway.with({ ($0.limits.connectionsMax, $0.limits.clientSharePercent) = (16, 100) }) {
            gateway in
            _ = try await gateway.client.topic("t", creating: TopicConfiguration(partitions: 1, replicationFactor: 1))
            var streams: [HTTPSocket] = []
            for _ in 0..<14 { streams.append(try await open(gateway, "/topics/t/stream")) }
            #expect(try await gateway.call("GET /watch").status == "503")
            #expect(try await gateway.call("GET /kv/absent").status == "404")
            streams.removeLast()
            try await eventually("a stream's place is free again") {
                await (try gateway.begin("GET /topics/t/stream")).receive(until: "\r\n\r\n").contains(" 200 ")
            }
            withExtendedLifetime(streams) {}
        }
    }
}
