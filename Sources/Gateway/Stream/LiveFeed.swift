import Logging
import NIOCore
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Reads the new records of some topics once, and writes their events to all streams that have caught up
/// (docs/internals/gateway.md). ``StreamAudience`` decides who gets which bytes, and ``LiveStreams`` writes them.
final class LiveFeed: Sendable {
    /// How much a feed has read.
    struct Volume: Sendable {
        var records = 0
        var bytes = 0
    }

    private struct State {
        var shapes: [TopicShape]
        /// The streams that are not in the audience, each with the volume at which its client stopped reading, if it has.
        var alone: [StreamSink: Volume?] = [:]
        var loads: [FeedPartition: PageLoads<StreamSink>] = [:]
        /// As last reported. Recent pages may still have earlier records.
        var firstOffsets: [FeedPartition: Offset] = [:]
        var volume = Volume()
        var health: [FeedPartition: SourceHealth] = [:]
        var task: Task<Void, Never>?
        var isStopped = false
    }

    let key: LiveFeeds.Key
    let sources: [StreamSource]
    let feeds: LiveFeeds
    let streams: LiveStreams<StreamAudience<StreamSink>>
    /// Names its pages among those of all feeds.
    private let number: Int
    private let slot: ClientSlots.Slot?
    private let state: Mutex<State>

    init(
        _ key: LiveFeeds.Key, number: Int, sources: [StreamSource], at ends: [TopicEnds], slot: ClientSlots.Slot?,
        in feeds: LiveFeeds
    ) {
        (self.key, self.number, self.sources, self.slot, self.feeds) = (key, number, sources, slot, feeds)
        let audience = StreamAudience<StreamSink>(at: StreamPosition(ends), bytesMax: feeds.limits.streamPartBytes)
        streams = LiveStreams(audience, countingIn: key.isOfApplication ? nil : feeds.metrics)
        state = Mutex(State(shapes: ends.map(\.shape)))
    }

    /// An application's clients want the present: a slow one is dropped, and one that has lost records starts afresh.
    var isOfApplication: Bool { key.isOfApplication }

    var position: StreamPosition { streams.withAudience { $0.position } }

    private var limits: GatewayLimits { feeds.limits }

    func start() {
        state.withLock { state in
            guard !state.isStopped else { return }
            state.task = Task.detached(executorPreference: feeds.client.taskExecutor) {
                await self.run()
                self.feeds.end(self)
            }
        }
    }

    /// Only ``LiveFeeds`` calls this, once.
    func stop() {
        state.withLock { state in
            state.isStopped = true
            return state.task.take()
        }?.cancel()
        streams.end()
        feeds.pages.withLock { $0.removeAll(of: number) }
        slot?.release()
    }

    /// Takes note of what a new stream has found, so that this stream gets no record which retention has deleted before.
    func learn(_ ends: [TopicEnds]) {
        learn(ends.map(\.shape))
        state.withLock { state in
            for (topic, ends) in ends.enumerated() {
                for (index, first) in zip(UInt32(0)..., ends.firstOffsets) {
                    state.firstOffsets[FeedPartition(topic: topic, index: index)] = first
                }
            }
        }
    }

    /// Takes note of added partitions, of topics that have been created, and of elections.
    private func learn(_ shapes: [TopicShape]) {
        let hasElected = state.withLock { state in
            var hasElected = false
            for (topic, shape) in shapes.enumerated() where shape.id != nil {
                let known = state.shapes[topic]
                guard known.id == nil || known.id == shape.id, shape.epochs.count >= known.epochs.count else {
                    continue
                }
                hasElected = hasElected || !shape.epochs.starts(with: known.epochs)
                state.shapes[topic] = shape
            }
            return hasElected
        }
        // After an unclean election, other records may have the offsets of those pages.
        if hasElected { feeds.pages.withLock { $0.removeAll(of: number) } }
    }

    // MARK: Streams

    /// Has a stream outside the audience woken with every tick, until it joins or is forgotten.
    func markAlone(_ sink: StreamSink) { state.withLock { $0.alone[sink] = .some(nil) } }

    func forget(_ sink: StreamSink) { state.withLock { $0.alone[sink] = nil } }

