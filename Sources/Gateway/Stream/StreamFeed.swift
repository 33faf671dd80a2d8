import Logging
import StormoClient
import Wire

/// An application's stream: the records of some topics as its events. A client begins at the present, or a bounded way before it.
package final class StreamFeed: Sendable {
    /// Names it in logs and metrics.
    package let name: String
    private let sources: [StreamSource]
    private let feeds: LiveFeeds
    private let slots: ClientSlots
    /// The ends of the topics, by whether missing ones are made first.
    private let ends: SharedReads<Bool, Result<[TopicEnds], ClientError>>

    init(
        name: String, sources: [StreamSource], feeds: LiveFeeds,
        makeTopics: @escaping @Sendable () async throws(ClientError) -> Void
    ) {
        (self.name, self.sources, self.feeds) = (name, sources, feeds)
        let limits = feeds.limits
        slots = ClientSlots("open streams", capacity: limits.streamsMax, clientPercent: limits.clientSharePercent) {
            feeds.metrics.count(.streamsRefused)
        }
        ends = SharedReads(on: feeds.client) { makesTopics throws(ClientError) in
            do throws(ClientError) {
                // A position in a topic that does not exist yet is of no use once it does.
                if makesTopics { try await makeTopics() }
                var ends: [TopicEnds] = []
                for source in sources { ends.append(try await TopicEnds.of(source.topic, by: feeds.client)) }
                return ends
            } catch {
                feeds.logger.warning("cannot follow the topics", metadata: ["stream": "\(name)", "error": "\(error)"])
                throw error
            }
        }
    }

    /// How many clients there are.
    var clientCount: Int { feeds.streamCount(of: .application(name)) }

    /// Answers a request with this feed's events.
    package func response(to call: Call) async throws(Problem) -> Response {
        let slot = try slots.acquire(for: call)
        let feed: LiveFeed
        do {
            switch try await attach(call) {
            case .success(let attached): feed = attached
            case .failure(let error):
                // No position is this short, so a new client gets `reset` when it comes back.
                let deferral = try feeds.deferral(
                    of: "the stream '\(name)'", for: call, at: call.lastEventID ?? "0", after: error)
                slot.release()
                return deferral
            }
        } catch {
            slot.release()
            throw error
        }
        let present = feed.position
        let resumed = Self.resumable(call.lastEventID, at: present, recordsMax: feeds.limits.streamResumeRecordsMax)
        let filter = call.identity.grants?.readsEverything == false ? StreamFilter.readable(by: call.identity) : .all
        return FeedReader.response(
            to: call, following: feed, from: StreamCursor(position: resumed ?? present, filter: filter),
            isReset: call.lastEventID?.isEmpty == false && resumed == nil, slot: slot)
    }

    /// The position after an event; nil if it is of other topics, or too far from the present. Another gateway may have been ahead.
    static func resumable(_ id: String?, at present: StreamPosition, recordsMax: Int) -> StreamPosition? {
        guard let last = id.flatMap({ StreamPosition($0, topics: present.offsets.count) }),
            last.incarnation == present.incarnation,
            max(last.distance(to: present), present.distance(to: last)) <= recordsMax
        else { return nil }
        return last
    }

    private func attach(_ call: Call) async throws(Problem) -> Result<LiveFeed, ClientError> {
        guard !call.mayBeRevoked else { return .failure(AccountDirectory.outdated) }
        if let running = feeds.attach(to: .application(name)) { return .success(running) }
        // A grant to read permits no creation. Its client gets `reset` if it resumes after the topics were made.
        switch await ends.answer(call.identity.grants == nil) {
        case .success(let ends): return .success(try feeds.attach(to: .application(name), of: sources, at: ends))
        case .failure(let error): return .failure(error)
        }
    }
}
