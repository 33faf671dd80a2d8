package import StormoClient
import Synchronization
package import Wire

/// The latest state of some keys as an event stream, whose ids are positions: any gateway goes on with it.
package struct WatchStream: Sendable {
    /// An event as clients get it.
    package struct Event: Sendable {
        let name: String
        let json: [UInt8]
        let mark: String?

        /// An event with its data.
        /// - Parameter mark: a word that comes back with the event's id when the client goes on from there, see ``WatchStream/mark(in:)``.
        package init(_ name: String, _ json: [UInt8], mark: String? = nil) {
            self.name = name
            self.json = json
            self.mark = mark
        }
    }

    /// Where a stream begins.
    struct Start: Sendable {
        var id = WatchID()
        /// Whether the client gave a position that is lost, so that everything follows.
        var isReset = false

        func opening(for view: WatchView) -> [UInt8] {
            var text = StreamText(bytes: isReset ? ServerSentEvent.opening(id: nil) : view.opening(at: id))
            if isReset {
                ServerSentEvent.append(
                    id: WatchID.beginningText, name: "reset", json: Array("{}".utf8), to: &text.bytes)
            }
            if id.position?.isSynced == true || id.presence != nil { view.appendSynced(id: id, to: &text) }
            return text.bytes
        }
    }

    /// Clocks are never further apart than this, in ms.
    static let clocksApartMs: UInt64 = 60_000

    private let watches: WatchFeeds
    private let patterns: [NamePattern]
    private let translate: WatchView.Translate
    /// Whether `translate` keeps a state. Otherwise all streams must pass the same one.
    private let isStateful: Bool
    /// Whether the client has asked for one key, so that a watch of the longer keys with that prefix cannot resume here.
    private var tagsKey = false
    private var hasIDs = true

    /// A stream of what `event` makes of one key's changes; nil for those that the client does not hear of. It sees each change once.
    package init(_ context: GatewayContext, key: Key, event: @escaping @Sendable (WatchEvent.Change) -> Event?) {
        (watches, translate, isStateful) = (context.watches, event, true)
        patterns = [NamePattern(bytes: key.bytes, isPrefix: false)]
    }

    /// The stream of `GET /watch`.
    init(_ context: GatewayContext, patterns: [NamePattern], tagsKey: Bool) {
        (watches, translate, isStateful) = (context.watches, WatchRoutes.event, false)
        (self.patterns, self.tagsKey) = (patterns, tagsKey)
    }

    /// The same stream without ids, so that each connection begins with the present state.
    var withoutIDs: WatchStream {
        var stream = self
        stream.hasIDs = false
        return stream
    }

    /// The mark of the event that a client goes on from; nil for none.
    package static func mark(in call: Call) -> String? { call.lastEventID.flatMap(WatchID.mark(in:)) }

    /// Runs a handler that reads before it opens a watch. An outage of those reads then does not stop an `EventSource` for good.
    package static func outlastingOutage(
        for call: Call, in context: GatewayContext, _ open: () async throws -> Response
    )
        async throws -> Response
    {
        do { return try await open() } catch let error as ClientError {
            return try context.feeds.deferral(of: "a watch", for: call, at: call.lastEventID, after: error)
        }
    }

    private var client: StormoClient { watches.feeds.client }

    private var singleKey: Key? {
        guard patterns.count == 1, !patterns[0].isPrefix else { return nil }
        return try? Key(patterns[0].bytes).validated()
    }

    /// The stream for a caller; refused when too many are open at the gateway or at the nodes.
    package func response(to call: Call) async throws -> Response {
        let view = try view(for: call)
        let slot = try watches.streams.acquire(for: call)
        do { return try await response(to: call, view, slot: slot) } catch {
            slot.release()
            throw error
        }
    }

    private func response(to call: Call, _ view: WatchView, slot: ClientSlots.Slot) async throws -> Response {
        var start = start(after: call.lastEventID, tag: view.shape.tag)
        // The position of an id from before 0.8.0 is that of a prefix's watch, so such a stream stays one.
        if let key = singleKey, start.id.position == nil || start.id.presence != nil {
            // A position of a node outside the ring may be of another cluster, whose later keys a restored one has never had.
            if let node = start.id.position?.node, let ring = client.cluster?.ring, ring.member(node) == nil {
                start = Start(isReset: true)
            }
            return try await response(to: call, of: key, view, from: start, slot: slot)
        }
        start.id.presence = nil
        return try await responseOfPrefix(to: call, view, from: start, slot: slot)
    }

    private func view(for call: Call) throws -> WatchView {
        func tag(_ hash: UInt64) -> String { String(UInt32(truncatingIfNeeded: hash), radix: 16) }
        let grants = call.identity.grants
        // A client that resumes under other grants gets `reset`, and then every key that it may read now.
        let tags = [
            tag(XXH64.hash(NamePattern.commonPrefix(of: patterns))), tagsKey ? "key" : nil,
            grants.map { tag($0.digest) },
        ]
        let shape = WatchView.Shape(
            patterns: patterns, tag: hasIDs ? tags.compactMap(\.self).joined(separator: "-") : nil,
            hidesOtherKeys: tagsKey || grants != nil, marksSync: try hasIDs && call.query.flag("synced") ?? false)
        return WatchView(shape, isStateful: isStateful, translate: translate)
    }

    private func start(after lastEventID: String?, tag: String?) -> Start {
        guard let tag, let lastEventID, lastEventID != WatchID.beginningText else { return Start() }
        guard let id = WatchID(lastEventID, tag: tag), let time = id.position?.time,
            time.milliseconds.less(client.leads.leadMs) <= client.timeOfDayMs + Self.clocksApartMs
        else { return Start(isReset: true) }
        return Start(id: id)
    }

    /// Whether a stream is refused after its first read has failed; otherwise it repeats that read. Released packages leave a gateway
    /// only at a refusal, so one that may be coming back from an ended stream gets that, but never an `EventSource`.
    private func isRefused(_ call: Call, after error: ClientError) -> Bool {
        error.watchRefusal != nil || error.isOutage && !call.acceptsEventStream && (call.lastEventID != nil || !hasIDs)
    }

    // The first read precedes the response, so that a write which follows the response comes as a change.

    private func response(to call: Call, of key: Key, _ view: WatchView, from start: Start, slot: ClientSlots.Slot)
        async throws -> Response
    {
        let first = Handover<Cell?>()
        switch await watches.cell(of: key) {
        case .success(let cell): first.give(cell)
        case .failure(let error): if isRefused(call, after: error) { throw error }
        }
        return .events { [watches, client = call.identity.name] writer in
            let (feed, sink) = (watches.attachToKeys(), StreamSink(writer))
            feed.add(sink, of: key)
            defer {
                feed.remove(sink, of: key)
                watches.detach(from: feed)
                slot.release()
            }
            let pace = StreamPace(sink, for: client, in: watches.feeds, countsEvents: true)
            let reader = OwnReader(
                KeyReader(of: feed, key: key, view: view, from: start, found: first.take(), pace: pace))
            try await feed.streams.serve(sink, by: reader)
        }
    }

    private func responseOfPrefix(to call: Call, _ view: WatchView, from start: Start, slot: ClientSlots.Slot)
        async throws -> Response
    {
        let (feed, isFirst) = try watches.attach(to: NamePattern.commonPrefix(of: patterns), for: call)
        // A first scan has every state that the feed has delivered before it.
        let gapStart = start.id.position == nil ? feed.streams.withAudience { $0.sequence } : 0
        let first = Handover<WatchAnswer>()
        switch await watches.page(of: feed.prefix, at: start.id.position) {
        case .success(let answer): first.give(answer)
        case .failure(let error) where isRefused(call, after: error):
            watches.detach(from: feed)
            throw error
        case .failure: break
        }
        return .events { [watches, client = call.identity.name] writer in
            defer {
                watches.detach(from: feed)
                slot.release()
            }
            let (sink, place) = (
                StreamSink(writer), PrefixPlace(at: start.id, remembersAll: isFirst, gapStart: gapStart)
            )
            let pace = StreamPace(sink, for: client, in: watches.feeds, countsEvents: true)
            let reader = OwnReader(
                PrefixReader(of: feed, view: view, from: start, at: place, answer: first.take(), pace: pace))
            try await feed.streams.serve(sink, by: reader)
        }
    }
}

/// Passes a value into a stream's closure, which would otherwise hold it for as long as the stream lasts.
private final class Handover<Value: Sendable>: Sendable {
    private let value = Mutex<Value?>(nil)

    func give(_ given: Value) { value.withLock { $0 = given } }

    func take() -> Value? { value.withLock { $0.take() } }
}