    /// Takes a stream into the audience, and returns nil. If it is behind, returns the position that it has to reach.
    func join(_ sink: StreamSink, at cursor: StreamCursor) -> StreamPosition? {
        let target = streams.withAudience { $0.join(sink, at: cursor) ? nil : $0.position }
        if target == nil { forget(sink) }
        return target
    }

    /// Returns when the client of a stream outside the audience has read what it was sent.
    func drain(_ sink: StreamSink) async throws {
        state.withLock { $0.alone[sink] = .some($0.volume) }
        try await sink.drain()
        markAlone(sink)
    }

    /// Returns a page with this offset. Otherwise it has one read, and wakes the stream then.
    func page(of partition: FeedPartition, at offset: Offset, for sink: StreamSink) -> RecordPage? {
        if let first = state.withLock({ $0.firstOffsets[partition] }), offset < first {
            return RecordPage(partition: partition, offsets: offset..<first, isGone: true)
        }
        if let page = feeds.pages.withLock({ $0.page(of: partition, at: offset, feed: number) }) { return page }
        load(partition, at: state.withLock { $0.loads[partition, default: PageLoads()].request(offset, for: sink) })
        return nil
    }

    private func load(_ partition: FeedPartition, at offsets: [Offset]) {
        for offset in offsets {
            Task.detached(executorPreference: feeds.client.taskExecutor) { [self] in
                let page = await read(partition, from: offset, isLive: false)
                if let page { keep(page) } else { feeds.end(self) }
                let finished = state.withLock { state in
                    state.isStopped
                        ? nil : state.loads[partition]?.finish(at: offset, end: page?.offsets.upperBound ?? offset)
                }
                for sink in finished?.woken ?? [] { sink.wake() }
                load(partition, at: finished?.starts ?? [])
            }
        }
    }

    private func keep(_ page: RecordPage) {
        // Under the lock, so that no page arrives after `stop` has removed the others.
        state.withLock { state in
            guard !state.isStopped else { return }
            feeds.pages.withLock { $0.insert(page, feed: number, nowMs: SystemClock.monotonicMs) }
        }
    }

    // MARK: The topics

    private enum Step: Sendable {
        case page(RecordPage)
        case tick
        case reviewed
        /// A topic was deleted, or the client has closed.
        case ended
    }

    private func run() async {
        await withTaskGroup(of: Step.self) { group in
            defer { group.cancelAll() }
            var followed: Set<FeedPartition> = []
            func follow(_ partition: FeedPartition) {
                let offset = position[partition]
                followed.insert(partition)
                group.addTask { [self] in
                    await read(partition, from: offset, isLive: true).map(Step.page) ?? .ended
                }
            }
            // Everything in a partition that was added since the feed began is new.
            func followAdded() { for partition in partitions where !followed.contains(partition) { follow(partition) } }
            var copies = RecentIDs(capacity: limits.streamRecentEventsMax)
            var keptAliveMs = SystemClock.monotonicMs
            followAdded()
            group.addTask { await self.tick() }
            group.addTask { await self.review() }
            while let step = await group.next(), !Task.isCancelled {
                switch step {
                case .ended: return
                case .page(let page):
                    await publish(page, &copies)
                    follow(page.partition)
                case .reviewed:
                    followAdded()
                    group.addTask { await self.review() }
                case .tick:
                    if feeds.draining.isSet, !isOfApplication { return }
                    followAdded()
                    tendStreams()
                    if SystemClock.monotonicMs >= keptAliveMs + limits.streamCommentMs {
                        keptAliveMs = SystemClock.monotonicMs
                        await streams.keepAlive()
                    }
                    group.addTask { await self.tick() }
                }
            }
        }
    }

    private var partitions: [FeedPartition] {
        state.withLock(\.shapes).enumerated().flatMap { topic, shape in
            shape.epochs.indices.map { FeedPartition(topic: topic, index: UInt32($0)) }
        }
    }

    private func tick() async -> Step {
        try? await Task.sleep(for: .milliseconds(limits.watchPauseMs))
        return .tick
    }

    /// What cannot be asked now is asked again later.
    private func review() async -> Step {
        let known = state.withLock(\.shapes)
        let pauses = known.contains { $0.id == nil } ? 1 : limits.topicStreamReviewPauses
        guard (try? await Task.sleep(for: .milliseconds(pauses * limits.watchPauseMs))) != nil else { return .ended }
        var shapes: [TopicShape] = []
        for (source, shape) in zip(sources, known) {
            shapes.append((try? await feeds.client.topic(source.topic)).map { TopicShape($0) } ?? shape)
        }
        learn(shapes)
        return zip(known, shapes).allSatisfy { $0.id == nil || $0.id == $1.id } ? .reviewed : .ended
    }

