import DequeModule
import NodeCore
import Wire

/// Follows the requests of a node from their arrival to their answer: how long they took, and for those that were slow or
/// belong to a recorded trace, where the time went. It sees what goes in and out of the core, and changes nothing.
///
/// All requests are followed, since nobody knows at the beginning which one will be slow. Times are in nanoseconds of the
/// monotonic clock.
struct RequestTracker {
    /// A request: its connection, and its number there.
    struct Key: Hashable {
        let channel: ChannelID
        let request: RequestID

        /// Never 0 for a request that wants an answer.
        fileprivate var number: UInt64 { channel.rawValue << 32 ^ UInt64(request.rawValue) }
    }

    /// A question to another node that belongs to a request.
    private struct Hop {
        var type: MessageType
        var node: NodeID
        var request: RequestID
        var startNs: UInt64
        /// 0 while there is no answer.
        var endNs: UInt64 = 0
    }

    /// A request that has not been answered.
    private struct Pending {
        var key: UInt64
        var channel: ChannelID
        var kind: RequestKind
        var type: MessageType
        var subject: RequestSubject
        var startNs: UInt64
        /// Of the trace that it belongs to, with the span that has caused it.
        var context: TraceContext
        /// Its own span. Those of its hops follow it, then that of the disk.
        var span: UInt64
        /// The last entry that it has written to the journal; 0 for none.
        var entry: UInt64 = 0
        var entryNs: UInt64 = 0
        /// Records that it appends.
        var records: UInt32 = 0
        /// How many of the hops at its place are its own.
        var hopCount = 0
    }

    /// Requests that are followed at the same time; further ones are not.
    private static let pendingMax = 65_536
    /// Questions to other nodes that are kept of one request.
    private static let hopsMax = 8
    /// Moments at which the journal was synced that are remembered.
    private static let syncsMax = 4_096

    private var index = RequestIndex()
    /// Places of requests, used again when they are free. Following a request allocates nothing.
    private var pending: [Pending] = []
    /// Of each place, `hopsMax`.
    private var hops: [Hop] = []
    private var free: [Int] = []
    /// The place that was asked for last: mostly it is asked for again.
    private var last: (key: UInt64, place: Int) = (0, 0)
    /// Which entries were durable when.
    private var syncs: Deque<(entry: UInt64, atNs: UInt64)> = []
    private var random: SplitMix64
    private var budget: TokenBucket
    private let slowNs: UInt64
    /// From which duration on a request is slow, in microseconds.
    var slowUs: UInt64 { slowNs / 1_000 }
    /// By kind.
    private(set) var latencies = [LatencyHistogram](repeating: LatencyHistogram(), count: RequestKind.allCases.count)
    /// Requests that took longer than the limit.
    private(set) var slowRequests: UInt64 = 0

    /// Requests that should have been recorded, and were too many.
    private(set) var tracesSkipped: UInt64 = 0

    /// Requests above `slowMs` are recorded (0: none), and `tracesPerSecond` of those that ask for it.
    init(slowMs: UInt64, tracesPerSecond: Int = 100, seed: UInt64) {
        budget = TokenBucket(perSecond: tracesPerSecond)
        slowNs = slowMs == 0 ? .max : slowMs * 1_000_000
        random = SplitMix64(seed: seed)
    }

    /// A request has arrived.
    mutating func begin(_ key: Key, _ header: FrameHeader, _ message: Message, atNs now: UInt64) {
        guard header.requestID != .oneWay, let kind = RequestKind(message), index.count < Self.pendingMax else {
            return
        }
        var request = Pending(
            key: key.number, channel: key.channel, kind: kind, type: header.type, subject: RequestSubject(message),
            startNs: now,
            // Without a trace of its own it gets one, by which the other nodes' parts are found if it turns out to be slow.
            context: header.trace
                ?? TraceContext(trace: TraceID(high: random.next(), low: random.next()), span: 0, isSampled: false),
            span: random.next())
        // Whoever coordinates decides for the other nodes too.
        if request.context.isSampled, kind != .replica, budget.take(nowMs: Int64(now / 1_000_000)) != nil {
            tracesSkipped += 1
            request.context.isSampled = false
        }
        if case .produce(let produce) = message { request.records = produce.batch.count }
        let place: Int
        if let known = index[request.key] {
            // A client has used a number twice.
            place = known
            pending[place] = request
        } else if let free = free.popLast() {
            place = free
            pending[place] = request
        } else {
            place = pending.count
            pending.append(request)
            let none = Hop(type: .error, node: .none, request: .oneWay, startNs: 0)
            hops.append(contentsOf: repeatElement(none, count: Self.hopsMax))
        }
        index[request.key] = place
        last = (request.key, place)
    }

