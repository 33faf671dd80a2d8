import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// Streams and retries on topics whose logs have a past, against a node that really runs.
@Suite(.serialized, .timeLimit(.minutes(5))) struct RestoredTopicTests {
    @Test func `a stream resumes the position of a saved topic up to the saved end`() async throws {
        try await QueueClients.with(nil) { clients in
            let (saved, older) = (TopicID(7), TopicID(6))
            let origin = TopicOrigin(.init(id: saved, offsets: [1..<4]), earlier: [.init(id: older, offsets: [0..<3])])
            try await clients.a.reserveTopic("jobs", TopicConfiguration(partitions: 1), origin: origin)
            try await clients.publish((0..<6).map { "\($0)" })
            let present = try await clients.a.alterTopic("jobs", .init(partitions: 1, retentionMs: 0)).id
            try await withGateway(seeds: clients.a.configuration.seeds) { port in
                await eventually("the gateway is ready") {
                    (try? await HTTPExchange(port, "GET /ready").status) == "200"
                }
                func id(_ topic: TopicID, _ offset: Offset) -> String {
                    StreamPosition(incarnation: StreamPosition.incarnation(of: [topic]), offsets: [[offset]]).text
                }
                let cases: [(topic: TopicID, given: Offset, resumed: Offset, isReset: Bool)] = [
                    (saved, 2, 2, false), (saved, 4, 4, false), (saved, 5, 4, true), (saved, 0, 1, true),
                    (older, 3, 3, false), (older, 4, 3, true), (TopicID(5), 2, 0, true),
                ]
                for (topic, given, resumed, isReset) in cases {
                    let stream = try #require(HTTPSocket(port: port))
                    stream.send(
                        "GET /topics/jobs/stream HTTP/1.1\r\nHost: localhost:\(port)\r\nLast-Event-ID: \(id(topic, given))\r\n\r\n"
                    )
                    let text = await stream.receive(until: "id: \(id(present, 6))")
                    let first = text.split(whereSeparator: \.isNewline).first { $0.hasPrefix("id: ") }
                    #expect(
                        first == "id: \(id(present, resumed))" && text.contains("event: reset") == isReset, "\(text)")
                    #expect(text.contains("event: position") != isReset, "\(text)")
                }
            }
        }
    }

    @Test func `a primary says up to when it may have forgotten producers`() async throws {
        try await QueueClients.with { clients in
            try await clients.publish(["a"])
            let appendedMs = try await clients.a.find("jobs", partition: 0, .earliest).appendedMs
            let forgottenMs = try await clients.a.find("jobs", partition: 0, LostPublish.forgottenQuery).appendedMs
            #expect((1..<appendedMs).contains(forgottenMs))
        }
    }
}
