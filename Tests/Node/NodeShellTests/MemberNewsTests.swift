import Membership
import Testing
import Wire

@testable import NodeShell

struct MemberNewsTests {
    private func member(_ state: MemberState, flaps: UInt64 = 0) -> MembershipMember {
        MembershipMember(
            identity: PeerIdentity(role: .node, id: NodeID(3), name: "n3", incarnation: 1, address: "h:7400"),
            state: state,
            sinceMs: 0, flaps: flaps)
    }

    @Test func oneFailureIsSaidAtOnce() {
        var news = MemberNews()
        #expect(news.change(member(.alive), nowMs: 0)?.text == "n3 at h:7400 is alive")
        #expect(news.change(member(.suspect), nowMs: 100_000) == nil, "it may only be slow")
        #expect(news.next(nowMs: 101_000) == nil)
        #expect(news.next(nowMs: 101_500)?.text == "n3 does not answer")
        #expect(news.change(member(.dead), nowMs: 102_000)?.text == "n3 is dead")
        #expect(news.next(nowMs: 10_000_000) == nil)
    }

    @Test func eachOfAFewFailuresIsSaidWhenItHappens() {
        var news = MemberNews()
        for outage in 0..<4 as Range<UInt64> {
            for (state, second) in [(MemberState.dead, 3), (.alive, 11)] as [(MemberState, UInt64)] {
                let nowMs = (outage * 20 + second) * 1_000
                #expect(news.change(member(state, flaps: outage), nowMs: nowMs) != nil, "\(state), outage \(outage)")
            }
        }
    }

    @Test func whoComesAndGoesWithoutEndIsMentionedNowAndThen() {
        var news = MemberNews()
        var lines: [String] = []
        // Slow for a second of every five, which is no news.
        for second in 0..<600 as Range<UInt64> {
            let state: MemberState? = second % 5 == 0 ? .suspect : second % 5 == 1 ? .alive : nil
            if let state, second > 0, let line = news.change(member(state), nowMs: second * 1_000) {
                lines.append(line.text)
            }
            while let line = news.next(nowMs: second * 1_000) { lines.append(line.text) }
        }
        #expect(lines.count == 1, "\(lines)")
        lines = []
        news = MemberNews()
        // Away for a second of every five, for an hour.
        for second in 0..<3_600 as Range<UInt64> {
            let state: MemberState? = second % 5 == 0 ? .dead : second % 5 == 1 ? .alive : nil
            if let state, let line = news.change(member(state, flaps: second / 5), nowMs: second * 1_000) {
                lines.append(line.text)
            }
            while let line = news.next(nowMs: second * 1_000) { lines.append(line.text) }
        }
        #expect((16...30).contains(lines.count), "\(lines)")
        // What it has come to is said, though late.
        if let line = news.change(member(.dead), nowMs: 3_600_000) { lines.append(line.text) }
        while let line = news.next(nowMs: 7_200_000) { lines.append(line.text) }
        #expect(lines.last?.hasPrefix("n3 is dead") == true, "\(lines)")
    }
}
