import Foundation
import Glibc
import StormoClient
import Testing
import Wire

@testable import Stormo

extension ProcessTests {
    @Suite struct ClusterTests {
        private func text(_ value: VersionedValue?) -> String? {
            value.map { String(decoding: $0.value, as: UTF8.self) }
        }

        @Test func `three nodes found a cluster that answers through every one of them`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                #expect(client.cluster?.ring?.members.map(\.name).sorted() == ["n1", "n2", "n3"])
                #expect(client.cluster?.ring?.replicas == 3)

                var clients: [StormoClient] = []
                for seed in cluster.seeds { clients.append(try await cluster.client(seeds: [seed])) }
                for (index, writer) in clients.enumerated() {
                    let key = Key("key/\(index)")
                    let put = try await writer.put(key, Array("one".utf8))
                    for reader in clients {
                        let found = try await reader.get(key)
                        #expect(text(found) == "one")
                        #expect(found?.version == put.version)
                    }
                    let version = try #require(put.version)
                    let other = clients[(index + 1) % clients.count]
                    let changed = try await other.compareAndSet(key, Array("two".utf8), if: .version(version))
                    #expect(changed.applied)
                    let refused = try await writer.compareAndSet(key, Array("three".utf8), if: .version(version))
                    #expect(!refused.applied)
                    #expect(text(VersionedValue(refused.current)) == "two")
                    #expect(try await !writer.compareAndSet(key, Array("four".utf8), if: .absent).applied)

                    // Each node holds a copy of its own: the factor is three.
                    for member in try #require(writer.cluster?.ring).members {
                        try await eventually("\(member.name) has its copy", cluster.running) {
                            guard case .value(let copy)? = try await writer.localCopy(key, at: member.id)?.content
                            else { return false }
                            return copy == Array("two".utf8)
                        }
                    }
                }
                let listed = try await clients[2].scan(prefix: Array("key/".utf8))
                #expect(listed.items.map(\.key.description) == ["key/0", "key/1", "key/2"])

                #expect(try await clients[1].delete(Key("key/0")).applied)
                for reader in clients { #expect(try await reader.get(Key("key/0")) == nil) }
                #expect(try await clients[0].compareAndSet(Key("key/0"), [1], if: .absent).applied)
            }
        }

        @Test func `locks, expiry, pages and the command line work against real nodes`() async throws {
            try await TestCluster.with { cluster, client in
                let lock = try await client.acquire("crane", owner: "a", ttlMs: 10_000)
                let token = try #require(lock.version)
                #expect(lock.applied)
                #expect(try await !client.acquire("crane", owner: "b", ttlMs: 10_000).applied)
                #expect(try await client.renew("crane", token: token, ttlMs: 10_000).applied)
                #expect(try await client.release("crane", token: token).applied)
                #expect(try await !client.renew("crane", token: token, ttlMs: 10_000).applied)
                let next = try await client.acquire("crane", owner: "b", ttlMs: 1_000)
                #expect(try #require(next.version) > token)
                try await eventually("the lock of a silent owner lapses", within: 10, cluster.running) {
                    try await client.acquire("crane", owner: "c", ttlMs: 1_000).applied
                }

                try await client.put(Key("short"), [1], ttlMs: 1_000)
                #expect(try await client.get(Key("short"))?.expiryMs != nil)
                try await eventually("the value expires", within: 10, cluster.running) {
                    try await client.get(Key("short")) == nil
                }

                for number in 100..<150 { try await client.put(Key("page/\(number)"), Array("\(number)".utf8)) }
                for isDescending in [false, true] {
                    var names: [String] = []
                    var after: [UInt8]? = []
                    while let from = after {
                        let page = try await client.scan(
                            prefix: Array("page/".utf8), after: from, limit: 7, isDescending: isDescending)
                        #expect(page.items.count <= 7)
                        names += page.items.map(\.key.description)
                        after = page.resumeAfter
                    }
                    let expected = (100..<150).map { "page/\($0)" }
                    #expect(names == (isDescending ? expected.reversed() : expected))
                }

                try await cluster.waitUntilReady(client)
                let seeds = ["--seeds", cluster.seeds.joined(separator: ",")]
                let status = try await runStormo(["status"] + seeds, in: cluster.directory)
                #expect(status.code == 0 && status.output.contains("3 of 3 nodes alive"), "\(status.output)")
                let get = try await runStormo(["kv", "get", "page/100"] + seeds, in: cluster.directory)
                #expect(get.code == 0 && get.output == "100\n", "\(get.output)")
                let none = try await runStormo(["kv", "get", "page/none"] + seeds, in: cluster.directory)
                #expect(none.code == 1 && none.output == "stormo: there is no key \"page/none\"\n", "\(none.output)")
            }
        }

        /// The times suit a slow machine. Evidence expires before a full suspicion ends, so the line shows that it was used.
        @Test func `a killed node is found stopped, and one that hangs is not`() async throws {
            var places = try NodePlace.loopback(4)
            for index in places.indices {
                places[index].arguments = ["--probe-interval", "1s", "--probe-timeout", "1s", "--suspicion", "8"]
            }
            try await TestCluster.with(places, in: TestDirectory()) { cluster, client in
                try await cluster.waitUntilReady(client)
                _ = try await cluster.waitUntilLinked(client)
                try await cluster[3].killNow()
                try await eventually("n4 is dead", cluster.running) { cluster[0].log.contains("n4 is dead") }
                cluster[2].signal(SIGSTOP)
                try await eventually("n3 is dead", within: 60, cluster.running) {
                    cluster[0].log.contains("n3 is dead")
                }
                let findings = cluster[0].log.split(separator: "\n").filter { $0.contains("refuses connections") }
                #expect(findings.count == 1 && findings.allSatisfy { $0.contains("n4 at") }, "\(findings)")
            }
        }

        @Test func `a topic is never seen half made`() async throws {
            try await TestCluster.with { cluster, client in
                let observer = try await cluster.client(seeds: [cluster.seeds[2]])
                for number in 0..<20 {
                    let name = "topic-\(number)"
                    let made = SideTask { try await client.topic(name, creating: TopicConfiguration(partitions: 8)) }
                    var seen: [Int] = []
                    try await eventually("\(name) is seen", cluster.running) {
                        guard let topic = try await observer.topic(name) else { return false }
                        seen.append(topic.partitions.count)
                        return true
                    }
                    #expect(seen == [8])
                    #expect(try await made.value?.partitions.map(\.index) == Array(0..<8))
                }
            }
        }

        @Test func `a stopped cluster goes on with everything when it is started again`() async throws {
            try await TestCluster.with { cluster, client in
                let load = Load(client)
                try await load.progress(cluster)
                await load.stop()
                for process in cluster.running { process.signal(SIGTERM) }
                for process in cluster.running {
                    #expect(try await process.waitForExit() == .code(0), "\(process.logTail())")
                    #expect(process.log.contains("has stopped, everything is on disk"))
                }
                for index in 0..<3 { try cluster.start(index) }
                let again = try await cluster.client()
                try await cluster.waitUntilReady(again)
                try await load.expectNothingLost(again, cluster)

                // The check itself can fail: it notices a single key that is gone.
                let first = try #require(try await again.scan(prefix: Array("load/put/".utf8), limit: 1).items.first)
                try await again.delete(first.key)
                await withKnownIssue { try await load.expectNothingLost(again, cluster) }

                let more = Load(again)
                try await more.progress(cluster)
                await more.stop()
            }
        }
    }
}
