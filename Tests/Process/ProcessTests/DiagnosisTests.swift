import Foundation
import Glibc
import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// Faults that leave every node alive and answering.
    @Suite struct DiagnosisTests {
        @Test func `a node that is paused part of every second is named, with the flapping that it causes`()
            async throws
        {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                _ = try await client.topic("t", creating: TopicConfiguration(partitions: 6, replicationFactor: 3))
                try await cluster.waitUntilPartitionsAreInSync(client)
                let node = cluster[2]
                let pausing = Task {
                    while !Task.isCancelled {
                        node.signal(SIGSTOP)
                        try? await Task.sleep(for: .milliseconds(500))
                        node.signal(SIGCONT)
                        try? await Task.sleep(for: .milliseconds(500))
                    }
                }
                defer { pausing.cancel() }
                // An idle partition rests, and does not notice a follower's pauses.
                let publishing = Task {
                    let records = (UInt8(0)..<32).map { Record(key: [$0], value: [], timestampMs: 1) }
                    while (try? await Task.sleep(for: .milliseconds(50))) != nil {
                        _ = await client.publishEach("t", records)
                    }
                }
                defer { publishing.cancel() }
                try await cluster.expectStatus(1, "problem: n3 was paused", "problem: the in-sync sets of", within: 60)
            }
        }

        @Test func `a deleted data directory is reported, and a refused operation is audited as refused`() async throws
        {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                for (command, line) in [
                    ("ring add nobody", "asked to change the ring: add nobody: refused"),
                    ("member forget n1", "asked to forget the member n1: refused"),
                ] {
                    let refused = try await cluster.command(command)
                    #expect(refused.code != 0, "\(refused)")
                    try await eventually("the audit log has: \(line)", cluster.running) {
                        (0..<3).contains { cluster[$0].log.contains(line) }
                    }
                }
                try FileManager.default.removeItem(atPath: cluster.data(2))
                try await cluster.expectStatus(1, "the data directory of n3 was deleted")
            }
        }
    }
}
