// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Asks for the registers of a range.
package struct RangeRequest: Hashable, Sendable {
    package var range: TokenRange
    /// The last key of the page before; none for the first page.
    package var after: Key?
    /// At most this many registers, 1 to 1,000.
    package var limit: UInt32

    package init(range: TokenRange, after: Key?, limit: UInt32) {
        self.range = range
        self.after = after
        self.limit = limit
    }

    func encode(into writer: inout ByteWriter) {
        range.encode(into: &writer)
        writer.optional(after) { $0.key($1) }
        writer.integer(limit)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        range = try TokenRange(from: &reader)
        after = try reader.optional("after") { reader throws(WireError) in
            try reader.key("after")
        }
        limit = try reader.integer("limit", min: 1, max: 1_000)
    }
}

/// A page of a replica's registers with their promises.
package struct RangePage: Hashable, Sendable {
    /// In the order of their tokens from the beginning of the range on, then of their keys.
    package var items: [Item]
    /// Whether there are more behind the last one.
    package var hasMore: Bool

    package init(items: [Item], hasMore: Bool) {
        self.items = items
        self.hasMore = hasMore
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(items) { $1.encode(into: &$0) }
        writer.bool(hasMore)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        items = try reader.list("items", max: 1_000, minBytes: 20) { reader throws(WireError) in
            try RangePage.Item(from: &reader)
        }
        hasMore = try reader.bool("has more")
    }
}

/// Asks for a Merkle tree (hashing.md).
package struct TreeRequest: Hashable, Sendable {
    package var range: TokenRange
    /// How many leaves, 1 to 1,024.
    package var leaves: UInt16

    package init(range: TokenRange, leaves: UInt16) {
        self.range = range
        self.leaves = leaves
    }

    func encode(into writer: inout ByteWriter) {
        range.encode(into: &writer)
        writer.integer(leaves)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        range = try TokenRange(from: &reader)
        leaves = try reader.integer("leaves", min: 1, max: 1_024)
    }
}

