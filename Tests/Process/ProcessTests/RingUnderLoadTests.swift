import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// Nodes join, leave and are replaced while keys are in use: nobody notices.
    @Suite struct RingUnderLoadTests {
        @Test func `a node is added and another removed under load`() async throws {
            try await KeyScene.with(NodePlace.loopback(4), initialMembers: 3, in: TestDirectory()) { scene in
                let cluster = scene.cluster
                try cluster.start(3)
                var ring = ["n1", "n2", "n3"]
                for round in 0..<TestLength.rounds(1, long: 4) {
                    // Whoever has left, and runs on without keys, is the next that is added.
                    let (added, removed) = ("n\((round + 3) % 4 + 1)", "n\(round % 4 + 1)")
                    try await expectUnnoticed("adding \(added)", scene) {
                        try await change(.add(added), in: scene)
                        ring.append(added)
                        try await cluster.waitUntilReady(scene.client, nodes: ring, within: 60)
                    }
                    try await expectUnnoticed("removing \(removed)", scene) {
                        try await change(.remove(removed), in: scene)
                        ring.removeAll { $0 == removed }
                        try await cluster.waitUntilReady(scene.client, nodes: ring, within: 60)
                    }
                }
            }
        }

        @Test func `a killed node is replaced under load`() async throws {
            try await KeyScene.with(NodePlace.loopback(4), initialMembers: 3, in: TestDirectory()) { scene in
                let cluster = scene.cluster
                scene.load.history.resetGaps()
                try await cluster[1].killNow()
                try await scene.expectRecovery(after: "kill -9 of n2")
                try await eventually("the killed node is called dead", cluster.running) {
                    scene.client.cluster?.members.contains { $0.identity.name == "n2" && $0.state == .dead } ?? false
                }
                try cluster.start(3)
                try await expectUnnoticed("replacing n2 by n4", scene) {
                    try await change(.replace("n2", with: "n4"), in: scene)
                    try await cluster.waitUntilReady(scene.client, nodes: ["n1", "n3", "n4"], within: 60)
                }
                // The new node counts: without one of the old ones there is still a majority.
                scene.load.history.resetGaps()
                try await cluster[0].killNow()
                try await scene.expectRecovery(after: "kill -9 of n1 after the replacement")
                try cluster.start(0)
                try await cluster.waitUntilReady(scene.client, nodes: ["n1", "n3", "n4"])
            }
        }

        /// Keys are written to the same disks that the new node gets all these records on.
        @Test(.enabled(if: PreloadedLibrary.obstacle == nil, Comment(rawValue: PreloadedLibrary.obstacle ?? "")))
        func `a node with many records and a slow disk is replaced under load`() async throws {
            let directory = try TestDirectory()
            let disk = try await SlowDisk(bytesPerMs: 20_000, in: directory)
            var places = try NodePlace.loopback(4)
            for index in places.indices { places[index].environment = disk.environment }
            try await KeyScene.with(places, initialMembers: 3, in: directory) { scene in
                let megabytes = TestLength.rounds(32, long: 150)
                try await publish(megabytes << 20, scene.client)
                try await scene.cluster.waitUntilPartitionsAreInSync(scene.client)
                try scene.cluster.start(3)
                try await expectUnnoticed("replacing n2, which has \(megabytes) MB of records", scene) {
                    try await change(.replace("n2", with: "n4"), in: scene)
                    try await scene.cluster.waitUntilReady(scene.client, nodes: ["n1", "n3", "n4"], within: 60)
                    try await scene.cluster.waitUntilPartitionsAreInSync(scene.client, within: 240)
                }
            }
        }

        /// Fills a topic with records that do not get smaller when they are packed.
        private func publish(_ bytes: Int, _ client: StormoClient) async throws {
            _ = try await client.topic("records", creating: TopicConfiguration(partitions: 8, replicationFactor: 3))
            var random = SplitMix64(seed: 1)
            for batch in 0..<bytes >> 18 {
                let value = (0..<1 << 15).flatMap { _ in withUnsafeBytes(of: random.next()) { Array($0) } }
                let record = Record(key: Array("\(batch)".utf8), value: value, timestampMs: 1)
                try await eventually("a record is taken") {
                    _ = try await client.publish(toExisting: "records", [record])
                    return true
                }
            }
        }

        /// Asks for a change until it has begun: a node that has just started is not known at once.
        private func change(_ change: RingChange, in scene: KeyScene) async throws {
            try await eventually("the change \(change) has begun", scene.cluster.running) {
                do {
                    _ = try await scene.client.changeRing(change)
                } catch ClientError.refused(.ringBusy, _) {
                    // It was this very change, asked for before.
                }
                return true
            }
        }

        /// No caller may be refused or left in doubt by what `body` does; the pause is printed.
        private func expectUnnoticed(
            _ what: String, _ scene: KeyScene, sourceLocation: SourceLocation = #_sourceLocation,
            _ body: () async throws -> Void
        ) async throws {
            let history = scene.load.history
            history.resetGaps()
            let (before, start) = (history.failed, ContinuousClock.now)
            try await body()
            let took = ContinuousClock.now - start
            try await scene.expectRecovery(after: "\(what) (\(took.text))")
            #expect(history.failed == before, "\(what): \(history.failures)", sourceLocation: sourceLocation)
        }
    }
}
