import StormoClient
import Synchronization
import Wire
import WireTransport

/// The one watch of a prefix that all its streams share.
final class PrefixFeed: Sendable {
    let prefix: [UInt8]
    let watches: WatchFeeds
    let streams: LiveStreams<PrefixAudience<StreamSink>>
    private let slot: ClientSlots.Slot
    private let state = Mutex((task: Task<Void, Never>?.none, isStopped: false))

    init(_ prefix: [UInt8], slot: ClientSlots.Slot, in watches: WatchFeeds) {
        let limits = watches.feeds.limits
        (self.prefix, self.slot, self.watches) = (prefix, slot, watches)
        streams = LiveStreams(
            PrefixAudience(bytesMax: limits.streamPartBytes, recentBytesMax: limits.topicStreamBytesMax),
            countingIn: watches.feeds.metrics)
    }

    /// Names it in logs.
    var name: String { "the prefix '\(Key(prefix))'" }

    /// Begins at the place of the audience's first stream.
    func start() {
        state.withLock { state in
            guard !state.isStopped else { return }
            state.task = Task.detached(executorPreference: watches.feeds.client.taskExecutor) { [self] in
                await run()
                watches.detach(from: self, endsAll: true)
            }
        }
    }

    /// Only ``WatchFeeds`` calls this, once.
    func stop() {
        state.withLock { exchange(&$0, with: (nil, true)).task }?.cancel()
        streams.end()
        slot.release()
    }

    private func run() async {
        var (health, keptAliveMs) = (SourceHealth(nowMs: SystemClock.monotonicMs), SystemClock.monotonicMs)
        // Doubles with each request. A node never learns that a watch has ended, so a brief one must not leave a long wait there.
        var waitMs = StormoClient.watchWaitMs / 16
        while !Task.isCancelled {
            let request = WatchRequest(
                prefix: prefix, position: streams.withAudience { $0.place?.position }, waitMs: waitMs)
            do throws(ClientError) {
                let answer = try await watches.feeds.client.answer(request)
                for part in streams.withAudience({ $0.parts(of: answer) }) {
                    await streams.deliver { $0.advance(through: part) }
                }
                streams.withAudience { $0.expireRecent() }
                health.recordSuccess(nowMs: SystemClock.monotonicMs)
                waitMs = min(2 * waitMs, StormoClient.watchWaitMs)
            } catch {
                guard await watches.outlasts(error, of: name, &health, waitMs: waitMs) else { return }
            }
            if SystemClock.monotonicMs >= keptAliveMs + watches.feeds.limits.watchCommentMs {
                keptAliveMs = SystemClock.monotonicMs
                await streams.keepAlive()
            }
        }
    }
}

/// One stream of a ``PrefixFeed`` while it is outside the audience. It holds no page while it waits for its client.
struct PrefixReader: StreamReader {
    private let feed: PrefixFeed
    private let view: WatchView
    private let start: WatchStream.Start
    private var place: PrefixPlace
    private var pace: StreamPace
    private var health = SourceHealth(nowMs: SystemClock.monotonicMs)
    /// The response to the request at `place`, until it is read.
    private var answer: WatchAnswer?

    init(
        of feed: PrefixFeed, view: WatchView, from start: WatchStream.Start, at place: PrefixPlace,
        answer: WatchAnswer?, pace: StreamPace
    ) {
        (self.feed, self.view, self.start, self.place, self.answer, self.pace) = (
            feed, view, start, place, answer, pace
        )
    }

    func open() async throws { try await pace.sink.writer.send(start.opening(for: view)) }

    mutating func resume(at place: PrefixPlace) async throws {
        self.place = place
        try await pace.sink.drain()
        health.recordSuccess(nowMs: SystemClock.monotonicMs)
    }

    mutating func catchUp() async throws -> Bool {
        defer { pace.release() }
        while !pace.sink.isEnded {
            var text = StreamText()
            switch answer == nil ? join(&text) : readAnswer(into: &text) {
            case .joined: return true
            case .send(let neededBytes):
                try await pace.send(&text)
                try await pace.reserve(neededBytes)
                health.recordSuccess(nowMs: SystemClock.monotonicMs)
            case .ask: guard try await ask() else { return false }
            }
        }
        return false
    }

    private enum Step {
        case joined
        case send(neededBytes: Int?)
        case ask
    }

    private mutating func join(_ text: inout StreamText) -> Step {
        switch feed.streams.withAudience({ [view, place, sink = pace.sink] in $0.join(sink, view: view, at: place) }) {
        case .founded: feed.start()
        case .joined: break
        case .apart: return .ask
        case .behind(let events):
            pace.reserveIfSpare(events.reduce(0) { $0 + $1.change.eventBytesMax })
            let neededBytes = place.read(events, for: view, into: &text, bytesMax: pace.bytesMax)
            return .send(neededBytes: text.bytes.isEmpty ? neededBytes : nil)
        }
        // The audience has the memory of keys now.
        place = place.forgetful
        return .joined
    }

    private mutating func readAnswer(into text: inout StreamText) -> Step {
        guard let answer = answer.take() else { return .ask }
        pace.reserveIfSpare(answer.items.reduce(0) { $0 + WatchEvent.Change($1).eventBytesMax })
        let neededBytes = place.read(answer, for: view, into: &text, bytesMax: pace.bytesMax)
        return .send(neededBytes: text.bytes.isEmpty ? neededBytes : nil)
    }

    /// Returns false if the stream must end.
    private mutating func ask() async throws -> Bool {
        switch await feed.watches.page(of: feed.prefix, at: place.position) {
        case .success(let found):
            answer = found
            // The feed is at another node, or scans.
            if found.items.isEmpty, place.isCurrent {
                try await Task.sleep(for: .milliseconds(feed.watches.feeds.limits.watchPauseMs / 4))
            }
            return true
        case .failure(let error):
            var nothing = StreamText()
            try await pace.send(&nothing)
            return await feed.watches.outlasts(error, of: feed.name, &health, waitMs: 0)
        }
    }
}