    private mutating func place(of key: Key) -> Int? {
        let number = key.number
        // A frame that wants no answer on the first channel has 0.
        guard number != 0 else { return nil }
        if last.key == number { return last.place }
        guard let place = index[number] else { return nil }
        last = (number, place)
        return place
    }

    private mutating func remove(_ place: Int) {
        index[pending[place].key] = nil
        pending[place].subject = .nothing
        free.append(place)
        last = (0, 0)
    }

    /// The core has written entries while it handled the request, up to this one.
    mutating func wrote(_ key: Key, upTo entry: JournalSequence, atNs now: UInt64) {
        guard let place = place(of: key) else { return }
        pending[place].entry = entry.rawValue
        pending[place].entryNs = now
    }

    /// The core asks another node on behalf of a request. Returns the trace for the frame.
    mutating func ask(
        _ node: NodeID, _ request: RequestID, _ type: MessageType, for key: Key, atNs now: UInt64
    ) -> TraceContext? {
        guard let place = place(of: key), pending[place].hopCount < Self.hopsMax else { return nil }
        hops[place * Self.hopsMax + pending[place].hopCount] = Hop(
            type: type, node: node, request: request, startNs: now)
        pending[place].hopCount += 1
        return pending[place].context.passed(by: pending[place].span &+ UInt64(pending[place].hopCount))
    }

    /// The trace of a request when everybody is asked to record it.
    mutating func sampledContext(of key: Key) -> TraceContext? {
        guard let place = place(of: key), pending[place].context.isSampled else { return nil }
        return pending[place].context.passed(by: pending[place].span)
    }

    /// Another node has answered.
    mutating func answered(by node: NodeID, _ request: RequestID, for key: Key, atNs now: UInt64) {
        guard let place = place(of: key) else { return }
        let first = place * Self.hopsMax
        for hop in (first..<first + pending[place].hopCount).reversed()
        where hops[hop].request == request && hops[hop].node == node && hops[hop].endNs == 0 {
            hops[hop].endNs = now
            return
        }
    }

    /// The journal has everything up to an entry.
    mutating func durable(_ entry: JournalSequence, atNs now: UInt64) {
        if syncs.count == Self.syncsMax { syncs.removeFirst() }
        syncs.append((entry.rawValue, now))
    }

    /// A connection has ended, and with it the interest in its answers.
    mutating func forget(_ channel: ChannelID) {
        for place in pending.indices where pending[place].channel == channel && index[pending[place].key] == place {
            remove(place)
        }
    }

    /// A request that is worth recording, with where its time went.
    struct Record {
        /// What was asked.
        let type: MessageType
        let subject: RequestSubject
        let isSlow: Bool
        /// The trace, with the span that has caused the request.
        let context: TraceContext
        let span: UInt64
        let startNs: UInt64
        let endNs: UInt64
        /// From the last entry's writing until it was durable; nil when nothing was written, or it is not known.
        let disk: ClosedRange<UInt64>?
        /// Questions to other nodes; those without an answer have no end.
        let hops: [(type: MessageType, node: NodeID, startNs: UInt64, endNs: UInt64?)]
        /// Of a publish: how many records.
        let records: UInt32
    }

    /// A request has been answered. Returns what is to be recorded.
    mutating func end(_ key: Key, atNs now: UInt64) -> Record? {
        guard let place = place(of: key) else { return nil }
        defer { remove(place) }
        let durationNs = now - min(now, pending[place].startNs)
        latencies[pending[place].kind.index].add(us: durationNs / 1_000)
        // What a coordinator waits for is its own request's time, and counted there.
        let isSlow = durationNs >= slowNs
        if isSlow { slowRequests += 1 }
        guard isSlow || pending[place].context.isSampled else { return nil }
        let request = pending[place]
        return Record(
            type: request.type, subject: request.subject, isSlow: isSlow, context: request.context,
            span: request.span, startNs: request.startNs, endNs: now, disk: diskWait(of: request),
            hops: hops[place * Self.hopsMax..<place * Self.hopsMax + request.hopCount].map {
                ($0.type, $0.node, $0.startNs, $0.endNs == 0 ? nil : $0.endNs)
            },
            records: request.kind == .publish ? request.records : 0)
    }

    private func diskWait(of request: Pending) -> ClosedRange<UInt64>? {
        guard request.entry > 0 else { return nil }
        // The first sync that covers the entry.
        var low = syncs.startIndex
        var high = syncs.endIndex
        while low < high {
            let middle = (low + high) / 2
            if syncs[middle].entry < request.entry { low = middle + 1 } else { high = middle }
        }
        guard low < syncs.endIndex else { return nil }
        return request.entryNs...max(request.entryNs, syncs[low].atNs)
    }
}
