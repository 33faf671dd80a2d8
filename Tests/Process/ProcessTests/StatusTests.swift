import Glibc
import StormoClient
import Synchronization
import Testing
import Wire

extension ProcessTests {
    /// What operators read is true, and what they are advised to do helps.
    @Suite struct StatusTests {
        @Test func `a reinstalled host takes its place again by the command that status names`() async throws {
            let directory = try TestDirectory()
            try await TestCluster.with(NodePlace.loopback(3), in: directory) { cluster, client in
                try await cluster.waitUntilReady(client)
                for number in 0..<50 { try await client.put(Key("k/\(number)"), [1]) }
                try await cluster[2].killNow()
                try await cluster.expectStatus(1, "n3 is dead")
                // The same host, with the same name and address, and an empty disk.
                cluster.places.withLock { $0[2].data = directory.newPath("n3") }
                try cluster.start(2)
                let answer = try await cluster.expectStatus(
                    1, "is new on the host of n3: run 'stormo ring replace n3 n3'")
                #expect(!answer.contains("ring add"))
                try await eventually("the node reports the same", cluster.running) {
                    cluster[2].log.contains("stormo ring replace n3 n3")
                }
                let replaced = try await cluster.command("ring replace n3 n3 --wait")
                #expect(replaced.code == 0, "\(replaced)")
                try await cluster.expectStatus(0, "3 of 3 nodes alive")
                for number in 0..<50 { #expect(try await client.get(Key("k/\(number)"))?.value == [1]) }
            }
        }

        @Test func `a node that has moved is shown where it is now, and everyone finds it`() async throws {
            try await TestCluster.with(NodePlace.loopback(3), in: TestDirectory()) { cluster, client in
                try await cluster.waitUntilReady(client)
                let gateway = try NodePlace.loopback(1)[0]
                try await cluster.waitUntilReady(try cluster.startGateway(gateway), at: gateway)
                let seeds = cluster.seeds
                // One after the other, until none of the seeds leads anywhere. Each is started with the outdated list.
                for index in 0..<3 {
                    cluster[index].signal(SIGTERM)
                    _ = try await cluster[index].waitForExit()
                    let port = try FreePorts.take(1)[0]
                    cluster.places.withLock { places in
                        places[index].port = port
                        places[index].seeds = seeds
                    }
                    try cluster.start(index)
                    let address = "127.0.0.1:\(port)"
                    try await cluster.expectStatus(0, "3 of 3 nodes alive", address)
                    let ring = try await cluster.command("ring")
                    #expect(ring.code == 0 && ring.output.contains(address), "\(ring)")
                    try await eventually("the gateway reports the new address", cluster.running) {
                        let info = try await cluster.http(gateway).call("GET", "/sharding/info").json
                        return info["nodes"].items.contains { $0["address"].text == address }
                    }
                }
                try await client.put(Key("k"), [1])
            }
        }

        /// A command knows one node at first, and asks all.
        @Test func `any one seed is enough to know how everything is`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let configuration = TopicConfiguration(partitions: 12, replicationFactor: 3)
                let topic = try #require(try await client.topic("t", creating: configuration))
                #expect(topic.partitions.allSatisfy { $0.extent != nil }, "each partition has its primary by now")
                for seed in cluster.seeds {
                    let status = try await runStormo(["status", "--seeds", seed], in: cluster.directory)
                    #expect(status.code == 0 && status.output.contains("3 of 3 nodes alive"), "\(status.output)")
                }
            }
        }

        @Test func `a first node reports whom it waits for`() async throws {
            let directory = try TestDirectory()
            let places = try NodePlace.loopback(3)
            let seeds = places.map { "127.0.0.1:\($0.port)" }
            let node = try StormoProcess(
                "n1",
                [
                    "node", "--name", "n1", "--listen", seeds[0], "--seeds", seeds.joined(separator: ","),
                    "--bootstrap-expect", "3", "--data", directory.newPath("n1"),
                ], log: directory.newPath("n1.log"))
            try await eventually("it reports so twice", [node]) {
                let lines = node.log.split(separator: "\n").filter {
                    $0.contains("n1 waits for 2 of 3 initial members")
                }
                return lines.count >= 2 && lines.allSatisfy { $0.contains(seeds[1]) && $0.contains(seeds[2]) }
            }
        }
    }
}
