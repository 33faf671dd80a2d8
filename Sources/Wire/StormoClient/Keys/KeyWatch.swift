import Logging
public import Wire

/// Something that a watch reports.
public struct WatchEvent: Hashable, Sendable {
    /// What it is about.
    public enum Change: Hashable, Sendable {
        /// The key has this value.
        case put(Key, VersionedValue)
        /// The key has no value; the deletion has this version.
        case delete(Key, version: Ballot)
        /// The position was lost: forget all keys of the prefix, those that there are follow.
        case reset
        /// Nothing was changed up to this position.
        case nothing
    }

    /// What has changed.
    public var change: Change
    /// Where a later watch goes on so that nothing is missed, though it may repeat what was reported since, or everything
    /// that there is; nil: at the beginning.
    public var position: WatchPosition?
    /// The version of this change when others lie between it and the position: a later watch that is given both repeats none of them.
    public var last: Ballot?

    public init(change: Change, position: WatchPosition?, last: Ballot? = nil) {
        self.change = change
        self.position = position
        self.last = last
    }

    /// Nothing lies between it and this position.
    mutating func end(at position: WatchPosition) {
        self.position = position
        last = nil
    }
}

/// The keys of a prefix as they change, for whoever iterates; nothing is asked of the cluster in between. It waits
/// for the cluster while that is away, and goes on at another node when one fails. It never goes back for a key.
public struct KeyWatch: AsyncSequence, Sendable {
    let router: Router
    let prefix: [UInt8]
    let position: WatchPosition?
    let last: Ballot?

    /// Begins to watch.
    public func makeAsyncIterator() -> Iterator { Iterator(self) }

    /// Takes one event after the other.
    public struct Iterator: AsyncIteratorProtocol, Sendable {
        private let router: Router
        private let prefix: [UInt8]
        private var cursor: WatchCursor
        /// What has been reported and not taken yet, last first.
        private var pending: [WatchEvent] = []
        /// Doubles with each request. A node never learns that a watch has ended, so a brief one must not leave a long wait there.
        private var waitMs = ClientLimits.watchMs / 16

        init(_ watch: KeyWatch) {
            router = watch.router
            prefix = watch.prefix
            cursor = WatchCursor(position: watch.position, last: watch.last)
        }

        /// The next event; never nil. Throws `refused(.invalid)` for a prefix that is too long, `closed` with the client,
        /// and `CancellationError` when the task is cancelled.
        public mutating func next() async throws -> WatchEvent? {
            while true {
                if let event = pending.popLast() { return event }
                pending = cursor.take(try await ask()).reversed()
                waitMs = Swift.min(2 * waitMs, ClientLimits.watchMs)
            }
        }

        private func request() async throws(ClientError) -> WatchAnswer {
            try await router.watch(
                WatchRequest(prefix: prefix, position: cursor.position, waitMs: waitMs),
                patienceMs: ClientLimits.watchMs)
        }

        /// Asks until there is an answer.
        private func ask() async throws -> WatchAnswer {
            var backoff = Backoff(pauseMs: ClientLimits.consumerPauseMs)
            while true {
                try Task.checkCancellation()
                do throws(ClientError) {
                    return try await request()
                } catch {
                    if Task.isCancelled { throw CancellationError() }
                    switch error {
                    case .closed, .refused(.invalid, _): throw error
                    default: break
                    }
                    if backoff.failures % 10 == 0 {
                        router.engine.logger.warning("watching '\(Key(prefix))' waits: \(error)")
                    }
                }
                try await Task.sleep(for: .milliseconds(backoff.nextMs()))
            }
        }
    }
}
