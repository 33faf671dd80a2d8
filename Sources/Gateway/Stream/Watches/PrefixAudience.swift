import DequeModule
import StormoClient
import Wire

/// The streams that share one watch of a prefix.
///
/// Positions are moments of one node, at which it had found certain states. A stream joins at a later moment of the feed's node than
/// the feed's own, or at an earlier one once it has read the recent events. The first stream gives the feed its place.
struct PrefixAudience<Member: Hashable & Sendable>: Audience {
    /// Events of one response that are delivered together.
    struct Part: Sendable {
        var events: [WatchEvent] = []
        var bytes = 0
        /// The moment up to which the response lists the changes; nil for a page of a scan.
        let upTo: HybridTime?
    }

    /// A member that drops repeats by itself, because it has seen states which the feed has yet to deliver.
    private struct Ahead {
        var place: PrefixPlace
        /// Its moment when it joined.
        let time: HybridTime
        /// The feed's moment from which it needs its memory no more.
        let settledAt: HybridTime
        /// The number of the first state from which it has read all of the feed's events.
        var gapEnd: Int
    }

    /// A node finds a write that a scan has overtaken within this time, in ms. A later one is repeated.
    private static var settleMs: UInt64 { 3_000 }

    /// The feed's place; nil until the first stream has joined.
    private(set) var place: PrefixPlace?
    /// The number of the next state that is delivered. The first stream's own states have 0.
    private(set) var sequence = 0
    /// The most that a member is sent for one part, in bytes. That is all the memory that it can hold by not reading.
    private let bytesMax: Int
    private let recentBytesMax: Int
    private let mutation: AudienceMutation?
    private var views: [Member: WatchView] = [:]
    /// The members that stand at `place`, each with the numbers of the states that it may lack.
    private var groups: [WatchView: [Member: Range<Int>]] = [:]
    private var ahead: [Member: Ahead] = [:]
    private var delivered = RecentKeys<(state: KeyState, sequence: Int)>(max: 0)
    /// All changes that the feed's node has found after `recentSince`, as far as they are delivered.
    private var recent: Deque<Part> = []
    private var recentSince = HybridTime.zero

    init(bytesMax: Int, recentBytesMax: Int, mutation: AudienceMutation? = nil) {
        (self.bytesMax, self.recentBytesMax, self.mutation) = (bytesMax, recentBytesMax, mutation)
    }

    // MARK: Members

    enum Joining {
        case joined
        /// The stream is the first, and the feed must begin at its place.
        case founded
        /// The stream has to read these events of the feed.
        case behind([WatchEvent])
        /// The stream has to ask a node.
        case apart
    }

    mutating func join(_ member: Member, view: WatchView, at own: PrefixPlace) -> Joining {
        guard let position = own.position, position.isSynced else { return .apart }
        guard let feed = place else {
            (place, sequence, recentSince) = (own.forgetful, 1, position.time)
            delivered = own.reported.map(max: StormoClient.watchedKeysRemembered) { ($0, 0) }
            views[member] = view
            groups[view] = [member: 1..<1]
            return .founded
        }
        guard own.isCurrent, feed.position?.isSynced == true, feed.position?.node == position.node,
            position.time >= recentSince || mutation == .prefixJoinsAcrossGap
        else { return .apart }
        var missed = recent.filter { $0.upTo ?? .zero > position.time }.flatMap(\.events)[...]
        if let last = own.last, let index = missed.firstIndex(where: { $0.position == position && $0.last == last }) {
            missed = missed[(index + 1)...]
        }
        // The members of a transaction may share a version, so the stream can have had some of these.
        guard !missed.contains(where: { own.lacks($0, in: view) }) else { return .behind(Array(missed)) }
        let settleMs = own.reported.count == 0 ? 0 : Self.settleMs
        views[member] = view
        ahead[member] = Ahead(
            place: own, time: position.time,
            settledAt: max(position.time, HybridTime(milliseconds: position.time.milliseconds + settleMs)),
            gapEnd: sequence)
        seatIfSettled(member)
        return .joined
    }

    private mutating func seatIfSettled(_ member: Member) {
        guard let own = ahead[member], let view = views[member], let time = place?.position?.time,
            time >= own.settledAt || mutation == .prefixSeatsAhead
        else { return }
        ahead[member] = nil
        groups[view, default: [:]][member] = own.place.gapStart..<own.gapEnd
    }

    mutating func release(_ member: Member) -> PrefixPlace? { release(member, at: place, lacking: sequence) }

    /// - Parameter next: the number of the first state that the member is not sent.
    private mutating func release(_ member: Member, at place: PrefixPlace?, lacking next: Int) -> PrefixPlace? {
        guard let view = views.removeValue(forKey: member) else { return nil }
        if let own = ahead.removeValue(forKey: member) { return own.place }
        guard let gap = groups[view]?.removeValue(forKey: member), var place = place?.forgetful else { return nil }
        if groups[view]?.isEmpty == true { groups[view] = nil }
        place.gapStart = gap.isEmpty ? next : gap.lowerBound
        return place
    }

