import NodeCore
import StormoClient
import TestKit
import Testing
import Wire
import WireTransport

@testable import GatewayTestKit

/// Two clients of a real node, as two gateways would be, and a queue `q` on a topic `jobs`.
struct QueueClients: Sendable {
    let a: StormoClient
    let b: StormoClient

    /// Runs them for the time of `body`. Without a configuration it creates neither the queue nor its topic.
    static func with(
        _ configuration: QueueConfiguration? = QueueConfiguration(topic: "jobs"),
        topic: TopicConfiguration = TopicConfiguration(partitions: 1), _ body: (QueueClients) async throws -> Void
    ) async throws {
        try await RealNodes.with(1, { $1.partitions.topicReviewMs = 50 }) { nodes in
            let clients = ["a", "b"].map { name in
                StormoClient(
                    configuration: ClientConfiguration(
                        seeds: nodes.addresses, clusterName: "c", secret: [1], role: .tool, name: name), logger: quiet)
            }
            let running = clients.map { client in Task { try await client.run() } }
            defer { for task in running { task.cancel() } }
            for client in clients { try await client.waitUntilReady(timeoutMs: 20_000) }
            if let configuration {
                _ = try await clients[0].topic("jobs", creating: topic)
                #expect(try await clients[0].createQueue("q", configuration))
            }
            try await body(QueueClients(a: clients[0], b: clients[1]))
        }
    }

    /// Publishes texts to `jobs`. The part before a colon is the record's key.
    func publish(_ texts: [String]) async throws {
        let records = texts.map { text in
            let key = text.contains(":") ? Array(text.prefix { $0 != ":" }.utf8) : nil
            return Record(key: key, value: Array(text.utf8), timestampMs: 1)
        }
        try await a.publish("jobs", records)
    }

    /// Receives from `q` until it has `count` messages.
    func receive(_ count: Int, through client: StormoClient, ackWaitMs: UInt64? = nil) async throws -> [QueueMessage] {
        var messages: [QueueMessage] = []
        while messages.count < count {
            let more = try await client.receive(
                from: "q", max: count - messages.count, waitMs: 20_000, ackWaitMs: ackWaitMs)
            try #require(!more.isEmpty)
            messages += more
        }
        return messages
    }

    func info() async throws -> QueueInfo { try #require(try await b.queue("q")) }

    /// Starts a long receive through `b`, and returns once `b` has fetched in vain and waits.
    func waitingReceive() async -> Task<[QueueMessage], any Error> {
        let task = Task { try await b.receive(from: "q", waitMs: 60_000) }
        _ = try? await b.receive(from: "q", waitMs: 600)
        return task
    }

    func deadLetters() async throws -> [Record] {
        guard let topic = try await a.topic("q.dead") else { return [] }
        var records: [Record] = []
        for partition in topic.partitions {
            records += try await a.fetch("q.dead", partition: partition.index, offset: 0).records.map(\.record)
        }
        return records
    }
}

extension QueueMessage {
    var text: String { String(decoding: record.value, as: UTF8.self) }
}
