import Foundation
import Synchronization
import Testing

@testable import Stormo

extension ProcessTests {
    /// A rolling upgrade: `make test-upgrade FROM=COMMIT` builds the earlier program. If that speaks another version of the protocol, the
    /// present program stands in for it.
    @Suite struct UpgradeTests {
        private static let earlier = getenv("STORMO_EARLIER_BINARY").map { String(cString: $0) }

        @Test(.enabled(if: earlier != nil, "an earlier version is needed"))
        func `a cluster is upgraded under load, and no caller sees an error`() async throws {
            let choice =
                #"[ "$("$1" protocol-version 2> /dev/null)" = "$("$2" protocol-version)" ] || shift; printf %s "$1""#
            let earlier = try await runCommand(
                ["/bin/sh", "-c", choice, "sh", try #require(Self.earlier), StormoProcess.binary], in: TestDirectory())
            var places = try NodePlace.loopback(3)
            // The program that follows as an argument gives way to the earlier one.
            for index in places.indices {
                places[index].launcher = ["/bin/sh", "-c", "shift; exec \(earlier) \"$@\"", "sh"]
            }
            try await KeyScene.with(places, in: TestDirectory()) { scene in
                let cluster = scene.cluster
                scene.load.history.resetGaps()
                for index in 0..<3 {
                    let drained = try await cluster.command("node drain n\(index + 1) --wait 60s", within: 90)
                    #expect(drained.code == 0, "\(drained.output)")
                    cluster[index].signal(SIGTERM)
                    #expect(try await cluster[index].waitForExit() == .code(0), "\(cluster[index].logTail())")
                    cluster.places.withLock { $0[index].launcher = [] }
                    try cluster.start(index)
                    try await cluster.waitUntilReady(scene.client)
                    try await scene.load.progress(cluster)
                }
                let failed = scene.load.history.failed
                #expect(failed == 0, "\(scene.load.history.failures)")
                let history = scene.load.history
                print(
                    "    upgraded: \(history.summary); p50 \(history.latency(0.5)), p99 \(history.latency(0.99)); longest pauses \(history.gaps)"
                )
            }
        }
    }
}
