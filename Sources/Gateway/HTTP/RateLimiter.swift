import HTTPTypes
import Logging
import Synchronization
import Wire

/// How many requests may come: so many a second in the long run, and so many at once.
package struct RateLimit: Sendable, Hashable {
    /// Requests a second.
    package var perSecond: Double
    /// Requests at once after a pause.
    package var burst: Double

    /// A limit.
    package init(perSecond: Double, burst: Double) {
        self.perSecond = perSecond
        self.burst = max(1, burst)
    }
}

/// Limits the requests of a gateway: all together, and those of each caller, who is a name that signed in, else an address.
final class RateLimiter: Sendable {
    private struct State {
        var all: TokenBucket?
        var callers: BucketTable<String>
    }

    /// Callers that are remembered.
    private static let callersMax = 10_000

    private let all: RateLimit?
    private let caller: RateLimit?
    private let state: Mutex<State>

    /// A limiter; nil limits nothing.
    init(all: RateLimit?, caller: RateLimit?, logger: Logger? = nil) {
        state = Mutex(State(callers: BucketTable(capacity: Self.callersMax, of: "gateway.caller-rate", logger: logger)))
        self.all = all
        self.caller = caller
    }

    /// Whether anything is limited.
    var isNeeded: Bool { all != nil || caller != nil }

    /// Admits a request and returns the quota that is left; nil without limits. Throws 429 with the time after which every limit
    /// admits the next request. A refused request uses up no quota.
    @discardableResult
    func admit(_ name: String, nowMs: Int64) throws(Problem) -> RateQuota? {
        guard isNeeded else { return nil }
        let (quota, isAdmitted) = state.withLock { state in
            var own = caller.map { Meter($0, state.callers[name], nowMs: nowMs) }
            var shared = all.map { Meter($0, state.all, nowMs: nowMs) }
            let isAdmitted = own?.quota.left != 0 && shared?.quota.left != 0
            if isAdmitted {
                own?.take()
                shared?.take()
                state.all = shared?.bucket
                if let own { state.callers.store(own.bucket, of: name, nowMs: nowMs) }
            }
            return (RateQuota.tighter(own?.quota, shared?.quota), isAdmitted)
        }
        guard let quota, !isAdmitted else { return quota }
        throw Problem(
            .tooManyRequests, "rate_limited", "Too many requests", "try again in \(quota.seconds) s",
            retryAfterSeconds: quota.seconds, headers: quota.fields)
    }
}

/// A bucket under its limit at one moment.
private struct Meter {
    let limit: RateLimit
    let nowMs: Int64
    private(set) var bucket: TokenBucket

    init(_ limit: RateLimit, _ bucket: TokenBucket?, nowMs: Int64) {
        self.limit = limit
        self.nowMs = nowMs
        self.bucket = bucket ?? TokenBucket(perSecond: limit.perSecond, capacity: limit.burst, nowMs: nowMs)
    }

    /// Takes a token, or returns the milliseconds until there is one.
    @discardableResult
    mutating func take() -> Int64? { bucket.take(nowMs: nowMs) }

    var quota: RateQuota {
        var trial = self
        if let waitMs = trial.take() { return RateQuota(limit, exhaustedForMs: waitMs) }
        return RateQuota(limit, left: Int(trial.bucket.tokens) + 1)
    }
}
