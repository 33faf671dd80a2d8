import Glibc
import StormoClient
import Testing
import Wire

@testable import Stormo

extension ProcessTests {
    /// Six nodes on three hosts of one zone, under a load of keys and records.
    @Suite(.enabled(if: VirtualNetwork.obstacle == nil, Comment(rawValue: VirtualNetwork.obstacle ?? "")))
    struct HostLossTests {
        @Test func `six nodes lose a host under load, and no write`() async throws {
            let directory = try TestDirectory()
            let network = try await VirtualNetwork(hosts: 3, in: directory)
            let places = NodePlace.hosts(of: network).enumerated().flatMap { index, host in
                (1...2).map { number in
                    var place = host
                    place.name = number == 1 ? "h\(index + 1)" : "h\(index + 1)@\(number)"
                    place.port += number - 1
                    return place
                }
            }
            try await TestCluster.with(places, in: directory) { cluster, client in
                try await cluster.waitUntilReady(client)
                var accesses: [any KeyAccess] = []
                for number in 1...3 {
                    accesses.append(WireKeys(name: "wire \(number)", client: try await cluster.client()))
                }
                let keys = KeyLoad(accesses)
                let records = try await TopicLoad(cluster, partitions: 6, producers: 1)
                func progress() async throws {
                    try await keys.progress(cluster, 30, within: 60)
                    try await records.progress(cluster, within: 60)
                }
                try await progress()
                let drained = try await cluster.command("node drain h2 --wait 30s")
                #expect(drained.code == 0, "\(drained.output)")

                // The host goes without a word, and its disks never come back.
                network.sever([2], from: [0, 1, 3])
                for index in [2, 3] { cluster[index].signal(SIGKILL) }
                try await progress()
                try await cluster.expectStatus(1, "the host h2 is down, with all its 2 nodes", within: 60)
                let refused = try await cluster.command("node drain h1 --dry-run")
                #expect(refused.code == 1 && refused.output.contains("h2, h2@2 must work first"), "\(refused.output)")
                try await progress()

                await keys.stop()
                await records.stop()
                try await keys.history.expectLinearizable([WireKeys(name: "a client", client: client)], cluster.running)
                try await records.expectNothingWrong(cluster, client)
                print("    \(keys.history.summary)")
            }
        }
    }
}
