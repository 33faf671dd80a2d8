import NodeCore
import Testing
import Wire

@testable import Simulation

@Suite struct BoundedWriteTurnTests {
    @Test func `a write whose promised ballot is past its bound leaves the key usable`() throws {
        let scene = TransactionCluster()
        let key = Key("k")
        func write(_ change: RegisterChange) -> Message {
            .writeRequest(WriteRequest(key: key, consistency: .quorum, change: change))
        }
        let staleMs = scene.cluster.wallMs
        scene.cluster.run(forMs: 2 * FrameHeader.versionBoundMs)
        let created = scene.ask(write(.put(value: [1], ttlMs: nil, condition: .absent)))
        let version = if case .writeAnswer(let answer)? = created { answer.version } else { Ballot?.none }
        let change = write(.put(value: [2], ttlMs: nil, condition: .version(try #require(version))))

        scene.cluster.request(9_000, to: 0, change, stampMs: staleMs, flags: .bounded)
        #expect(scene.response(to: 9_000)?.errorCode == .boundPassed)

        let repeated = scene.ask(change)
        let isApplied = if case .writeAnswer(let answer)? = repeated { answer.applied } else { false }
        #expect(isApplied)
    }
}
