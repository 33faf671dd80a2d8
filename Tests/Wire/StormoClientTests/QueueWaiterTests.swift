import Testing

@testable import StormoClient

@Suite struct QueueWaiterTests {
    @Test func aRoundUnderWayDoesNotHoldAReceiveBeyondItsDeadline() async {
        _ = await withCheckedContinuation { continuation in
            let waiter = QueueWaiter(
                id: 1, needsSweep: false, max: 1, waitMs: 1_000, ackWaitMs: 30_000, nowMs: 0, continuation: continuation
            )
            let sweep = QueueWaiter.Sweep(drainedTicket: 0, timeoutMs: 4_000)
            #expect(waiter.dueMs(sweep) == 1_000)
            _ = waiter.reserve([])
            #expect(waiter.dueMs(sweep) == 5_000)
            waiter.resume(with: .success([]))
        }
    }
}
