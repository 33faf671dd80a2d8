import Testing
import Wire

@Suite struct TimeStepsTests {
    /// The time steps from 1,000 to 9,000, and the probation ends at 9,600.
    private func outage() -> TimeSteps {
        var steps = TimeSteps()
        steps.add(fromMs: 1_000, toMs: 9_000, waitMs: 600, errorMs: 5)
        return steps
    }

    @Test(arguments: [(990, 990), (1_100, 9_100), (5_000, 9_600), (9_700, 9_700)] as [(UInt64, UInt64)])
    func `an outage leaves the remaining time, up to its probation`(dueMs: UInt64, endMs: UInt64) {
        #expect(outage().endMs(of: dueMs, setAtMs: 900) == endMs)
        #expect(outage().endMs(of: 9_100, setAtMs: 9_001) == 9_100)
    }

    @Test func `what is taken back never counts, and nothing is taken back late`() {
        var steps = outage()
        steps.takeBack(8_000, ofStepsDoubtedAtMs: 9_600, atMs: 9_590)
        #expect(steps == outage())
        steps.takeBack(3_000, ofStepsDoubtedAtMs: 9_100, atMs: 9_040)
        #expect(steps.endMs(of: 8_000, setAtMs: 900) == 11_000 && steps > outage())
    }

    @Test(arguments: 1...200 as ClosedRange<UInt64>)
    func `a duration ends when the time that counts for it has reached its end`(seed: UInt64) {
        var (random, steps, nowMs) = (SplitMix64(seed: seed), TimeSteps(), UInt64(1_000))
        func pick(_ bound: UInt64) -> UInt64 { random.next() % bound }
        for _ in 0..<1 + pick(12) {
            let toMs = nowMs + pick(500)
            steps.add(fromMs: nowMs, toMs: toMs, waitMs: 100, errorMs: 5)
            nowMs = toMs + pick(150)
            steps.takeBack(pick(2) * pick(600), ofStepsDoubtedAtMs: nowMs + 10, atMs: nowMs)
        }
        let dueMs = 1_000 + pick(nowMs)
        let endMs = steps.endMs(of: dueMs, setAtMs: 900)
        for timeMs in stride(from: nowMs, to: 3 * nowMs, by: 7) {
            #expect((endMs <= timeMs) == (dueMs + steps.uncountedMs(since: 900, atMs: timeMs) <= timeMs))
        }
        #expect(steps.steps.count <= 8)
    }
}
