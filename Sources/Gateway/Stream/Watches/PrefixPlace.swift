import StormoClient
import Wire

/// Where the stream of a prefix stands. All its events are made here, for one stream or for many that stand together.
struct PrefixPlace: Sendable {
    /// How many keys a stream remembers that is not the first of its prefix. They fit into the memory that each stream is allowed.
    static let keysRememberedMin = 256
    /// A watch finds a write within this time, in ms, so a scan's older states are not repeated.
    private static let recentMs: UInt64 = 60_000

    /// Nil: at the beginning.
    private(set) var position: WatchPosition?
    /// The version that was passed last since the position.
    private(set) var last: Ballot?
    /// Whether the scan that goes on is the first thing reported, so that the client needs no earlier deletion.
    private var isFirstScan: Bool
    private var sync: WatchSync
    private(set) var reported: RecentKeys<KeyState>
    /// Whether it remembers all keys of a scan. Otherwise it remembers those that a watch may yet find.
    private let remembersAll: Bool
    /// Whether it has had every change that its position's node had found at some moment after its last scan.
    var isCurrent = false
    /// The first of its audience's events whose state the client may lack.
    var gapStart: Int

    init(at id: WatchID, remembersAll: Bool, gapStart: Int = 0) {
        (position, last, isFirstScan, sync) = (id.position, id.last, id.position == nil, WatchSync(from: id.position))
        (self.remembersAll, self.gapStart) = (remembersAll, gapStart)
        reported = RecentKeys(max: remembersAll ? StormoClient.watchedKeysRemembered : Self.keysRememberedMin)
    }

    var id: WatchID { WatchID(position: position, last: last) }

    /// The same place for a stream that remembers no key.
    var forgetful: PrefixPlace {
        var place = PrefixPlace(at: id, remembersAll: false)
        (place.isFirstScan, place.sync, place.isCurrent) = (isFirstScan, sync, sync.isSynced)
        return place
    }

    /// The events of the response to a request at this position.
    func events(of answer: WatchAnswer) -> [WatchEvent] {
        var cursor = WatchCursor(position: position, last: last, isFirstScan: isFirstScan)
        return cursor.take(answer)
    }

    /// Whether a response lists the changes at this position's node, and is no page of a scan.
    func isContinued(by answer: WatchAnswer) -> Bool {
        position?.isSynced == true && !answer.isReset && answer.position.isSynced
            && answer.position.node == position?.node
    }

    /// Appends the events of the response to a request at this position. See the other `read`.
    mutating func read(_ answer: WatchAnswer, for view: WatchView, into text: inout StreamText, bytesMax: Int) -> Int? {
        let isLatest = isContinued(by: answer) && answer.items.count < WireLimits.scanItemsMax
        let neededBytes = read(events(of: answer), for: view, into: &text, bytesMax: bytesMax)
        isCurrent = isLatest && neededBytes == nil
        return neededBytes
    }

    /// Appends events, as far as `text` stays within `bytesMax`. It never repeats a state that it remembers, or goes back before one.
    /// - Returns: the bytes that the next event needs; nil if all have been read.
    mutating func read(
        _ events: some Sequence<WatchEvent>, for view: WatchView, into text: inout StreamText, bytesMax: Int
    ) -> Int? {
        for var event in events {
            if let (key, state) = event.change.subject {
                if !view.covers(key) || reported[key].map({ $0 >= state }) == true {
                    event.change = .nothing
                } else if case let bytes = event.change.eventBytesMax, text.bytes.count + bytes > bytesMax {
                    return bytes
                } else if remembersAll || event.position?.after == nil || Self.isRecent(state, at: event.position) {
                    reported.remember(state, of: key)
                }
            }
            let shown = view.shape.hidesOtherKeys ? event.ownPosition : event.position
            view.append(event.change, id: WatchID(position: shown, last: event.last), to: &text)
            if advance(past: event) { view.appendSynced(id: id, to: &text) }
        }
        return nil
    }

    /// Returns true if the event ends the initial state.
    @discardableResult
    mutating func advance(past event: WatchEvent) -> Bool {
        (position, last) = (event.position, event.last)
        if event.change == .reset {
            reported.removeAll()
            isFirstScan = true
        } else if event.isSynced {
            isFirstScan = false
        }
        return sync.advance(past: event)
    }

    private static func isRecent(_ state: KeyState, at position: WatchPosition?) -> Bool {
        state.version.time.milliseconds + recentMs >= position?.time.milliseconds ?? 0
    }
}

extension WatchEvent {
    /// A position to resume at that names no key but this event's. The last event of a scan's page has the end of the page, which can
    /// be another key.
    var ownPosition: WatchPosition? {
        guard var own = position, own.after != nil else { return position }
        own.after = change.subject?.key.bytes ?? []
        return own
    }
}
