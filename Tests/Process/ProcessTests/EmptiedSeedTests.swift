import Foundation
import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// Nodes that come back without their data, and are enough by their settings to bootstrap a cluster.
    @Suite struct EmptiedSeedTests {
        /// The first `count` nodes bootstrap and are emptied later. One alone is its only seed; two have the third as a seed too.
        @Test(arguments: [1, 2])
        func `emptied seeds join the ring that the others still have`(count: Int) async throws {
            var places = try NodePlace.loopback(3)
            let addresses = places.map { "127.0.0.1:\($0.port)" }
            for index in places.indices { places[index].seeds = count == 1 ? [addresses[0]] : addresses }
            try await TestCluster.with(places, initialMembers: count, in: TestDirectory()) { cluster, client in
                for index in count..<3 {
                    try cluster.start(index)
                    try await eventually("n\(index + 1) is added", cluster.running) {
                        try await cluster.command("ring add n\(index + 1) --wait").code == 0
                    }
                }
                try await cluster.waitUntilReady(client, nodes: ["n1", "n2", "n3"])
                let ring = try #require(client.cluster?.ring)
                await cluster.disconnect(client)
                for index in 0..<count {
                    try await cluster[index].killNow()
                    try FileManager.default.removeItem(atPath: cluster.data(index))
                }
                for index in 0..<count { try cluster.start(index) }
                for index in 0..<count {
                    let found = try await cluster.client(seeds: [addresses[index]]).cluster?.ring
                    #expect(found?.clusterID == ring.clusterID, "\(cluster[index].logTail())")
                }
            }
        }
    }
}