    var keepAlives: [(text: StreamText, members: [Member])] {
        views.isEmpty ? [] : [(StreamText(bytes: ServerSentEvent.comment), Array(views.keys))]
    }

    // MARK: The feed

    /// Divides the response to a request at the feed's place. An event that exceeds a part is alone in its own.
    func parts(of answer: WatchAnswer) -> [Part] {
        guard let place else { return [] }
        let empty = Part(upTo: place.isContinued(by: answer) ? answer.position.time : nil)
        var parts: [Part] = []
        for event in place.events(of: answer) {
            let bytes = event.change.eventBytesMax
            if parts.last.map({ $0.bytes + bytes > bytesMax }) ?? true { parts.append(empty) }
            parts[parts.count - 1].events.append(event)
            parts[parts.count - 1].bytes += bytes
        }
        return parts
    }

    /// Moves the feed past the next part.
    mutating func advance(through part: Part) -> AudienceOutputs<Member, PrefixPlace> {
        guard let before = place else { preconditionFailure("a feed begins with its first stream") }
        var (part, outputs, first) = (part, AudienceOutputs<Member, PrefixPlace>(), sequence)
        let repeats = record(&part)
        for (view, group) in groups {
            let peers =
                repeats.isEmpty
                ? [0..<0: Array(group.keys)] : Dictionary(grouping: group.keys) { group[$0] ?? 0..<0 }
            for (gap, members) in peers {
                var (own, text, events) = (before, StreamText(), part.events)
                for (index, number) in repeats where !gap.contains(number) || mutation == .prefixWithholdsRepeats {
                    events[index].change = .nothing
                }
                let isWhole = own.read(events, for: view, into: &text, bytesMax: bytesMax) == nil
                if !text.bytes.isEmpty { outputs.deliveries.append((text, members)) }
                guard !isWhole else { continue }
                outputs.released += members.compactMap { member in
                    release(member, at: own, lacking: first).map { (member, $0) }
                }
            }
        }
        for member in Array(ahead.keys) { serveAhead(member, part, &outputs) }
        return outputs
    }

    /// Advances the feed's own state, and drops the events that would take a key back.
    /// - Returns: the events that were delivered before, each with its index and its earlier number.
    private mutating func record(_ part: inout Part) -> [(index: Int, sequence: Int)] {
        var repeats: [(index: Int, sequence: Int)] = []
        for (index, event) in part.events.enumerated() {
            place?.advance(past: event)
            if event.change == .reset { delivered.removeAll() }
            guard let (key, state) = event.change.subject else { continue }
            if let known = delivered[key], known.state >= state {
                guard known.state == state else {
                    part.events[index].change = .nothing
                    continue
                }
                repeats.append((index, known.sequence))
            }
            delivered.remember((state, sequence), of: key)
            sequence += 1
        }
        guard let upTo = part.upTo else {
            (recent, recentSince) = ([], place?.position?.time ?? .zero)
            return repeats
        }
        guard part.bytes > 0 else { return repeats }
        // The latest response stays whole, so that a stream which falls behind in it finds the rest.
        var bytes = recent.reduce(part.bytes) { $0 + $1.bytes }
        while bytes > recentBytesMax, recent.first?.upTo ?? upTo < upTo { bytes -= dropOldest() }
        recent.append(part)
        return repeats
    }

    private mutating func serveAhead(
        _ member: Member, _ part: Part, _ outputs: inout AudienceOutputs<Member, PrefixPlace>
    ) {
        guard var own = ahead.removeValue(forKey: member), let view = views[member] else { return }
        // A scan's page may be older than the member's own states.
        var stays = part.upTo != nil
        if part.upTo ?? .zero > own.time {
            var text = StreamText()
            stays = own.place.read(part.events, for: view, into: &text, bytesMax: bytesMax) == nil
            if !text.bytes.isEmpty { outputs.deliveries.append((text, [member])) }
        } else {
            own.gapEnd = sequence
        }
        guard stays else {
            views[member] = nil
            return outputs.released.append((member, own.place))
        }
        ahead[member] = own
        seatIfSettled(member)
    }

    /// Forgets the recent events of responses that the feed has left behind for some seconds.
    mutating func expireRecent() {
        let nowMs = place?.position?.time.milliseconds ?? 0
        while let upTo = recent.first?.upTo, upTo.milliseconds + Self.settleMs < nowMs { dropOldest() }
    }

    @discardableResult
    private mutating func dropOldest() -> Int {
        let oldest = recent.removeFirst()
        recentSince = oldest.upTo ?? recentSince
        return oldest.bytes
    }
}

extension PrefixPlace {
    fileprivate func lacks(_ event: WatchEvent, in view: WatchView) -> Bool {
        guard let (key, state) = event.change.subject else { return false }
        return view.covers(key) && reported[key].map { $0 < state } ?? true
    }
}
