import Testing
import Wire

@Suite struct TokenBucketTests {
    @Test func `a debt stops work until time has repaid it`() {
        // 2 % of a thread's time, in nanoseconds.
        var budget = TokenBucket(perSecond: 20_000_000)
        budget.spend(19_000_000)
        #expect(budget.hasTokens, "a second's share was saved")
        budget.spend(1_100_000)
        #expect(!budget.hasTokens)
        budget.refill(nowMs: 10)
        #expect(budget.tokens == 100_000, "100 µs of the new 200 µs are left")
        budget.spend(150_000)
        #expect(!budget.hasTokens)
    }

    @Test func `an idle bucket saves no more than a second's tokens`() {
        var bucket = TokenBucket(perSecond: 4)
        #expect((1...6).map { _ in bucket.take(nowMs: 60_000) } == [nil, nil, nil, nil, 250, 250])
    }

    @Test func `a rate of zero allows nothing`() {
        var bucket = TokenBucket(perSecond: 0)
        #expect(bucket.take(nowMs: 60_000) == .max)
        #expect(!bucket.hasTokens)
    }
}
