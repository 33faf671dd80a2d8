import Logging
import StormoClient
import Synchronization
import Wire
import WireTransport

/// The one watch that the streams of all single keys share: a set of keys in a session at one node.
final class KeyFeed: Sendable {
    private struct State {
        /// The keys whose membership of the session may differ from that of the audience.
        var unsent: Set<Key> = []
        var streams: [StreamSink: Key] = [:]
        /// Wakes the present session.
        var bell: AsyncStream<Void>.Continuation?
        var task: Task<Void, Never>?
        var isStopped = false
    }

    let watches: WatchFeeds
    let streams: LiveStreams<KeyAudience<StreamSink>>
    private let state = Mutex(State())

    init(in watches: WatchFeeds) {
        self.watches = watches
        streams = LiveStreams(
            KeyAudience(bytesMax: watches.feeds.limits.streamPartBytes), countingIn: watches.feeds.metrics)
    }

    private var client: StormoClient { watches.feeds.client }

    func add(_ sink: StreamSink, of key: Key) {
        let isFirst = streams.withAudience { $0.attach(to: key) }
        state.withLock { state in
            state.streams[sink] = key
            if isFirst, state.unsent.insert(key).inserted { state.bell?.yield() }
            guard state.task == nil, !state.isStopped else { return }
            state.task = Task.detached(executorPreference: client.taskExecutor) { [self] in
                await run()
                watches.end(self)
            }
        }
    }

    func remove(_ sink: StreamSink, of key: Key) {
        let wasLast = streams.withAudience { $0.detach(from: key) }
        state.withLock { state in
            state.streams[sink] = nil
            if wasLast, state.unsent.insert(key).inserted { state.bell?.yield() }
        }
    }

    /// Only ``WatchFeeds`` calls this, once. The node drops the session by itself.
    func stop() {
        state.withLock { state in
            state.isStopped = true
            return state.task.take()
        }?.cancel()
        streams.end()
    }

    // MARK: Sessions

    private func run() async {
        var health = SourceHealth(nowMs: SystemClock.monotonicMs)
        var keptAliveMs = SystemClock.monotonicMs
        var failed: Set<NodeID> = []
        while true {
            let nodes = await client.keySetNodes()
            if failed.isSuperset(of: nodes) { failed = [] }
            var error = ClientError.unreachable("no node that can watch a set of keys is connected")
            if let node = nodes.first(where: { !failed.contains($0) }) {
                error = await follow(at: node) {
                    health.recordSuccess(nowMs: SystemClock.monotonicMs)
                    failed = []
                    guard SystemClock.monotonicMs >= keptAliveMs + watches.feeds.limits.watchCommentMs else { return }
                    keptAliveMs = SystemClock.monotonicMs
                    await streams.keepAlive()
                }
                failed.insert(node)
            }
            // The time that one silent node has cost does not count against the others.
            let waitMs = StormoClient.watchWaitMs + UInt32(clamping: watches.feeds.limits.streamStallMs)
            guard await watches.outlasts(error, of: "single keys", &health, waitMs: waitMs) else { return }
        }
    }

    /// Runs one session, and returns the error that has ended it.
    private func follow(at node: NodeID, afterResponse: () async -> Void) async -> ClientError {
        let session = UInt64.random(in: 0 ... .max)
        let (rings, bell) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        state.withLock { $0.bell = bell }
        let keys = streams.withAudience { $0.keys }
        state.withLock { $0.unsent.formUnion(keys) }
        do { try await sendChange(0, of: session, to: node) } catch { return error }
        bell.yield()
        return await withTaskGroup(of: Result<[ScanItem], ClientError>.self) { group in
            defer { group.cancelAll() }
            group.addTask { [self] in .failure(await sendChanges(of: session, to: node, at: rings)) }
            for sequence in UInt64(0)... {
                let request = KeySetRequest(session: session, sequence: sequence, waitMs: StormoClient.watchWaitMs)
                group.addTask { [client] in
                    do throws(ClientError) { return .success(try await client.answer(request, at: node)) } catch {
                        return .failure(error)
                    }
                }
                do throws(ClientError) {
                    guard let items = try await group.next()?.get() else { break }
                    let origin = watches.origin
                    await streams.deliver { $0.advance(through: items, origin: origin) }
                    await afterResponse()
                } catch { return error }
            }
            return .closed
        }
    }

