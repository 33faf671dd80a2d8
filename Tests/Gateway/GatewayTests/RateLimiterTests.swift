import HTTPTypes
import Testing

@testable import Gateway
@testable import GatewayTestKit

struct RateLimiterTests {
    @Test func theSourceOfAllRequestsIsLimited() throws {
        let limiter = RateLimiter(all: RateLimit(perSecond: 2, burst: 3), caller: nil)
        for _ in 0..<3 { try limiter.admit("a", nowMs: 1_000) }
        let refused = #expect(throws: Problem.self) { try limiter.admit("b", nowMs: 1_000) }
        #expect(refused?.status.code == 429 && refused?.retryAfterSeconds == 1)
        try limiter.admit("b", nowMs: 1_500)
        #expect(throws: Problem.self) { try limiter.admit("a", nowMs: 1_600) }
        // However long the pause was, no more than the burst come at once.
        for _ in 0..<3 { try limiter.admit("a", nowMs: 900_000) }
        #expect(throws: Problem.self) { try limiter.admit("a", nowMs: 900_000) }
    }

    @Test func oneCallerLeavesTheOthersTheirs() throws {
        let limiter = RateLimiter(all: nil, caller: RateLimit(perSecond: 1, burst: 1))
        try limiter.admit("a", nowMs: 0)
        #expect(throws: Problem.self) { try limiter.admit("a", nowMs: 10) }
        #expect(try limiter.admit("b", nowMs: 10)?.fields[.rateLimit] == "\"requests\";r=0;t=1")
    }

    @Test func theLimitThatEndsFirstIsShown() throws {
        let limiter = RateLimiter(
            all: RateLimit(perSecond: 1, burst: 2), caller: RateLimit(perSecond: 1_000, burst: 1_000))
        for _ in 0..<2 { try limiter.admit("a", nowMs: 0) }
        let refused = #expect(throws: Problem.self) { try limiter.admit("b", nowMs: 0) }
        #expect(refused?.headers[.rateLimit] == "\"requests\";r=0;t=1")
        #expect(refused?.headers[.rateLimitPolicy] == "\"requests\";q=2;w=2")
    }

    @Test func aRetryAtTheAnnouncedTimeIsAdmittedByBothLimits() throws {
        let (slow, fast) = (RateLimit(perSecond: 0.1, burst: 3), RateLimit(perSecond: 0.5, burst: 3))
        for limiter in [RateLimiter(all: slow, caller: fast), RateLimiter(all: fast, caller: slow)] {
            #expect(try limiter.admit("a", nowMs: 0)?.left == 2)
            for _ in 0..<2 { try limiter.admit("a", nowMs: 0) }
            for (nowMs, seconds) in [(0, 10), (3_000, 7), (9_500, 1)] as [(Int64, Int)] {
                let refused = #expect(throws: Problem.self) { try limiter.admit("a", nowMs: nowMs) }
                #expect(refused?.retryAfterSeconds == seconds)
                #expect(refused?.headers[.rateLimit] == "\"requests\";r=0;t=\(seconds)")
            }
            try limiter.admit("a", nowMs: 10_000)
        }
    }

    @Test func responsesAgreeOnWhenToRetry() async throws {
        try await withGateway({ $0.rateLimit = RateLimit(perSecond: 0.001, burst: 2) }) { port in
            _ = try await HTTPExchange(port, "GET /kv/a")
            // No cluster answers this gateway: the last admitted request fails as well.
            for status in ["503", "429"] {
                let answer = try await HTTPExchange(port, "GET /kv/a")
                let retry = try #require(answer.headers.firstMatch(of: /retry-after: (\d+)/)).1
                let windows = answer.headers.matches(of: /r=0;t=(\d+)/).map(\.1)
                #expect(answer.status == status && windows == [retry], "\(answer.headers)")
            }
        }
    }

    @Test func withoutLimitsThereAreNone() throws {
        let limiter = RateLimiter(all: nil, caller: nil)
        for _ in 0..<10_000 { try limiter.admit("a", nowMs: 0) }
        #expect(try limiter.admit("a", nowMs: 0) == nil)
    }
}
