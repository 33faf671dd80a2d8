import Testing
import Wire

@testable import NodeCore

@Suite struct FollowerProgressTests {
    @Test func anAnswerAheadOfWhatWasSentLeavesNothingInFlight() {
        var follower = FollowerProgress(node: NodeID(2), next: 42, lastAnsweredMs: 0)
        follower.isProbing = false
        follower.acknowledged = 40
        follower.inFlightBytes = 100
        follower.take(acknowledged: 43)
        #expect(follower.next == 43)
        #expect(follower.inFlightBytes == 0)
    }
}
