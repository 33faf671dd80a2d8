import Glibc
import Testing
import Wire

@testable import StormoClient

extension ProcessTests {
    /// Hosts whose clocks are set wrong and right again, while keys are in use.
    @Suite(.enabled(if: FakeClock.obstacle == nil, Comment(rawValue: FakeClock.obstacle ?? "")))
    struct WrongClockTests {
        /// How long nobody may be served around a change of a clock: as after the loss of a node.
        private static let gapMax = Duration.seconds(2)

        @Test func `a node and a gateway whose clock is a second ahead serve keys and all partitions`() async throws {
            let directory = try TestDirectory()
            let clock = try await FakeClock(in: directory)
            var places = try NodePlace.loopback(4)
            places[0].environment = clock.environment
            places[3].environment = clock.environment
            let gateway = places.removeLast()
            try await KeyScene.with(places, gateway: gateway, in: directory) { scene in
                try await scene.cluster.expect("topic create t --partitions 8")
                try clock.set(aheadBySeconds: 1)
                try await scene.cluster.expectStatus(1, "the clock of n1 is", "ahead")
                try await expectService(of: id(ofNode: 0, scene), by: scene.client, scene)
                try await scene.expectRecovery(after: "the clock of n1's host is 1 s ahead")
                let records = (0..<24).map { Record(key: [UInt8($0)], value: [1], timestampMs: 1) }
                #expect(try await scene.client.publish("t", records).count == 24)
                #expect(try await refusals(scene) == 0)
            }
        }

        /// The node goes by the clocks of the others, and so do the gateway of the same host and its callers.
        @Test func `a host whose clock is ten minutes wrong serves on, and so it does once it is right`() async throws {
            let directory = try TestDirectory()
            let clock = try await FakeClock(in: directory)
            var places = try NodePlace.loopback(4)
            places[0].environment = clock.environment
            places[3].environment = clock.environment
            let gateway = places.removeLast()
            try await KeyScene.with(places, gateway: gateway, in: directory) { scene in
                let node = try id(ofNode: 0, scene)
                for seconds in [600, 0, -600, 0] as [Int32] {
                    scene.load.history.resetGaps()
                    try clock.set(aheadBySeconds: seconds)
                    try await expectService(of: node, by: scene.client, scene)
                    try await scene.expectRecovery(after: "the clock of n1's host is wrong by \(seconds) s")
                    let gaps = scene.load.history.gaps
                    #expect(gaps.write < Self.gapMax && gaps.read < Self.gapMax)
                    if seconds != 0 {
                        try await eventually("the operator hears of it", scene.cluster.running) {
                            scene.cluster[0].logTail().contains("set it right (NTP)")
                        }
                        let direction = seconds > 0 ? "ahead" : "behind"
                        try await scene.cluster.expectStatus(1, "the clock of n1 is 10m", direction)
                    }
                }
                // A restart does not change it, even when callers come before the other nodes. What it does first with the others'
                // word depends on a few milliseconds, hence the rounds.
                try clock.set(aheadBySeconds: 600)
                for _ in 0..<TestLength.rounds(5, long: 20) {
                    try await restartBeforeOthers(scene)
                    try await expectService(of: node, by: scene.client, scene)
                }
                try clock.set(aheadBySeconds: 0)
                try await expectService(of: node, by: scene.client, scene)
            }
        }

        /// So it is on a machine whose hardware clock is in local time, until it has asked a time server.
        @Test func `when all clocks are set back by two hours the cluster goes on`() async throws {
            let directory = try TestDirectory()
            let clock = try await FakeClock(in: directory)
            try clock.set(aheadBySeconds: 7_200)
            var places = try NodePlace.loopback(4)
            for index in places.indices { places[index].environment = clock.environment }
            let gateway = places.removeLast()
            try await KeyScene.with(places, gateway: gateway, in: directory) { scene in
                scene.load.history.resetGaps()
                try clock.set(aheadBySeconds: 0)
                try await scene.expectRecovery(after: "all clocks were set back by 2 h")
                let gaps = scene.load.history.gaps
                #expect(gaps.write < Self.gapMax && gaps.read < Self.gapMax)
                for process in scene.cluster.running {
                    process.signal(SIGKILL)
                    _ = try await process.waitForExit()
                }
                for index in 0..<3 { try scene.cluster.start(index) }
                try await scene.expectRecovery(after: "and a restart of all nodes")
                for index in 0..<3 { try await expectService(of: id(ofNode: index, scene), by: scene.client, scene) }
            }
        }

        /// Kills the first node, and starts it again while the others are halted.
        private func restartBeforeOthers(_ scene: KeyScene) async throws {
            try await scene.cluster[0].killNow()
            for index in 1..<3 { scene.cluster[index].signal(SIGSTOP) }
            try scene.cluster.start(0)
            let early = scene.cluster.connect(to: [scene.cluster.seeds[0]])
            try await eventually("callers are asked to wait", scene.cluster.running) {
                do { try await early.waitUntilReady(timeoutMs: 100) } catch {
                    return "\(error)".contains("has just started")
                }
                return false
            }
            for index in 1..<3 { scene.cluster[index].signal(SIGCONT) }
            try await scene.cluster.waitUntilReady(scene.client)
        }

        /// Waits until a node itself carries out a write.
        private func expectService(of node: NodeID, by client: StormoClient, _ scene: KeyScene) async throws {
            try await eventually("\(node) serves", within: 10, scene.cluster.running) {
                _ = try await client.router.send(
                    .writeRequest(
                        WriteRequest(
                            key: Key("written at \(node)"), consistency: .serial,
                            change: .put(value: [1], ttlMs: nil, condition: .none))),
                    to: .primary(node), safety: .once)
                return true
            }
        }

        private func id(ofNode index: Int, _ scene: KeyScene) throws -> NodeID {
            try #require(scene.client.cluster?.members.first { $0.identity.name == "n\(index + 1)" }).identity.id
        }

        /// How many frames the nodes have refused since a clock was ahead.
        private func refusals(_ scene: KeyScene) async throws -> UInt64 {
            let patient = scene.cluster.connect(to: scene.cluster.seeds, clockDriftMaxMs: 60_000)
            try await patient.waitUntilReady(timeoutMs: 10_000)
            var sum: UInt64 = 0
            for index in 0..<3 {
                sum += try await scene.cluster.statistic("clock_drift_refused_total", of: index, by: patient)
            }
            return sum
        }
    }
}