    private func sendChanges(of session: UInt64, to node: NodeID, at rings: AsyncStream<Void>) async -> ClientError {
        var sequence: UInt64 = 1
        for await _ in rings {
            while !Task.isCancelled, state.withLock({ !$0.unsent.isEmpty }) {
                do { try await sendChange(sequence, of: session, to: node) } catch { return error }
                sequence += 1
            }
        }
        return .closed
    }

    private func sendChange(_ sequence: UInt64, of session: UInt64, to node: NodeID) async throws(ClientError) {
        let keys = state.withLock { state in
            let keys = Array(state.unsent.prefix(WireLimits.scanItemsMax))
            state.unsent.subtract(keys)
            return keys
        }
        let change = streams.withAudience { audience in
            ChangeKeySet(
                session: session, sequence: sequence, added: keys.filter(audience.isFollowed),
                removed: keys.filter { !audience.isFollowed($0) })
        }
        do { try await client.apply(change, at: node) } catch {
            guard error.watchRefusal == .keys, sequence > 0 else { throw error }
            // The other streams go on.
            let refused = Set(change.added)
            for (sink, key) in state.withLock(\.streams) where refused.contains(key) { sink.end() }
            watches.feeds.reportStall(of: "\(refused.count) further keys", error)
        }
    }
}

/// One stream of a ``KeyFeed`` while it is outside the audience. It holds no value while it waits for its client.
struct KeyReader: StreamReader {
    private let feed: KeyFeed
    private let key: Key
    private let view: WatchView
    private let start: WatchStream.Start
    private var place: KeyPlace
    private var pace: StreamPace
    private var health = SourceHealth(nowMs: SystemClock.monotonicMs)
    /// The key's state as it was read last, until it is sent.
    private var found: Cell??
    /// Whether the stream has to read the key before it may join.
    private var isStale = true

    init(of feed: KeyFeed, key: Key, view: WatchView, from start: WatchStream.Start, found: Cell??, pace: StreamPace) {
        (self.feed, self.key, self.view, self.start, self.found, self.pace) = (feed, key, view, start, found, pace)
        place = KeyPlace(state: start.id.state, isSynced: start.id.position != nil)
    }

    func open() async throws { try await pace.sink.writer.send(start.opening(for: view)) }

    mutating func resume(at place: KeyPlace) async throws {
        self.place = place
        try await pace.sink.drain()
        health.recordSuccess(nowMs: SystemClock.monotonicMs)
    }

    mutating func catchUp() async throws -> Bool {
        defer { pace.release() }
        while !pace.sink.isEnded {
            if found != nil {
                var text = StreamText()
                let neededBytes = readFound(into: &text)
                try await pace.send(&text)
                try await pace.reserve(neededBytes)
                health.recordSuccess(nowMs: SystemClock.monotonicMs)
            } else if isStale {
                guard await ask() else { return false }
            } else if join() {
                return true
            }
        }
        return false
    }

    private mutating func join() -> Bool {
        let joining = feed.streams.withAudience { [key, view, place, sink = pace.sink] in
            $0.join(sink, of: key, view: view, at: place)
        }
        guard case .behind(let cell) = joining else { return true }
        if let cell { found = cell } else { isStale = true }
        return false
    }

    /// Returns the bytes that the event needs, if it has not fitted.
    private mutating func readFound(into text: inout StreamText) -> Int? {
        let (cell, origin) = (found.take() ?? nil, feed.watches.origin)
        var neededBytes = place.read(cell, of: key, for: view, origin: origin, into: &text, bytesMax: pace.bytesMax)
        if let bytes = neededBytes {
            pace.reserveIfSpare(bytes)
            neededBytes = place.read(cell, of: key, for: view, origin: origin, into: &text, bytesMax: pace.bytesMax)
        }
        isStale = neededBytes != nil
        return neededBytes
    }

    /// Returns false if the stream must end.
    private mutating func ask() async -> Bool {
        switch await feed.watches.cell(of: key) {
        case .success(let cell):
            found = .some(cell)
            return true
        case .failure(let error): return await feed.watches.outlasts(error, of: "the key '\(key)'", &health, waitMs: 0)
        }
    }
}
