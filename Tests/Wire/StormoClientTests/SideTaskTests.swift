import Synchronization
import TestKit
import Testing

@testable import StormoClient

@Suite struct SideTaskTests {
    private struct Refused: Error {}

    @Test func `the result and the error reach the caller`() async {
        #expect(await SideTask { 7 }.value == 7)
        await #expect(throws: Refused.self) { try await SideTask<Int, any Error> { throw Refused() }.value }
    }

    @Test func `a dropped task is cancelled`() async {
        let hasEnded = Atomic(false)
        _ = SideTask {
            try? await Task.sleep(for: .seconds(3_600))
            hasEnded.store(true, ordering: .relaxed)
        }
        await eventually("the sleep ends") { hasEnded.load(ordering: .relaxed) }
    }

    @Test func `cancelling the waiting caller cancels the task`() async {
        let caller = Task { try await SideTask { try await Task.sleep(for: .seconds(3_600)) }.value }
        caller.cancel()
        await #expect(throws: CancellationError.self) { try await caller.value }
    }
}
