import StormoClient
import Wire

/// Where the stream of a single key stands.
struct KeyPlace: Sendable {
    /// The state that its client knows; nil for a key without one.
    var state: KeyState?
    /// Whether the client has had its initial state.
    var isSynced: Bool

    /// Appends the events that take the client to a state that was read at a quorum after all that it knows.
    /// - Returns: the bytes that they need, if that is more than `bytesMax`.
    mutating func read(
        _ cell: Cell?, of key: Key, for view: WatchView, origin: WatchPosition, into text: inout StreamText,
        bytesMax: Int
    ) -> Int? {
        let found = cell.map(KeyState.init)
        // A value has vanished with its tombstone, or with the data of a restored cluster.
        let isLost = state.map { known in found.map { $0.version < known.version } ?? !known.isGone } ?? false
        guard isLost || !isSynced || found.map({ found in state.map { $0 < found } ?? true }) == true else {
            return nil
        }
        var change = cell.map { WatchEvent.Change(ScanItem(key: key, cell: $0)) } ?? .nothing
        if found?.isGone == true, isLost || !isSynced { change = .nothing }
        guard change.eventBytesMax <= bytesMax else { return change.eventBytesMax }
        if isLost { view.append(.reset, id: WatchID(), to: &text) }
        view.append(change, id: WatchID(found, origin: origin), to: &text)
        if isLost || !isSynced { view.appendSynced(id: WatchID(found, origin: origin), to: &text) }
        (state, isSynced) = (found, true)
        return nil
    }
}

/// The streams of single keys that have their keys' latest states. A change costs nothing for the streams of other keys.
struct KeyAudience<Member: Hashable & Sendable>: Audience {
    private struct Entry {
        /// The streams of the key, members or not.
        var streams = 0
        /// The state that was delivered last.
        var state: KeyState?
        /// Its cell, if that is small, while a stream is no member and may lack it.
        var cell: Cell?
        var memberCount = 0
        /// Each with the state that it joined with, which may be later than `state`.
        var groups: [WatchView: [Member: KeyState?]] = [:]
    }

    /// The most that a member is sent for one state, in bytes. That is all the memory that it can hold by not reading.
    private let bytesMax: Int
    private let mutation: AudienceMutation?
    private var entries: [Key: Entry] = [:]
    private var seats: [Member: (key: Key, view: WatchView)] = [:]

    init(bytesMax: Int, mutation: AudienceMutation? = nil) { (self.bytesMax, self.mutation) = (bytesMax, mutation) }

    var keys: [Key] { Array(entries.keys) }

    func isFollowed(_ key: Key) -> Bool { entries[key] != nil }

    /// Counts a new stream, and returns true if it is the key's first. The source must then report the key's present state.
    mutating func attach(to key: Key) -> Bool {
        entries[key, default: Entry()].streams += 1
        return entries[key]?.streams == 1
    }

    /// Returns true if the stream was the key's last. It must be no member.
    mutating func detach(from key: Key) -> Bool {
        entries[key]?.streams -= 1
        guard entries[key]?.streams == 0 else { return false }
        entries[key] = nil
        return true
    }

    enum Joining {
        case joined
        /// The stream lacks a state that was delivered. It has to read the key if the cell is nil.
        case behind(Cell?)
    }

    /// - Parameter place: that of an attached stream which has had its initial state.
    mutating func join(_ member: Member, of key: Key, view: WatchView, at place: KeyPlace) -> Joining {
        guard let index = entries.index(forKey: key) else {
            preconditionFailure("a stream is attached before it joins")
        }
        if let latest = entries.values[index].state, place.state.map({ $0 < latest }) ?? !latest.isGone,
            mutation != .keyJoinsBehind
        {
            return .behind(entries.values[index].cell)
        }
        seats[member] = (key, view)
        entries.values[index].groups[view, default: [:]].updateValue(place.state, forKey: member)
        entries.values[index].memberCount += 1
        if entries.values[index].memberCount == entries.values[index].streams { entries.values[index].cell = nil }
        return .joined
    }

    mutating func release(_ member: Member) -> KeyPlace? {
        guard let (key, view) = seats.removeValue(forKey: member), let index = entries.index(forKey: key),
            let own = entries.values[index].groups[view]?.removeValue(forKey: member)
        else { return nil }
        if entries.values[index].groups[view]?.isEmpty == true { entries.values[index].groups[view] = nil }
        entries.values[index].memberCount -= 1
        return KeyPlace(state: [own, entries.values[index].state].compactMap(\.self).max(), isSynced: true)
    }

    /// Delivers states that a quorum holds, each key at most once. Those that are no news are dropped.
    mutating func advance(through items: [ScanItem], origin: WatchPosition) -> AudienceOutputs<Member, KeyPlace> {
        var outputs = AudienceOutputs<Member, KeyPlace>()
        for item in items {
            let state = KeyState(item.cell)
            guard let known = entries[item.key], known.state.map({ $0 < state }) ?? true else { continue }
            let change = WatchEvent.Change(item)
            let isSmall = change.eventBytesMax <= bytesMax
            for (view, group) in known.groups {
                let due = group.compactMap { member, own in
                    mutation == .keyIgnoresOwnState || own.map { $0 < state } ?? true ? member : nil
                }
                guard isSmall else {
                    outputs.released += due.compactMap { member in release(member).map { (member, $0) } }
                    continue
                }
                var text = StreamText()
                if !due.isEmpty { view.append(change, id: WatchID(state, origin: origin), to: &text) }
                if text.events > 0 { outputs.deliveries.append((text, due)) }
            }
            entries[item.key]?.state = state
            entries[item.key]?.cell = isSmall && known.memberCount < known.streams ? item.cell : nil
        }
        return outputs
    }

    var keepAlives: [(text: StreamText, members: [Member])] {
        seats.isEmpty ? [] : [(StreamText(bytes: ServerSentEvent.comment), Array(seats.keys))]
    }
}
