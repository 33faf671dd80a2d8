import Synchronization

/// What a gateway counts beside its requests. The raw values are the names in `/metrics`.
enum GatewayCounter: String, CaseIterable, Sendable {
    /// Requests refused because too many were in flight.
    case requestsShed = "requests_shed_total"
    /// Requests refused because their share of the gateway's memory was used up.
    case memoryRefusals = "memory_refusals_total"
    /// Requests refused because more came than the limits allow.
    case requestsLimited = "requests_limited_total"
    /// Times that the last place for a connection was taken, so that new ones had to wait.
    case connectionsFull = "connections_full_total"
    /// Bodies over the limit.
    case bodiesTooLarge = "bodies_too_large_total"
    /// Requests that took too long to come.
    case requestsTooSlow = "requests_too_slow_total"
    /// Requests that are no HTTP, or forbidden by it.
    case requestsMalformed = "requests_malformed_total"
    /// Reads of a key answered together with another one of the same moment.
    case readsShared = "reads_shared_total"
    /// Calls without a good token, or whose token did not allow them.
    case callsRefused = "calls_refused_total"
    /// Requests whose `Host` or `Origin` did not fit.
    case foreignRequests = "foreign_requests_total"
    /// Sign-ins that succeeded.
    case signIns = "sign_ins_total"
    /// Sign-ins with a wrong name or password.
    case signInsFailed = "sign_ins_failed_total"
    /// Attempts to sign in that came too soon.
    case signInsLimited = "sign_ins_limited_total"
    /// Attempts to sign in refused because too many were being checked.
    case signInsShed = "sign_ins_shed_total"
    /// Compare-and-sets by value that gave up because others kept changing the key.
    case casContended = "cas_contended_total"
    /// Events reported on streams: once, however many clients; those of a topic's stream for each client.
    case streamEvents = "stream_events_total"
    /// Streams refused because too many were open.
    case streamsRefused = "streams_refused_total"
    /// Clients of streams dropped because they did not read.
    case streamClientsDropped = "stream_clients_dropped_total"
    /// Clients of streams that could not get all that they had missed.
    case streamResets = "stream_resets_total"
    /// Times that streams were ended because their source could not be read.
    case streamStalls = "stream_stalls_total"
    /// Watches refused or ended since there were too many, or too many keys.
    case watchersRefused = "watches_refused_total"
    /// SQS receives that returned no messages in place of an error.
    case sqsReceivesFailed = "sqs_receives_failed_total"
    /// Errors that no part of the gateway expected.
    case unexpectedErrors = "unexpected_errors_total"

    /// What it counts, for people.
    var help: String {
        switch self {
        case .requestsShed: "Requests refused because too many were in flight."
        case .memoryRefusals: "Requests refused because their share of gateway.memory was used up."
        case .requestsLimited: "Requests refused because more came than the limits allow."
        case .connectionsFull: "Times that the last place for a connection was taken, so that new ones had to wait."
        case .bodiesTooLarge: "Requests whose body was over the limit."
        case .requestsTooSlow: "Requests that took too long to come, so that their connection was closed."
        case .requestsMalformed: "Requests that are not valid HTTP."
        case .readsShared: "Reads of a key answered together with another one of the same moment."
        case .callsRefused: "Requests without a valid token, or whose token did not allow them."
        case .foreignRequests: "Requests whose Host or Origin was not allowed."
        case .signIns: "Successful sign-ins."
        case .signInsFailed: "Sign-ins with a wrong name or password."
        case .signInsLimited: "Sign-ins refused because they came too soon."
        case .signInsShed: "Sign-ins refused because too many were being checked."
        case .casContended: "Conditional changes by value that gave up because others kept changing the key."
        case .streamEvents: "Events sent on streams."
        case .streamsRefused: "Event streams refused because too many were open."
        case .streamClientsDropped: "Clients of event streams dropped because they did not read."
        case .streamResets: "Clients of event streams that could not get all that they had missed."
        case .streamStalls: "Times that event streams were ended because the cluster could not be read."
        case .watchersRefused: "Watches refused or ended because there were too many, or too many keys."
        case .sqsReceivesFailed:
            "SQS receives that returned no messages because of an outage, overload or a rate limit."
        case .unexpectedErrors: "Requests that failed in a way that no part of the gateway expected."
        }
    }
}

/// The gateway's own statistics.
final class GatewayMetrics: Sendable {
    /// Upper bounds of the buckets of durations, in ms.
    static let bucketBoundsMs: [Double] = [1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000]

    /// Statistics of one route and status.
    struct Requests: Sendable {
        /// Answers by bucket; the last one is beyond all bounds.
        var buckets = [UInt64](repeating: 0, count: GatewayMetrics.bucketBoundsMs.count + 1)
        /// Answers.
        var count: UInt64 = 0
        /// Time to the answer's head, summed, in ms.
        var sumMs = 0.0

        fileprivate mutating func add(_ ms: Double, in bucket: Int) {
            buckets[bucket] += 1
            count += 1
            sumMs += ms
        }
    }

    /// A route and the status of its answer.
    struct Series: Hashable, Sendable {
        let method: String
        /// The route's pattern; empty for requests that have none.
        let path: String
        let status: Int
    }

    private struct State {
        var counters = [UInt64](repeating: 0, count: GatewayCounter.allCases.count)
        var requests: [Series: Requests] = [:]
        var inFlight = 0
        /// The requests in flight that are in a ``LongWait``.
        var waiting = 0
    }

    private let state = Mutex(State())
    private let indices: [GatewayCounter: Int] = Dictionary(
        uniqueKeysWithValues: GatewayCounter.allCases.enumerated().map { ($1, $0) })

    /// Adds to a counter.
    func count(_ counter: GatewayCounter, by amount: UInt64 = 1) {
        guard amount > 0, let index = indices[counter] else { return }
        state.withLock { $0.counters[index] += amount }
    }

    /// Begins a request, unless `most` are in flight that do not wait.
    func begin(most: Int) -> Bool {
        state.withLock { state in
            guard state.inFlight - state.waiting < most else { return false }
            state.inFlight += 1
            return true
        }
    }

    /// Counts requests in flight that begin to wait, or with a negative `count` have ended their wait.
    func addWaiting(_ count: Int) { state.withLock { $0.waiting += count } }

    /// The requests in flight that wait.
    var waiting: Int { state.withLock(\.waiting) }

    /// Ends a request.
    func end(_ series: Series, ms: Double) {
        let bucket = Self.bucketBoundsMs.firstIndex { ms <= $0 } ?? Self.bucketBoundsMs.count
        state.withLock { state in
            state.inFlight -= 1
            state.requests[series, default: Requests()].add(ms, in: bucket)
        }
    }

    /// All statistics: counters in the order of their cases, requests in a fixed order, requests in flight.
    var snapshot: (counters: [(GatewayCounter, UInt64)], requests: [(Series, Requests)], inFlight: Int) {
        let state = state.withLock { $0 }
        let requests = state.requests.sorted {
            ($0.key.path, $0.key.method, $0.key.status) < ($1.key.path, $1.key.method, $1.key.status)
        }
        return (
            Array(zip(GatewayCounter.allCases, state.counters)), requests.map { ($0.key, $0.value) }, state.inFlight
        )
    }
}
