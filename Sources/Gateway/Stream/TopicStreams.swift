import StormoClient
import Wire

/// The streams of topics. A client sets its own pace, so it may begin as far back as it likes and be as slow as it is.
struct TopicStreams: Sendable {
    private let feeds: LiveFeeds
    private let streams: ClientSlots
    /// One slot for each partition of a followed topic, however many streams follow it. It counts against the first one's client.
    private let partitions: ClientSlots
    /// A crowd that opens one topic shares the requests for its ends.
    private let ends: SharedReads<String, Result<TopicEnds, ClientError>>

    /// A crowd that has opened a topic during an outage shares the search for its beginning.
    private let offsets: SharedReads<Moment, Result<[Offset], ClientError>>

    /// A second in the life of a topic.
    private struct Moment: Hashable {
        /// Begins the id of a stream that has no offsets yet. The seconds since 1970 follow.
        static let mark: Character = "@"

        let topic: String
        let partitions: UInt32
        let seconds: UInt32
    }

    init(feeds: LiveFeeds) {
        func slots(_ what: String, _ capacity: Int) -> ClientSlots {
            ClientSlots(what, capacity: capacity, clientPercent: feeds.limits.clientSharePercent) {
                feeds.metrics.count(.streamsRefused)
            }
        }
        self.feeds = feeds
        streams = slots("streams of topics", feeds.limits.topicStreamsMax)
        partitions = slots("followed partitions", feeds.limits.topicStreamPartitionsMax)
        ends = SharedReads(on: feeds.client) { topic throws(ClientError) in
            try await TopicEnds.of(topic, by: feeds.client)
        }
        offsets = SharedReads(on: feeds.client) { moment throws(ClientError) in
            try await pipelined(Array(0..<moment.partitions), inFlightMax: 16) { partition throws(ClientError) in
                try await feeds.client.find(moment.topic, partition: partition, .time(UInt64(moment.seconds) * 1_000))
                    .offset
            }
        }
    }

    /// Answers a request with a topic's records: after the event whose id the client gives, or else from one end.
    func response(to call: Call, topic: String, filter: StreamFilter, fromEarliest: Bool) async throws -> Response {
        let slot = try streams.acquire(for: call)
        let openedMs = feeds.client.timeOfDayMs
        do {
            guard !call.mayBeRevoked else { throw AccountDirectory.outdated }
            let ends = try await ends.answer(topic).get()
            guard let info = ends.info else { throw TopicRoutes.unknown(topic) }
            let (offsets, isReset) = try await beginning(in: info, ends, fromEarliest, lastEventID: call.lastEventID)
            let feed = try feeds.attach(to: .topic(info.id), of: [.records(of: topic)], at: [ends]) {
                () throws(Problem) in try partitions.acquire(for: call, count: ends.offsets.count)
            }
            let position = StreamPosition(incarnation: StreamPosition.incarnation(of: [info.id]), offsets: [offsets])
            return FeedReader.response(
                to: call, following: feed, from: StreamCursor(position: position, filter: filter), isReset: isReset,
                slot: slot)
        } catch {
            slot.release()
            guard let error = error as? ClientError else { throw error }
            let given = call.lastEventID.flatMap { $0.isEmpty ? nil : $0 }
            let id = given ?? (fromEarliest ? nil : "\(Moment.mark)\(openedMs / 1_000)")
            return try feeds.deferral(of: "the topic '\(topic)'", for: call, at: id, after: error)
        }
    }

    /// What has no position in the topic's current incarnation is sent from its first record on. A position in the saved topic of
    /// a restore goes on at the nearest place that the backup had.
    private func beginning(in info: TopicInfo, _ ends: TopicEnds, _ fromEarliest: Bool, lastEventID: String?)
        async throws -> (offsets: [Offset], isReset: Bool)
    {
        let (incarnation, count) = (StreamPosition.incarnation(of: [info.id]), ends.offsets.count)
        if let lastEventID, lastEventID.first == Moment.mark, let seconds = UInt32(lastEventID.dropFirst()) {
            let moment = Moment(topic: info.name, partitions: UInt32(count), seconds: seconds)
            return (try await offsets.answer(moment).get(), false)
        }
        guard let lastEventID, !lastEventID.isEmpty, let last = StreamPosition(lastEventID, topics: 1) else {
            return (fromEarliest ? ends.firstOffsets : ends.offsets, lastEventID?.isEmpty == false)
        }
        let given = Array(last.offsets[0].prefix(count))
        var known: [Offset]?
        if last.incarnation == incarnation {
            // The partitions do not reach that far when records were lost together with their nodes.
            if !given.isEmpty, zip(given, ends.offsets).allSatisfy({ $0 <= $1 }) { known = given }
        } else if !given.isEmpty {
            known = try await feeds.client.origin(of: info)?.ancestors
                .first { StreamPosition.incarnation(of: [$0.id]) == last.incarnation }?.nearest(to: given)
        }
        guard let known else { return (ends.firstOffsets, true) }
        // A partition that was added after the backup has lost its records too.
        let hasLostPartitions =
            last.incarnation != incarnation && last.offsets[0].dropFirst(given.count).contains { $0 > 0 }
        return (known + ends.firstOffsets.dropFirst(known.count), known != given || hasLostPartitions)
    }
}
