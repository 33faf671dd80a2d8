import Testing

@testable import StormoClient

@Suite struct CounterChangeTests {
    private func change(_ amounts: [Int64], to stored: String?) -> CounterChange {
        CounterChange(amounts.map { .init(amount: $0, ttlMs: nil) }, to: stored.map { Array($0.utf8) })
    }

    @Test func eachIncrementSeesThoseBeforeItAndAnOverflowIsSkipped() {
        let change = change([2, .max, -10], to: " 5\n")
        #expect(change.results == [.success(7), .failure(.overflow(value: 7, by: .max)), .success(-3)])
        #expect(change.value == -3)
        #expect(self.change([-1], to: nil).value == -1)
        #expect(self.change([-1], to: "-9223372036854775808").value == nil)
    }

    @Test(arguments: ["", " ", "1.5", "1e3", "\"1\"", "null", "1 2", "9223372036854775808"])
    func otherValuesAreRefused(stored: String) {
        #expect(change([1], to: stored).results == [.failure(.notAnInteger)])
        #expect(change([1], to: stored).value == nil)
    }

    /// A client whose clock is off by `skewMs` increments a key with ten seconds to live every 5 ms.
    @Test(arguments: [-200, 0, 200]) func aBusyCounterExpiresWhenItWasDue(skewMs: Int64) {
        var (writtenMs, storedMs, nowMs): (UInt64, UInt64, UInt64) = (50_000, 60_000, 50_000)
        var expiry: CounterExpiry?
        while nowMs < min(storedMs, 100_000) {
            expiry = .target(storedMs: storedMs, writtenMs: writtenMs, remembered: expiry, driftMs: 500)
            if case .write(let ttlMs) = expiry?.step(storedMs: storedMs, nowMs: UInt64(Int64(nowMs) + skewMs)) {
                (writtenMs, storedMs) = (nowMs + 2, nowMs + 2 + ttlMs)
            }
            nowMs += 5
        }
        #expect((59_800...61_210).contains(storedMs))
    }

    @Test(arguments: [20_000, 90_000] as [UInt64]) func anExpiryThatAnotherWriteSetIsAdopted(storedMs: UInt64) {
        let remembered = CounterExpiry(dueMs: 60_000)
        let target = CounterExpiry.target(storedMs: storedMs, writtenMs: 10_000, remembered: remembered, driftMs: 500)
        #expect(target.dueMs == storedMs)
    }
}
