import NodeCore
import Wire

/// A stretch of a walk that one cursor covers.
enum WalkSpan {
    case keys(lower: [UInt8], upper: [UInt8]?, isDescending: Bool)
    case tokens(ClosedRange<Int64>)

    func contains(_ key: Key) -> Bool {
        switch self {
        case .keys(let lower, let upper, _):
            !KeyOrder.precedes(key.bytes, lower) && upper.map { KeyOrder.precedes(key.bytes, $0) } ?? true
        case .tokens(let places): places.contains(TokenOrder.place(key.token))
        }
    }
}

extension RegisterQuery.Walk {
    /// The stretches of the walk, in order.
    var spans: [WalkSpan] {
        switch self {
        case .keys(let prefix, let after, let isDescending):
            return KeyOrder.ranges(prefix: prefix, after: after, isDescending: isDescending).map {
                .keys(lower: $0.lower, upper: $0.upper, isDescending: isDescending)
            }
        case .tokens(let range, let after):
            if let after, !range.contains(after.token) { return [] }
            return TokenOrder.tokenRanges(from: after?.token ?? range.after &+ 1, through: range.through).map {
                .tokens($0)
            }
        }
    }

    /// The rest of the walk after one of its keys.
    func resumed(after key: Key) -> Self {
        switch self {
        case .keys(let prefix, _, let isDescending): .keys(prefix: prefix, after: key.bytes, isDescending: isDescending)
        case .tokens(let range, _): .tokens(range, after: key)
        }
    }

    /// Whether a key of the spans lies before the start of the walk. The spans of tokens begin with the whole token of `after`.
    func hasPassed(_ key: Key) -> Bool {
        guard case .tokens(_, let after?) = self else { return false }
        return after.token == key.token && !(after < key)
    }

    /// Whether a register in this state appears in a page.
    func lists(_ state: RegisterState) -> Bool {
        if case .keys = self { state.accepted != nil } else { state != .empty }
    }
}

extension RegisterState {
    /// What the register counts for against `RegisterQuery.bytesMax`.
    func pageBytes(key: Key) -> Int { Self.rowBytes + key.bytes.count + contentBytes }
}

/// A page that is being filled within the bounds of its query.
struct PageBuilder {
    private let query: RegisterQuery
    private let deadlineNs: UInt64?
    private var bytes = 0
    private var omitted = 0
    /// The last register of the walk so far, if the page omits it.
    private var lastOmitted: Memtable.Entry?
    var page = RegisterPage(items: [], hasMore: false)

    init(_ query: RegisterQuery) {
        self.query = query
        deadlineNs = query.readMsMax.map { StorageCounters.now() + $0 * 1_000_000 }
    }

    /// Adds the registers from the start of a walk to the last of its rows, or to its end when the table has no more. The memtables
    /// come from the newest on, and are ordered for the walk.
    mutating func add(_ found: Rows, of walk: RegisterQuery.Walk, under memtables: [Memtable]) throws(StoreError) {
        var rest = found.rows[...]
        for span in walk.spans where !page.hasMore {
            let rows = rest.prefix { span.contains($0.key) }
            rest = rest.dropFirst(rows.count)
            let isLast = found.hasMore && rest.isEmpty
            switch span {
            case .keys(let lower, let upper, let isDescending):
                let cursors = memtables.map { $0.cursor(from: lower, below: upper, isDescending: isDescending) }
                try add(MergedRegisters(memtables: cursors, rows: rows, endsWithRows: isLast), of: walk)
            case .tokens(let places):
                let cursors = memtables.map { TokenCursor($0, places) }
                try add(MergedRegisters(memtables: cursors, rows: rows, endsWithRows: isLast), of: walk)
            }
        }
        if found.hasMore, !page.hasMore, let lastOmitted { end(with: lastOmitted) }
    }

    /// Lists a register that could be omitted, so that the next page begins after it.
    private mutating func end(with entry: Memtable.Entry) {
        if page.items.count < query.limit,
            page.items.isEmpty || bytes + entry.state.pageBytes(key: entry.key) <= query.bytesMax
        {
            page.items.append(RegisterPage.Item(key: entry.key, state: entry.state))
        }
        page.hasMore = true
    }

    /// Adds the registers of a merge until it ends or the page is full, which sets `hasMore`.
    mutating func add<Walk>(_ merge: consuming MergedRegisters<Walk>, of walk: RegisterQuery.Walk) throws(StoreError) {
        while let entry = try merge.next() {
            guard walk.lists(entry.state), !walk.hasPassed(entry.key) else { continue }
            if let omission = query.omission, entry.state.isDead(beforeMs: omission.deadBeforeMs) {
                guard omitted < omission.countMax else { return end(with: entry) }
                (omitted, lastOmitted) = (omitted + 1, entry)
                omitted += merge.skipDead(beforeMs: omission.deadBeforeMs, countMax: omission.countMax - omitted)
                continue
            }
            lastOmitted = nil
            bytes += entry.state.pageBytes(key: entry.key)
            let isFull = bytes > query.bytesMax || deadlineNs.map { StorageCounters.now() >= $0 } ?? false
            guard page.items.count < query.limit, page.items.isEmpty || !isFull else {
                page.hasMore = true
                return
            }
            page.items.append(RegisterPage.Item(key: entry.key, state: entry.state))
        }
    }
}
