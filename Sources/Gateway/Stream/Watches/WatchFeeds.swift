import DequeModule
import Logging
import StormoClient
import Synchronization
import Wire
import WireTransport

/// The watches that a gateway's streams share at present, and the reads with which those streams catch up.
final class WatchFeeds: Sendable {
    private struct State {
        /// Each with the number of its streams.
        var prefixes: [[UInt8]: (feed: PrefixFeed, streams: Int)] = [:]
        var keys: (feed: KeyFeed, streams: Int)?
        var keysUsedMs: UInt64 = 0
        var isTending = false
    }

    let feeds: LiveFeeds
    /// One slot for each stream.
    let streams: ClientSlots
    /// One slot for each prefix, however many streams watch it. It counts against the first one's client.
    private let prefixes: ClientSlots
    private let pages: SharedReads<WatchRequest, Result<WatchAnswer, ClientError>>
    private let cells: SharedReads<Key, Result<Cell?, ClientError>>
    private let state = Mutex(State())

    init(_ feeds: LiveFeeds) {
        func slots(_ what: String, _ capacity: Int) -> ClientSlots {
            ClientSlots(what, capacity: capacity, clientPercent: feeds.limits.clientSharePercent) {
                feeds.metrics.count(.watchersRefused)
            }
        }
        self.feeds = feeds
        streams = slots("watches", feeds.limits.watchersMax)
        prefixes = slots("watched prefixes", feeds.limits.watchedPrefixesMax)
        let (turns, client) = (ReadTurns(count: feeds.limits.watchReadsMax), feeds.client)
        pages = SharedReads(on: client) { request throws(ClientError) in
            try await turns.wait()
            defer { turns.pass() }
            return try await client.answer(request)
        }
        cells = SharedReads(on: client) { key throws(ClientError) in
            try await turns.wait()
            defer { turns.pass() }
            return try await client.cell(of: key)
        }
    }

    /// Asks a node without waiting for changes. Streams at the same position share the request.
    func page(of prefix: [UInt8], at position: WatchPosition?) async -> Result<WatchAnswer, ClientError> {
        await pages.answer(WatchRequest(prefix: prefix, position: position, waitMs: 0))
    }

    func cell(of key: Key) async -> Result<Cell?, ClientError> { await cells.answer(key) }

    /// What the ids of single keys name: a member of the ring, and a moment that has passed on every clock.
    var origin: WatchPosition {
        let time = HybridTime(
            milliseconds: max(feeds.client.clusterTimeMs, WatchStream.clocksApartMs) - WatchStream.clocksApartMs)
        return WatchPosition(time: time, after: [], node: feeds.client.cluster?.ring?.members.first?.id ?? NodeID(0))
    }

    // MARK: Feeds

    /// Attaches a stream, which must be detached again. `isFirst` is true if no other stream watches the prefix.
    func attach(to prefix: [UInt8], for call: Call) throws(Problem) -> (feed: PrefixFeed, isFirst: Bool) {
        try state.withLock { state throws(Problem) in
            if state.prefixes[prefix] == nil {
                state.prefixes[prefix] = (PrefixFeed(prefix, slot: try prefixes.acquire(for: call), in: self), 0)
            }
            state.prefixes[prefix]?.streams += 1
            guard let entry = state.prefixes[prefix] else { preconditionFailure("the entry was just made") }
            startTending(&state)
            return (entry.feed, entry.streams == 1)
        }
    }

    func attachToKeys() -> KeyFeed {
        state.withLock { state in
            let entry = state.keys ?? (KeyFeed(in: self), 0)
            state.keys = (entry.feed, entry.streams + 1)
            startTending(&state)
            return entry.feed
        }
    }

    /// A feed ends with its last stream, or with all of them if `endsAll`.
    func detach(from feed: PrefixFeed, endsAll: Bool = false) {
        let isOver = state.withLock { state in
            guard let entry = state.prefixes[feed.prefix], entry.feed === feed else { return false }
            state.prefixes[feed.prefix] = endsAll || entry.streams == 1 ? nil : (feed, entry.streams - 1)
            return state.prefixes[feed.prefix] == nil
        }
        if isOver { feed.stop() }
    }

