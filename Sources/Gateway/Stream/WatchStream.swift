package import StormoClient
import Synchronization
import Wire
import WireTransport

/// The latest state of the keys under a prefix as an event stream, whose ids are positions: any gateway goes on with it.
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

    private let context: GatewayContext
    private let prefix: [UInt8]
    /// Distinguishes positions in what this stream watches from those of other prefixes.
    private var prefixTag: String
    /// Whether the client has grants or watches one key, so that an id must not name any key but its event's.
    private var hidesOtherKeys = false
    private let event: @Sendable (WatchEvent.Change) -> Event?

    /// A stream of what `event` makes of the changes; nil for those that nobody hears of.
    package init(
        _ context: GatewayContext, prefix: [UInt8], event: @escaping @Sendable (WatchEvent.Change) -> Event?
    ) {
        self.context = context
        self.prefix = prefix
        prefixTag = String(UInt32(truncatingIfNeeded: XXH64.hash(prefix)), radix: 16)
        self.event = event
    }

    private var limits: GatewayLimits { context.configuration.limits }

    /// Divides an event's id into its position and its mark.
    private static let markSeparator: Character = "~"
    /// Divides what is watched from a position in it.
    private static let prefixSeparator: Character = ":"
    /// A position from further ahead, ms, is none: clocks are never so far apart.
    private static let aheadMs: UInt64 = 60_000
    /// Divides a position from the version that was sent last since.
    private static let lastSeparator: Character = "+"

    /// The mark of the event that a client goes on from; nil for none.
    package static func mark(in call: Call) -> String? {
        guard let parts = call.lastEventID?.split(separator: markSeparator), parts.count == 2 else { return nil }
        return String(parts[1])
    }

    /// The position before the first event.
    private static let beginning = "0"

    /// The stream for a caller; refused when too many are open at the gateway or at the nodes.
    /// - Parameter isOneKey: whether the events omit the longer keys under the prefix, so that a watch of those cannot resume here.
    package func response(to call: Call, isOneKey: Bool = false) async throws -> Response {
        let marksSync = try call.query.flag("synced") ?? false
        let slot = try context.watchers.acquire(for: call)
        var watch = self
        if isOneKey { (watch.prefixTag, watch.hidesOtherKeys) = (prefixTag + "-key", true) }
        if let grants = call.identity.grants {
            // A client that resumes under other grants gets `reset`, and then every key that it may read now.
            watch.prefixTag += "-" + String(UInt32(truncatingIfNeeded: grants.digest), radix: 16)
            watch.hidesOtherKeys = true
        }
        let lastEventID = call.lastEventID.flatMap { $0 == Self.beginning ? nil : $0 }
        let known = lastEventID.flatMap(watch.place)
        let events = WatchReader(context.client.watch(prefix: prefix, from: known?.position, last: known?.last))
        do { try await events.open() } catch {
            slot.release()
            throw error
        }
        return .events { [watch, client = call.identity.name] writer in
            defer { slot.release() }
            try await watch.stream(
                events, from: known, isResumed: lastEventID != nil, marksSync: marksSync, for: client, to: writer)
        }
    }

    /// The id of an event: what is watched, the position, and the version that was sent last since.
    private func id(_ position: WatchPosition?, _ last: Ballot?) -> String {
        guard let position else { return Self.beginning }
        return "\(prefixTag)\(Self.prefixSeparator)\(position.text)" + (last.map { "\(Self.lastSeparator)\($0)" } ?? "")
    }

    /// Reads back what ``id(_:_:)`` wrote of the same keys; nil for anything else.
    private func place(_ id: String) -> (position: WatchPosition, last: Ballot?)? {
        let parts = id.split(separator: Self.markSeparator).first?.split(separator: Self.prefixSeparator) ?? []
        guard parts.count == 2, parts[0] == prefixTag else { return nil }
        let place = parts[1].split(separator: Self.lastSeparator)
        guard let position = place.first.flatMap({ WatchPosition($0) }),
            position.time.milliseconds.less(context.client.leads.leadMs) <= context.client.timeOfDayMs
                + Self.aheadMs
        else { return nil }
        return (position, place.dropFirst().first.flatMap { Ballot($0) })
    }

    private enum Step: Sendable {
        case event(WatchEvent)
        /// Time to see whether anybody still listens.
        case pause
    }

    /// Appends the event that ends the initial state.
    private func appendSynced(at position: WatchPosition?, _ last: Ballot?, to text: inout [UInt8]) {
        ServerSentEvent.append(id: id(position, last), name: "synced", json: Array("{}".utf8), to: &text)
    }

    private func stream(
        _ events: WatchReader, from known: (position: WatchPosition, last: Ballot?)?, isResumed: Bool, marksSync: Bool,
        for client: String, to writer: ResponseWriter
    )
        async throws
    {
        var text = ServerSentEvent.opening(id: id(known?.position, known?.last), retryMs: 2_000)
        if isResumed, known == nil {
            // A position that cannot be read is lost; everything follows.
            ServerSentEvent.append(id: Self.beginning, name: "reset", json: Array("{}".utf8), to: &text)
        }
        var sync = WatchSync(from: known?.position)
        if marksSync, sync.isSynced { appendSynced(at: known?.position, known?.last, to: &text) }
        try await writer.send(text)
        let pauseMs = limits.watchPauseMs
        var silentMs: UInt64 = 0
        do {
            try await withThrowingTaskGroup(of: Step.self) { group in
                defer { group.cancelAll() }
                group.addTask { .event(try await events.next()) }
                group.addTask {
                    try await Task.sleep(for: .milliseconds(pauseMs))
                    return .pause
                }
                while let step = try await group.next() {
                    guard !Task.isCancelled, !context.draining.isSet else { return }
                    var text: [UInt8] = []
                    var memory: ClientSlots.Slot?
                    defer { memory?.release() }
                    switch step {
                    case .event(let found):
                        if case .put(_, let stored) = found.change {
                            memory = try await context.memory.reserveEvents(bytes: stored.value.count, for: client)
                        }
                        if let event = event(found.change) {
                            let mark = event.mark.map { "\(Self.markSeparator)\($0)" } ?? ""
                            ServerSentEvent.append(
                                id: id(hidesOtherKeys ? found.ownPosition : found.position, found.last) + mark,
                                name: event.name,
                                json: event.json, to: &text)
                        }
                        if marksSync, sync.advance(past: found) {
                            appendSynced(at: found.position, found.last, to: &text)
                        }
                    case .pause:
                        silentMs += pauseMs
                        if silentMs >= limits.streamCommentMs { text = ServerSentEvent.comment }
                        group.addTask {
                            try await Task.sleep(for: .milliseconds(pauseMs))
                            return .pause
                        }
                    }
                    if !text.isEmpty {
                        silentMs = 0
                        try await writer.send(text)
                    }
                    // Only now, so that a watch holds one page at a time.
                    if case .event = step { group.addTask { .event(try await events.next()) } }
                }
            }
        } catch let error as ClientError where error == .closed {
            return
        }
    }
}

extension WatchEvent {
    /// A position to resume at that names no key but this event's. The last event of a scan's page has the end of the page, which can
    /// be another key.
    var ownPosition: WatchPosition? {
        guard var own = position, own.after != nil else { return position }
        switch change {
        case .put(let key, _), .delete(let key, _): own.after = key.bytes
        default: own.after = []
        }
        return own
    }
}

/// One reader's place in a watch.
private actor WatchReader {
    private var iterator: KeyWatch.Iterator

    init(_ watch: KeyWatch) { iterator = watch.makeAsyncIterator() }

    func open() async throws {
        var own = iterator
        try await own.open()
        iterator = own
    }

    func next() async throws -> WatchEvent {
        var own = iterator
        let event = try await own.next()
        iterator = own
        guard let event else { throw CancellationError() }
        return event
    }
}

/// A flag that is set once, from any thread.
final class StreamEnd: Sendable {
    private let flag = Atomic(false)

    var isSet: Bool { flag.load(ordering: .relaxed) }

    func set() { flag.store(true, ordering: .relaxed) }
}
