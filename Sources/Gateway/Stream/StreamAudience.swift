import StormoClient
import Wire

/// The streams that have caught up with the topics of a feed.
struct StreamAudience<Member: Hashable & Sendable>: Audience {
    typealias Outputs = AudienceOutputs<Member, StreamPosition>

    /// The next offsets that the feed reads.
    private(set) var position: StreamPosition
    /// The most that a member is sent for one page, in bytes. That is all the memory that it can hold by not reading.
    private let bytesMax: Int
    private let mutation: AudienceMutation?
    private var filters: [Member: StreamFilter] = [:]
    /// The members that stand at `position`.
    private var groups: [StreamFilter: Set<Member>] = [:]
    /// The keys of `groups` that no record key leads to.
    private var wideFilters: Set<StreamFilter> = []
    /// The members that have seen records which the feed has yet to read. They are behind it in no partition.
    private var ahead: [Member: StreamCursor] = [:]

    init(at position: StreamPosition, bytesMax: Int, mutation: AudienceMutation? = nil) {
        (self.position, self.bytesMax, self.mutation) = (position, bytesMax, mutation)
    }

    /// Returns false for a stream that is behind the feed, and has to read for itself first.
    mutating func join(_ member: Member, at cursor: StreamCursor) -> Bool {
        var cursor = cursor
        if mutation == .topicJoinsBehind, cursor.position.distance(to: position) > 0 { cursor.position = position }
        guard cursor.position.distance(to: position) == 0 else { return false }
        filters[member] = cursor.filter
        seat(member, at: cursor)
        return true
    }

    @discardableResult
    mutating func release(_ member: Member) -> StreamPosition? {
        guard let filter = filters.removeValue(forKey: member) else { return nil }
        if let cursor = ahead.removeValue(forKey: member) { return cursor.position }
        groups[filter]?.remove(member)
        if groups[filter]?.isEmpty == true {
            groups[filter] = nil
            wideFilters.remove(filter)
        }
        return position
    }

    /// Moves the feed past the next page of a partition.
    mutating func advance(through page: RecordPage, of source: StreamSource) -> Outputs {
        precondition(page.offsets.lowerBound == position[page.partition], "a feed has no gaps")
        var outputs = Outputs()
        guard !page.isGone else {
            // Each stream reports the loss by its own rule.
            outputs.released = Array(filters.keys).compactMap { member in release(member).map { (member, $0) } }
            position[page.partition] = page.offsets.upperBound
            return outputs
        }
        var page = page
        if source.subject != nil, wideFilters.contains(where: { $0 != .all }) {
            page.resources = page.records.reduce(into: [:]) {
                $0[$1.position.offset] = source.subject?.name(in: $1.record.value)
            }
        }
        for (filter, part) in wideFilters.map({ ($0, page) }) + pagesByKey(of: page) {
            var cursor = StreamCursor(position: position, filter: filter)
            serve(Array(groups[filter] ?? []), at: &cursor, part, source, &outputs)
        }
        position[page.partition] = page.offsets.upperBound
        for (member, var cursor) in ahead where serve([member], at: &cursor, page, source, &outputs) {
            seat(member, at: cursor)
        }
        return outputs
    }

    var keepAlives: [(text: StreamText, members: [Member])] {
        var (keyed, others) = ([Member](), [Member]())
        for (member, filter) in filters {
            if case .key = filter, ahead[member] == nil { keyed.append(member) } else { others.append(member) }
        }
        return [(StreamFilter.key([]), keyed), (.all, others)].filter { !$0.1.isEmpty }.map { filter, members in
            (StreamText(bytes: StreamCursor(position: position, filter: filter).keepAlive), members)
        }
    }

    private mutating func seat(_ member: Member, at cursor: StreamCursor) {
        guard position.distance(to: cursor.position) == 0 || mutation == .topicSeatsAhead else {
            ahead[member] = cursor
            return
        }
        ahead[member] = nil
        groups[cursor.filter, default: []].insert(member)
        if case .key = cursor.filter { return }
        wideFilters.insert(cursor.filter)
    }

    /// For each followed key that the page has, the page with only that key's records. Other keys cost nothing.
    private func pagesByKey(of page: RecordPage) -> [(StreamFilter, RecordPage)] {
        guard groups.count > wideFilters.count else { return [] }
        var records: [StreamFilter: [PositionedRecord]] = [:]
        for found in page.records {
            guard let key = found.record.key, groups[.key(key)] != nil else { continue }
            records[.key(key), default: []].append(found)
        }
        return records.map { ($0, RecordPage(partition: page.partition, offsets: page.offsets, records: $1[...])) }
    }

    /// Returns false if the events have not all fitted, and so the members were released.
    @discardableResult
    private mutating func serve(
        _ members: [Member], at cursor: inout StreamCursor, _ page: RecordPage, _ source: StreamSource,
        _ outputs: inout Outputs
    ) -> Bool {
        var text = StreamText()
        let isWhole = cursor.read(page, of: source, into: &text, bytesMax: bytesMax) == nil
        if text.events > 0 { outputs.deliveries.append((text, members)) }
        guard !isWhole, mutation != .topicKeepsUnserved || ahead[members[0]] != nil else { return true }
        for member in members {
            release(member)
            outputs.released.append((member, cursor.position))
        }
        return false
    }
}