    private func tendStreams() {
        let (alone, volume) = state.withLock { ($0.alone, $0.volume) }
        for (sink, stalled) in alone {
            // A stream that waits for one partition goes on with the others.
            sink.wake()
            guard isOfApplication, let stalled else { continue }
            if volume.records - stalled.records > limits.streamQueueMax
                || volume.bytes - stalled.bytes > limits.streamQueueBytesMax
            {
                feeds.drop(sink)
            }
        }
        feeds.pages.withLock { $0.expire(nowMs: SystemClock.monotonicMs) }
        feeds.endIfUnused(self)
    }

    /// Returns an empty page after a pause if the cluster fails, and nil if this life of the topic is over or the streams must move on.
    /// - Parameter isLive: whether it is the feed's own read, which waits for new records.
    private func read(_ partition: FeedPartition, from offset: Offset, isLive: Bool) async -> RecordPage? {
        let (startMs, waitMs) = (
            SystemClock.monotonicMs, isLive ? limits.topicStreamWaitMs : UInt32(clamping: limits.watchPauseMs)
        )
        let (topic, client) = (sources[partition.topic].topic, feeds.client)
        do throws(ClientError) {
            let fetched = try await client.fetch(
                topic, partition: partition.index, offset: offset, bytesMax: limits.topicStreamBytesMax, waitMs: waitMs,
                incarnation: state.withLock { $0.shapes[partition.topic].id })
            state.withLock { state in
                state.firstOffsets[partition] = fetched.firstOffset
                state.health[partition] = nil
            }
            return RecordPage(partition: partition, offsets: offset..<fetched.nextOffset, records: fetched.records[...])
        } catch {
            switch error {
            case .refused(.unknownTopic, _), .refused(.partitionOutOfRange, _), .closed: return nil
            case .refused(.offsetOutOfRange, _):
                if let first = try? await client.find(topic, partition: partition.index, .earliest).offset,
                    first > offset
                {
                    return RecordPage(partition: partition, offsets: offset..<first, isGone: true)
                }
            default:
                feeds.logger.debug("a stream waits", metadata: ["topic": "\(topic)", "error": "\(error)"])
                if isLive, isStalled(afterFailureOf: partition, sinceMs: startMs) {
                    feeds.reportStall(of: "the topic '\(topic)'", error)
                    return nil
                }
            }
            try? await Task.sleep(for: .milliseconds(limits.watchPauseMs))
            return RecordPage(partition: partition, offsets: offset..<offset)
        }
    }

    /// Whether most partitions have failed for some time, as at a site that is cut off. While fewer fail, the streams get the others.
    private func isStalled(afterFailureOf partition: FeedPartition, sinceMs: UInt64) -> Bool {
        state.withLock { state in
            state.health[partition, default: SourceHealth(nowMs: sinceMs)]
                .recordFailure(waitMs: limits.topicStreamWaitMs, nowMs: SystemClock.monotonicMs)
            let stalled = state.health.values.count { $0.failedForMs >= limits.streamStallMs }
            return !state.isStopped && 2 * stalled > state.shapes.reduce(0) { $0 + $1.epochs.count }
        }
    }

    // MARK: Delivering

    private func publish(_ page: RecordPage, _ copies: inout RecentIDs) async {
        guard !page.offsets.isEmpty else { return }
        var page = page
        let (topic, source) = (page.partition.topic, sources[page.partition.topic])
        if isOfApplication {
            page.records.removeAll { found in
                source.identity(found.record).map { !copies.insert("\(topic):\($0)") } ?? false
            }
            feeds.metrics.count(.streamEvents, by: UInt64(page.records.count))
            state.withLock { state in
                state.volume.records += page.records.count
                state.volume.bytes += page.records.reduce(0) { $0 + $1.record.value.count }
            }
        }
        // First, so that a stream which falls behind finds it.
        keep(page)
        for part in page.parts(bytesMax: limits.streamPartBytes, idBytes: position.textBytesMax) {
            await streams.deliver { $0.advance(through: part, of: source) }
        }
    }
}
