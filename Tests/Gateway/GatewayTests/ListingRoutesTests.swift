import StormoClient
import TestKit
import Testing
import Wire

@testable import GatewayTestKit

@Suite struct ListingRoutesTests {
    @Test func `metrics have every group, and queues are paged by name`() async throws {
        try await RealGateway.with { gateway in
            let client = gateway.client
            _ = try await client.topic("t", creating: TopicConfiguration(partitions: 1))
            try await client.publish("t", [Record(value: "job")])
            for number in 0..<60 { try await client.seek(group: "g\(number)", topic: "t", to: .earliest) }
            let names = ["a", "a-1", "a-2", "a-3", "a-4", "a.b", "a0", "b"]
            for name in names { _ = try await client.createQueue(name, QueueConfiguration(topic: "t")) }

            await eventually("the scrape is complete") {
                let lines = ((try? await gateway.call("GET /metrics").text) ?? "").split(separator: "\n")
                return ["group_lag_records", "queue_ready_messages", "listing_complete"].map { metric in
                    lines.count { $0.hasPrefix("stormo_\(metric){") && $0.hasSuffix(" 1") }
                } == [60, 8, 2]
            }
            for (after, next) in zip([""] + names, names) {
                #expect(try await client.queues(after: after, limit: 1).map(\.name) == [next])
            }
            #expect(
                try await client.queueConfigurations(prefix: "a-", after: "a-2", limit: 9).map(\.name) == [
                    "a-3", "a-4",
                ])
            #expect(try await client.queueConfigurations(prefix: "a-", limit: 1).map(\.name) == ["a-1"])
            #expect(try await client.queueConfigurations(prefix: "a", after: "b", limit: 1).isEmpty)
        }
    }
}