    /// The feed of single keys lingers, so that brief streams do not leave one session each at a node.
    func detach(from feed: KeyFeed) {
        state.withLock { state in
            guard state.keys?.feed === feed else { return }
            state.keys?.streams -= 1
            state.keysUsedMs = SystemClock.monotonicMs
        }
    }

    /// Ends the feed of single keys and its streams.
    func end(_ feed: KeyFeed) { if state.withLock({ $0.keys?.feed === feed && $0.keys.take() != nil }) { feed.stop() } }

    private func startTending(_ state: inout State) {
        guard !exchange(&state.isTending, with: true) else { return }
        Task.detached { [self] in
            repeat { try? await Task.sleep(for: .milliseconds(feeds.limits.watchPauseMs)) } while tend()
        }
    }

    /// Ends all streams while the gateway drains, and a feed that has lingered. Returns false when there are no feeds.
    private func tend() -> Bool {
        let isDraining = feeds.draining.isSet
        let (prefixes, keys, isTending) = state.withLock { state in
            let isUnused =
                state.keys?.streams == 0 && SystemClock.monotonicMs >= state.keysUsedMs + feeds.limits.streamLingerMs
            let keys = isDraining || isUnused ? state.keys.take()?.feed : nil
            state.isTending = !state.prefixes.isEmpty || state.keys != nil
            return (isDraining ? state.prefixes.values.map(\.feed) : [], keys, state.isTending)
        }
        for feed in prefixes { detach(from: feed, endsAll: true) }
        keys?.stop()
        return isTending
    }

    // MARK: Failures

    /// Follows a failed request. Returns true after a pause if it is worth repeating, and false if its streams must end.
    func outlasts(_ error: ClientError, of what: String, _ health: inout SourceHealth, waitMs: UInt32) async -> Bool {
        guard error != .closed, !Task.isCancelled else { return false }
        let nowMs = SystemClock.monotonicMs
        // Another gateway would find the nodes as full, and refuse the stream.
        let isFull = error.watchRefusal == .prefixes || error.watchRefusal == .waiters
        if isFull { health.recordSuccess(nowMs: nowMs) }
        health.recordFailure(waitMs: waitMs, nowMs: nowMs)
        guard health.failedForMs < feeds.limits.streamStallMs else {
            feeds.reportStall(of: what, error)
            return false
        }
        if isFull { feeds.logger.warning("a watch waits", metadata: ["of": "\(what)", "error": "\(error)"]) }
        return (try? await Task.sleep(for: .milliseconds(feeds.limits.watchPauseMs / 4))) != nil
    }
}

extension ClientError {
    /// The limit of watches that the nodes have reached; nil for any other error.
    var watchRefusal: WatchRefusal? {
        if case .overloaded(let detail) = self { WatchRefusal(detail: detail) } else { nil }
    }
}

/// Lets a bounded number of reads run at a time, in the order of their arrival, so that a crowd leaves room for other requests.
private final class ReadTurns: Sendable {
    /// A read that has waited for longer fails, in ms. The queue thus empties quickly during an outage.
    private static let waitMsMax: UInt64 = 2_000

    private let state: Mutex<(free: Int, waiting: Deque<UnsafeContinuation<Void, Never>>)>

    init(count: Int) { state = Mutex((count, [])) }

    /// The caller must `pass` its turn, unless this throws.
    func wait() async throws(ClientError) {
        let startMs = SystemClock.monotonicMs
        await withUnsafeContinuation { waiter in
            let isFree = state.withLock { state in
                guard state.free == 0 else { return exchange(&state.free, with: state.free - 1) > 0 }
                state.waiting.append(waiter)
                return false
            }
            if isFree { waiter.resume() }
        }
        guard SystemClock.monotonicMs > startMs + Self.waitMsMax else { return }
        pass()
        throw .overloaded("the reads of other streams have not ended")
    }

    func pass() {
        state.withLock { state in
            if state.waiting.isEmpty { state.free += 1 }
            return state.waiting.popFirst()
        }?.resume()
    }
}
