import StormoClient
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

struct PartitionQuotaTests {
    private static func configure(_ configuration: inout GatewayConfiguration) {
        configuration.limits.accountsMs = 20
        configuration.managedTopics.partitionsMax = 8
    }

    private static func owning(_ topic: String) -> String {
        #"{"topic":"\#(topic)","owns_topic":true,"dead_letter_topic":"shop.dead"}"#
    }

    /// Sends the bodies to their paths concurrently, and returns the sorted statuses.
    private func put(_ bodies: [String: String], as team: LimitedAccount) async throws -> [String] {
        try await withThrowingTaskGroup(of: String.self) { group in
            for (path, body) in bodies { group.addTask { try await team.call("PUT \(path)", body).status } }
            var statuses: [String] = []
            for try await status in group { statuses.append(status) }
            return statuses.sorted()
        }
    }

    @Test func `concurrent topics and queues share one quota`() async throws {
        try await RealGateway.with(Self.configure) { gateway in
            let team = try await gateway.account("team", "manage:topic:shop.*", "write:topic:shop.*", "manage:queue:*")
            let bodies = [
                "/topics/shop.a": #"{"partitions":8}"#, "/topics/shop.b": #"{"partitions":8}"#,
                "/queues/c": Self.owning("shop.c"), "/queues/d": Self.owning("shop.d"),
            ]
            #expect(try await put(bodies, as: team) == ["201", "403", "403", "403"])
            #expect(try await put(bodies, as: team) == ["200", "403", "403", "403"])
        }
    }

    @Test func `the grants of an owning queue create a brief topic, and change none`() async throws {
        try await RealGateway.with(Self.configure) { gateway in
            let team = try await gateway.account("team", "write:topic:shop.*", "write:queue:shop.*")
            let brief = #"{"partitions":2,"retention_ms":3600000}"#
            #expect(try await gateway.call("PUT /topics/shop.old", #"{"partitions":2}"#).status == "201")
            for status in ["201", "200"] { #expect(try await put(["/topics/shop.a": brief], as: team) == [status]) }
            let refused = [
                "/topics/shop.a": #"{"partitions":3}"#, "/topics/shop.old": brief, "/topics/other": brief,
                "/topics/shop.b": "{}",
                "/topics/shop.c": #"{"retention_ms":3600001}"#,
                "/topics/shop.d": #"{"partitions":9,"retention_ms":1000}"#,
            ]
            #expect(try await Set(put(refused, as: team)) == ["403"])
            #expect(
                try await gateway.client.topics().map(\.configuration.retentionMs) == [
                    3_600_000, TopicConfiguration().retentionMs,
                ])
        }
    }

    @Test func `concurrent changes succeed as far as they fit`() async throws {
        try await RealGateway.with(Self.configure) { gateway in
            let team = try await gateway.account("team", "manage:topic:shop.*")
            #expect(try await gateway.call("PUT /topics/other", #"{"partitions":9}"#).status == "201")
            let small = Dictionary(uniqueKeysWithValues: (1...4).map { ("/topics/shop.\($0)", #"{"partitions":1}"#) })
            #expect(try await put(small, as: team) == ["201", "201", "201", "201"])
            let larger = small.mapValues { _ in #"{"partitions":3}"# }
            #expect(try await put(larger, as: team) == ["200", "200", "403", "403"])
        }
    }

    @Test func `a queue's managed topic counts until the queue is deleted`() async throws {
        try await RealGateway.with(Self.configure) { gateway in
            let team = try await gateway.account(
                "team", "manage:topic:shop.*", "write:topic:*", "write:queue:*", "write:lock:*")
            #expect(try await team.call("PUT /queues/a", Self.owning("shop.a")).status == "201")
            #expect(try await team.call("PUT /queues/b", Self.owning("shop.b")).text.contains("16 partitions"))
            #expect(try await team.call("PUT /queues/c", Self.owning("unmanaged")).status == "201")
            #expect(try await team.call("DELETE /queues/a").status == "204")
            #expect(try await team.call("PUT /queues/b", Self.owning("shop.b")).status == "201")
            let lock = #"{"name":"gateway/partitions/other-team","owner":"team"}"#
            #expect(try await team.call("POST \("/lock/acquire")", lock).status == "403")
        }
    }
}
