import Logging
import NIOCore
import StormoClient
import Synchronization
import Wire
import WireTransport

/// The feeds that a gateway's streams follow at present, and the pages that they share.
final class LiveFeeds: Sendable {
    enum Key: Hashable, Sendable {
        case topic(TopicID)
        case application(String)

        var isOfApplication: Bool { if case .application = self { true } else { false } }
    }

    private struct Entry {
        let feed: LiveFeed
        /// The streams that are attached to it.
        var streams = 0
        var usedMs: UInt64 = 0
    }

    private struct State {
        var entries: [Key: Entry] = [:]
        var lastNumber = 0
        var isClosed = false
    }

    let client: StormoClient
    let limits: GatewayLimits
    let metrics: GatewayMetrics
    let memory: GatewayMemory
    let draining: StreamEnd
    let logger: Logger
    let pages: Mutex<RecentPages>
    private let state = Mutex(State())
    /// When a stall was logged last.
    private let stallLoggedMs = Mutex<UInt64?>(nil)

    init(
        client: StormoClient, limits: GatewayLimits, metrics: GatewayMetrics, memory: GatewayMemory,
        draining: StreamEnd, logger: Logger
    ) {
        (self.client, self.limits, self.metrics, self.memory) = (client, limits, metrics, memory)
        (self.draining, self.logger) = (draining, logger)
        pages = Mutex(RecentPages(bytesMax: limits.recentPagesBytes))
    }

    /// Attaches a stream to a running feed; nil if there is none. The stream must be detached again.
    func attach(to key: Key) -> LiveFeed? {
        state.withLock { state in
            state.entries[key]?.streams += 1
            return state.entries[key]?.feed
        }
    }

    /// The same, but starts the feed at `ends` if it is not running.
    /// - Parameter reserve: takes what a new feed holds until its end.
    func attach(
        to key: Key, of sources: [StreamSource], at ends: [TopicEnds],
        reserve: () throws(Problem) -> ClientSlots.Slot? = { nil }
    ) throws(Problem) -> LiveFeed {
        let (feed, isNew) = try state.withLock { state throws(Problem) -> (LiveFeed, Bool) in
            guard !state.isClosed else { throw Problem(.closed) }
            let known = state.entries[key]?.feed
            state.lastNumber += 1
            let feed: LiveFeed
            if let known {
                feed = known
            } else {
                feed = LiveFeed(
                    key, number: state.lastNumber, sources: sources, at: ends, slot: try reserve(), in: self)
            }
            state.entries[key, default: Entry(feed: feed)].streams += 1
            return (feed, known == nil)
        }
        feed.learn(ends)
        if isNew { feed.start() }
        return feed
    }

    func detach(from feed: LiveFeed) {
        state.withLock { state in
            guard state.entries[feed.key]?.feed === feed else { return }
            state.entries[feed.key]?.streams -= 1
            state.entries[feed.key]?.usedMs = SystemClock.monotonicMs
        }
        endIfUnused(feed)
    }

    /// A topic's feed ends with its last stream. An application's lingers, so that a page which reloads finds it running.
    func endIfUnused(_ feed: LiveFeed) {
        let lingerMs = feed.isOfApplication ? limits.streamLingerMs : 0
        end(feed) { $0.streams == 0 && SystemClock.monotonicMs >= $0.usedMs + lingerMs }
    }

    /// Ends a feed and its streams.
    func end(_ feed: LiveFeed) { end(feed) { _ in true } }

    private func end(_ feed: LiveFeed, if condition: (Entry) -> Bool) {
        let isRemoved = state.withLock { state in
            guard let entry = state.entries[feed.key], entry.feed === feed, condition(entry) else { return false }
            state.entries[feed.key] = nil
            return true
        }
        if isRemoved { feed.stop() }
    }

    func streamCount(of key: Key) -> Int { state.withLock { $0.entries[key]?.streams ?? 0 } }

    /// Counts that streams end because their source has failed, and logs it at most once a second.
    func reportStall(of source: String, _ error: ClientError) {
        metrics.count(.streamStalls)
        let nowMs = SystemClock.monotonicMs
        let isDue = stallLoggedMs.withLock { loggedMs in
            guard loggedMs.map({ nowMs >= $0 + 1_000 }) ?? true else { return false }
            loggedMs = nowMs
            return true
        }
        guard isDue else { return }
        logger.warning(
            "streams end, so that their clients try another gateway",
            metadata: ["of": "\(source)", "error": "\(error)"])
    }

    /// The response for a stream that cannot begin during an outage. That of an `EventSource` ends at once, so that it connects again.
    /// Any other client gets the error, at which the packages go to another gateway.
    /// - Parameter id: where the client resumes.
    func deferral(of source: String, for call: Call, at id: String?, after error: ClientError) throws(Problem)
        -> Response
    {
        guard error.isOutage, call.acceptsEventStream else { throw Problem(error) }
        reportStall(of: source, error)
        return .events { checked in
            // This tells the client nothing that needs a right.
            var writer = checked
            writer.access = nil
            try await writer.send(ServerSentEvent.opening(id: id))
        }
    }

    /// Cuts off a client that does not keep up. It can resume.
    func drop(_ sink: StreamSink) {
        guard !sink.isEnded else { return }
        metrics.count(.streamClientsDropped)
        sink.end()
        sink.writer.channel.close(promise: nil)
    }

    /// Ends all streams, and refuses new ones.
    func close() {
        let feeds = state.withLock { state in
            state.isClosed = true
            return state.entries.values.map(\.feed)
        }
        for feed in feeds { end(feed) }
    }
}

extension ClientError {
    /// Whether too few nodes respond to this gateway, or to each other.
    var isOutage: Bool {
        switch self {
        case .noQuorum, .unreachable, .refused(.noQuorum, _), .refused(.notPrimary, _), .refused(.notReady, _): true
        default: false
        }
    }
}
