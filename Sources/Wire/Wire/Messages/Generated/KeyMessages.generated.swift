// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Reads a key.
package struct ReadRequest: Hashable, Sendable {
    package var key: Key
    /// How surely: `quorum`, `one` or `local`.
    package var consistency: Consistency

    package init(key: Key, consistency: Consistency) {
        self.key = key
        self.consistency = consistency
    }

    func encode(into writer: inout ByteWriter) {
        writer.key(key)
        writer.integer(consistency.rawValue)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        key = try reader.key("key")
        consistency = try reader.raw("consistency", Consistency.self)
    }
}

/// What a read found.
package struct ReadAnswer: Hashable, Sendable {
    /// The cell; none when the key was never written. Its expiry has been judged: an expired cell comes as a
    /// tombstone.
    package var cell: Cell?

    package init(cell: Cell?) {
        self.cell = cell
    }

    func encode(into writer: inout ByteWriter) {
        writer.optional(cell) { $0.cell($1) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        cell = try reader.optional("cell") { reader throws(WireError) in
            try reader.cell()
        }
    }
}

/// Changes a key.
package struct WriteRequest: Hashable, Sendable {
    package var key: Key
    /// How surely. Conditional changes are `quorum` or `serial`, which mean the same for them.
    package var consistency: Consistency
    package var change: RegisterChange

    package init(key: Key, consistency: Consistency, change: RegisterChange) {
        self.key = key
        self.consistency = consistency
        self.change = change
    }

    func encode(into writer: inout ByteWriter) {
        writer.key(key)
        writer.integer(consistency.rawValue)
        change.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        key = try reader.key("key")
        consistency = try reader.raw("consistency", Consistency.self)
        change = try RegisterChange(from: &reader)
    }
}

/// What became of a write.
public struct WriteAnswer: Hashable, Sendable {
    /// Whether the change was made; false when its condition did not hold.
    public var applied: Bool
    /// Applied: the version written (none when a later write has already replaced it). For a lease, the fencing
    /// token.
    public var version: Ballot?
    /// Applied: when the value expires, in milliseconds since 1970; 0 (nil in Swift) for never.
    public var expiryMs: UInt64?
    /// Refused: what is there instead; none when nothing ever was.
    public var current: Cell?

    public init(applied: Bool, version: Ballot?, expiryMs: UInt64?, current: Cell?) {
        self.applied = applied
        self.version = version
        self.expiryMs = expiryMs
        self.current = current
    }

    func encode(into writer: inout ByteWriter) {
        writer.bool(applied)
        writer.optional(version) { $0.ballot($1) }
        writer.integer(expiryMs ?? 0)
        writer.optional(current) { $0.cell($1) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        applied = try reader.bool("applied")
        version = try reader.optional("version") { reader throws(WireError) in
            try reader.ballot("version")
        }
        expiryMs = try reader.nonzeroInteger("expiry ms")
        current = try reader.optional("current") { reader throws(WireError) in
            try reader.cell()
        }
    }
}

/// Lists keys. A descending scan gives the keys before `after`, from the last to the first.
package struct ScanRequest: Hashable, Sendable {
    /// What the keys begin with; empty for all of the user's keys.
    package var prefix: [UInt8]
    /// The last key of the page before; empty for the first page. Keys behind it follow, those before it in a
    /// descending scan.
    package var after: [UInt8]
    /// At most this many keys, up to 1,000.
    package var limit: UInt32
    /// Leave the values out.
    package var keysOnly: Bool
    /// From the last key to the first.
    package var isDescending: Bool

    package init(prefix: [UInt8], after: [UInt8], limit: UInt32, keysOnly: Bool, isDescending: Bool = false) {
        self.prefix = prefix
        self.after = after
        self.limit = limit
        self.keysOnly = keysOnly
        self.isDescending = isDescending
    }

    func encode(into writer: inout ByteWriter) {
        writer.keyPrefix(prefix)
        writer.keyPrefix(after)
        writer.integer(limit)
        writer.bool(keysOnly)
        writer.bool(isDescending)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        prefix = try reader.keyPrefix("prefix")
        after = try reader.keyPrefix("after")
        limit = try reader.integer("limit", min: 1, max: 1_000)
        keysOnly = try reader.bool("keys only")
        isDescending = try reader.bool("descending")
    }
}

/// A page of a scan.
public struct ScanAnswer: Hashable, Sendable {
    /// In key order; without tombstones and expired values.
    public var items: [ScanItem]
    /// Where the next page begins (exclusive); none at the end. Not always the last item's key: tombstones are
    /// skipped.
    public var resumeAfter: [UInt8]?

    public init(items: [ScanItem], resumeAfter: [UInt8]?) {
        self.items = items
        self.resumeAfter = resumeAfter
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(items) { $1.encode(into: &$0) }
        writer.optional(resumeAfter) { $0.blob($1) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        items = try reader.list("items", max: 1_000, minBytes: 29) { reader throws(WireError) in
            try ScanItem(from: &reader)
        }
        resumeAfter = try reader.optional("resume after") { reader throws(WireError) in
            try reader.blob("resume after", max: 512)
        }
    }
}

/// A key and its cell in a scan.
public struct ScanItem: Hashable, Sendable {
    public var key: Key
    public var cell: Cell

    public init(key: Key, cell: Cell) {
        self.key = key
        self.cell = cell
    }

    func encode(into writer: inout ByteWriter) {
        writer.key(key)
        writer.cell(cell)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        key = try reader.key("key")
        cell = try reader.cell()
    }
}

/// Follows keys. It is answered as soon as there is something to report, at the latest when the wait is over;
/// the next request takes the answer's position.
package struct WatchRequest: Hashable, Sendable {
    /// What the keys begin with; empty for all of the user's keys.
    package var prefix: [UInt8]
    /// The position of the answer before; none to begin with a full scan.
    package var position: WatchPosition?
    /// How long to wait for something, in milliseconds, up to 60,000.
    package var waitMs: UInt32

    package init(prefix: [UInt8], position: WatchPosition?, waitMs: UInt32) {
        self.prefix = prefix
        self.position = position
        self.waitMs = waitMs
    }

    func encode(into writer: inout ByteWriter) {
        writer.keyPrefix(prefix)
        writer.optional(position) { $1.encode(into: &$0) }
        writer.integer(waitMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        prefix = try reader.keyPrefix("prefix")
        position = try reader.optional("position") { reader throws(WireError) in
            try WatchPosition(from: &reader)
        }
        waitMs = try reader.integer("wait ms", min: 0, max: 60_000)
    }
}

/// How far a watcher has seen: everything that a quorum held at `time`, and of a scan under way the keys up to
/// `after`.
public struct WatchPosition: Hashable, Sendable {
    /// The moment on the cluster's clock up to which all has been reported.
    public var time: HybridTime
    /// The last key of a scan that is not finished, empty at its beginning; none when it is finished.
    public var after: [UInt8]?
    /// The node that reported it: other nodes find changes in another order, so they begin with a scan.
    public var node: NodeID

    public init(time: HybridTime, after: [UInt8]?, node: NodeID) {
        self.time = time
        self.after = after
        self.node = node
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(time.rawValue)
        writer.optional(after) { $0.keyPrefix($1) }
        writer.integer(node.rawValue)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        time = HybridTime(try reader.integer("time"))
        after = try reader.optional("after") { reader throws(WireError) in
            try reader.keyPrefix("after")
        }
        node = NodeID(try reader.integer("node"))
    }
}

/// What has changed.
package struct WatchAnswer: Hashable, Sendable {
    /// Whether the position was lost: forget everything of the prefix, a full scan begins with this answer.
    package var isReset: Bool
    /// States that a quorum holds, tombstones among them, each key at most once and never older than reported
    /// before.
    package var items: [ScanItem]
    package var position: WatchPosition

    package init(isReset: Bool, items: [ScanItem], position: WatchPosition) {
        self.isReset = isReset
        self.items = items
        self.position = position
    }

    func encode(into writer: inout ByteWriter) {
        writer.bool(isReset)
        writer.list(items) { $1.encode(into: &$0) }
        position.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        isReset = try reader.bool("reset")
        items = try reader.list("items", max: 1_000, minBytes: 29) { reader throws(WireError) in
            try ScanItem(from: &reader)
        }
        position = try WatchPosition(from: &reader)
    }
}

/// A conditional put or deletion whose version names its call (frame.md).
package struct NamedWrite: Hashable, Sendable {
    package var key: Key
    /// Even, and not 0.
    package var name: UInt64
    package var change: RegisterChange

    package init(key: Key, name: UInt64, change: RegisterChange) {
        self.key = key
        self.name = name
        self.change = change
    }

    func encode(into writer: inout ByteWriter) {
        writer.key(key)
        writer.integer(name)
        change.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        key = try reader.key("key")
        name = try reader.integer("name")
        change = try RegisterChange(from: &reader)
    }
}

/// Changes the keys that a node watches for a session. The node reports the present state of each added key
/// that has one. After `overloaded` the removals have taken effect, and the session goes on without the
/// additions.
package struct ChangeKeySet: Hashable, Sendable {
    /// Chosen at random by the client.
    package var session: UInt64
    /// The session's earlier changes; 0 opens it, and a wrong number is `invalid`.
    package var sequence: UInt64
    package var added: [Key]
    package var removed: [Key]

    package init(session: UInt64, sequence: UInt64, added: [Key], removed: [Key]) {
        self.session = session
        self.sequence = sequence
        self.added = added
        self.removed = removed
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(session)
        writer.integer(sequence)
        writer.list(added) { $0.key($1) }
        writer.list(removed) { $0.key($1) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        session = try reader.integer("session")
        sequence = try reader.integer("sequence")
        added = try reader.list("added", max: 1_000, minBytes: 3) { reader throws(WireError) in
            try reader.key("added")
        }
        removed = try reader.list("removed", max: 1_000, minBytes: 3) { reader throws(WireError) in
            try reader.key("removed")
        }
    }
}

/// Waits for new states of a session's keys. The response's position resumes nothing: after any failure the
/// client opens another session. A session ends 10 s after its last request.
package struct KeySetRequest: Hashable, Sendable {
    package var session: UInt64
    /// The session's earlier requests for states; a wrong number is `invalid`.
    package var sequence: UInt64
    /// How long the response may wait for a state, in milliseconds, up to 60,000.
    package var waitMs: UInt32

    package init(session: UInt64, sequence: UInt64, waitMs: UInt32) {
        self.session = session
        self.sequence = sequence
        self.waitMs = waitMs
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(session)
        writer.integer(sequence)
        writer.integer(waitMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        session = try reader.integer("session")
        sequence = try reader.integer("sequence")
        waitMs = try reader.integer("wait ms", max: 60_000)
    }
}