/// The leaves of a tree. A leaf is the exclusive or of the hashes of its registers, each XXH64 of the key, the
/// accepted ballot's time and its node; registers without an accepted cell do not count.
package struct Tree: Hashable, Sendable {
    /// In order; 0 for a leaf without registers.
    package var leaves: [UInt64]

    package init(leaves: [UInt64]) {
        self.leaves = leaves
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(leaves) { $0.integer($1) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        leaves = try reader.list("leaves", max: 1_024, minBytes: 8) { reader throws(WireError) in
            try reader.integer("leaves")
        }
    }
}

/// Cells that may be dropped for good.
package struct Collect: Hashable, Sendable {
    package var items: [Item]
    /// False asks whether the receiver agrees, true orders to drop them.
    package var isAgreed: Bool

    package init(items: [Item], isAgreed: Bool) {
        self.items = items
        self.isAgreed = isAgreed
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(items) { $1.encode(into: &$0) }
        writer.bool(isAgreed)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        items = try reader.list("items", max: 1_000, minBytes: 19) { reader throws(WireError) in
            try Collect.Item(from: &reader)
        }
        isAgreed = try reader.bool("agreed")
    }
}

extension Collect {
    /// A cell to drop.
    package struct Item: Hashable, Sendable {
        package var key: Key
        /// The ballot under which every replica must have accepted it.
        package var ballot: Ballot

        package init(key: Key, ballot: Ballot) {
            self.key = key
            self.ballot = ballot
        }

        func encode(into writer: inout ByteWriter) {
            writer.key(key)
            writer.ballot(ballot)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            key = try reader.key("key")
            ballot = try reader.ballot("ballot")
        }
    }
}

/// Says for each item of a `collect` whether the replica agrees.
package struct Collected: Hashable, Sendable {
    /// In the order of the request: it holds just this cell, and the cell and its promise are past the grace
    /// period.
    package var confirmed: [Bool]

    package init(confirmed: [Bool]) {
        self.confirmed = confirmed
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(confirmed) { $0.bool($1) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        confirmed = try reader.list("confirmed", max: 1_000, minBytes: 1) { reader throws(WireError) in
            try reader.bool("confirmed")
        }
    }
}

/// Begins a repair, or asks how far it is.
package struct RepairRequest: Hashable, Sendable {
    /// False only reports; a repair that is under way goes on.
    package var begin: Bool

    package init(begin: Bool) {
        self.begin = begin
    }

    func encode(into writer: inout ByteWriter) {
        writer.bool(begin)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        begin = try reader.bool("begin")
    }
}

/// How far a node's comparison with the other replicas is.
public struct RepairStatus: Hashable, Sendable {
    /// Whether one is under way.
    public var isRunning: Bool
    /// Comparisons of a range with a replica that are done.
    public var rangesDone: UInt32
    /// All comparisons of this repair.
    public var rangesTotal: UInt32
    /// Comparisons that failed since a replica was away or refused; the next repair does them.
    public var rangesFailed: UInt32
    /// Registers looked at.
    public var keysCompared: UInt64
    /// Registers that differed and were made equal.
    public var keysRepaired: UInt64
    /// Bytes of registers moved for it.
    public var bytes: UInt64
    /// How long it has run, or the last one took, in milliseconds.
    public var elapsedMs: UInt64

    public init(
        isRunning: Bool, rangesDone: UInt32, rangesTotal: UInt32, rangesFailed: UInt32, keysCompared: UInt64,
        keysRepaired: UInt64, bytes: UInt64, elapsedMs: UInt64
    ) {
        self.isRunning = isRunning
        self.rangesDone = rangesDone
        self.rangesTotal = rangesTotal
        self.rangesFailed = rangesFailed
        self.keysCompared = keysCompared
        self.keysRepaired = keysRepaired
        self.bytes = bytes
        self.elapsedMs = elapsedMs
    }

    func encode(into writer: inout ByteWriter) {
        writer.bool(isRunning)
        writer.integer(rangesDone)
        writer.integer(rangesTotal)
        writer.integer(rangesFailed)
        writer.integer(keysCompared)
        writer.integer(keysRepaired)
        writer.integer(bytes)
        writer.integer(elapsedMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        isRunning = try reader.bool("running")
        rangesDone = try reader.integer("ranges done")
        rangesTotal = try reader.integer("ranges total")
        rangesFailed = try reader.integer("ranges failed")
        keysCompared = try reader.integer("keys compared")
        keysRepaired = try reader.integer("keys repaired")
        bytes = try reader.integer("bytes")
        elapsedMs = try reader.integer("elapsed ms")
    }
}

/// The first request on a bulk connection; sent one-way when the sender has a new mark. A node uses no other
/// message about keys or topics from a peer before this one.
package struct Marks: Hashable, Sendable {
    /// The sender's latest durable mark; none until it has checked the receiver's `yours`.
    package var own: ProgressMark?
    /// The latest mark that the sender remembers of the receiver.
    package var yours: ProgressMark?

    package init(own: ProgressMark?, yours: ProgressMark?) {
        self.own = own
        self.yours = yours
    }

    func encode(into writer: inout ByteWriter) {
        writer.optional(own) { $1.encode(into: &$0) }
        writer.optional(yours) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        own = try reader.optional("own") { reader throws(WireError) in
            try ProgressMark(from: &reader)
        }
        yours = try reader.optional("yours") { reader throws(WireError) in
            try ProgressMark(from: &reader)
        }
    }
}

/// How far a node's disk has come. Its peers store the mark, so that they can notice an older image of that
/// disk.
package struct ProgressMark: Hashable, Sendable {
    /// How often the node has lost its data. Marks of earlier eras describe data that it has recovered since.
    package var era: UInt64
    /// The start of the node that made the mark: a random number, so that two starts from one image differ.
    package var run: UInt64
    /// Grows whenever the node has stored something, across restarts.
    package var step: UInt64

    package init(era: UInt64, run: UInt64, step: UInt64) {
        self.era = era
        self.run = run
        self.step = step
    }

    /// Appends the fields in the protocol's encoding.
    package func encode(into writer: inout ByteWriter) {
        writer.integer(era)
        writer.integer(run)
        writer.integer(step)
    }

    /// Reads the fields, and throws for one that is out of bounds.
    package init(from reader: inout ByteReader) throws(WireError) {
        era = try reader.integer("era")
        run = try reader.integer("run")
        step = try reader.integer("step")
    }
}
