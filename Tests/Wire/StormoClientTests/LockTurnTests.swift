import Testing
import Wire

@testable import StormoClient

@Suite struct LockTurnTests {
    private let token = Ballot(time: HybridTime(5), node: NodeID(.max))

    /// Passes the lock on until the turn is over.
    private func run(holdingMs: UInt64) -> (handovers: Int, pauseMs: UInt64) {
        var (turn, nowMs, handovers) = (LockTurn(), UInt64(0), -1)
        repeat {
            handovers += 1
            turn.acquire(token: token, version: token, isHandover: handovers > 0, writeMs: 3, nowMs: nowMs)
            nowMs += holdingMs
        } while turn.release(token: token, nowMs: nowMs) != nil
        return (handovers, turn.end())
    }

    @Test func `a turn ends by its count or its time, and only handovers owe a pause`() {
        #expect(run(holdingMs: 1) == (32, 13))
        #expect(run(holdingMs: 200) == (2, 13))
        #expect(run(holdingMs: 500) == (0, 0))
    }

    @Test func `only the holder's token passes the lock on, and only once`() {
        var turn = LockTurn()
        turn.acquire(token: token, version: token, isHandover: false, writeMs: 0, nowMs: 0)
        let tokens = [.zero, token, token].map { turn.release(token: $0, nowMs: 0)?.token }
        #expect(tokens == [nil, Ballot(time: HybridTime(6), node: NodeID(0)), nil])
    }
}
