// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Phase 1 of Paxos: asks a replica to refuse accepts below a ballot.
package struct Prepare: Hashable, Sendable {
    package var key: Key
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

/// A replica's state of one key, in response to a `prepare` or, as `replicaState`, to a `replicaRead`.
package struct ReplicaState: Hashable, Sendable {
    /// What it has accepted last.
    package var accepted: AcceptedCell?
    /// Its promise; only reported to reads that ask a quorum for the highest ballot.
    package var promised: Ballot

    package init(accepted: AcceptedCell?, promised: Ballot) {
        self.accepted = accepted
        self.promised = promised
    }

    func encode(into writer: inout ByteWriter) {
        writer.optional(accepted) { $0.accepted($1) }
        writer.ballot(promised)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        accepted = try reader.optional("accepted") { reader throws(WireError) in
            try reader.accepted()
        }
        promised = try reader.ballot("promised")
    }
}

/// Phase 2 of Paxos: asks a replica to store a cell under a ballot.
package struct Accept: Hashable, Sendable {
    package var key: Key
    package var ballot: Ballot
    package var cell: Cell
    /// A later ballot that the replica is asked to promise along with its acceptance, for the proposer's next
    /// change.
    package var next: Ballot?

    package init(key: Key, ballot: Ballot, cell: Cell, next: Ballot?) {
        self.key = key
        self.ballot = ballot
        self.cell = cell
        self.next = next
    }

    func encode(into writer: inout ByteWriter) {
        writer.key(key)
        writer.ballot(ballot)
        writer.cell(cell)
        writer.optional(next) { $0.ballot($1) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        key = try reader.key("key")
        ballot = try reader.ballot("ballot")
        cell = try reader.cell()
        next = try reader.optional("next") { reader throws(WireError) in
            try reader.ballot("next")
        }
    }
}

/// A replica's yes to an accept.
package struct AcceptedReply: Hashable, Sendable {
    /// Whether the next ballot that was asked for is promised. Never so for a duplicate.
    package var nextPromised: Bool

    package init(nextPromised: Bool) {
        self.nextPromised = nextPromised
    }

    func encode(into writer: inout ByteWriter) {
        writer.bool(nextPromised)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        nextPromised = try reader.bool("next promised")
    }
}

/// A replica's no to a prepare or an accept.
package struct RefusedReply: Hashable, Sendable {
    package var promised: Ballot
    /// Under which ballot it has accepted last; zero for never.
    package var acceptedBallot: Ballot

    package init(promised: Ballot, acceptedBallot: Ballot) {
        self.promised = promised
        self.acceptedBallot = acceptedBallot
    }

    func encode(into writer: inout ByteWriter) {
        writer.ballot(promised)
        writer.ballot(acceptedBallot)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        promised = try reader.ballot("promised")
        acceptedBallot = try reader.ballot("accepted ballot")
    }
}

/// A `replicaScan` whose page may omit registers that have been dead for long.
package struct LiveScan: Hashable, Sendable {
    package var prefix: [UInt8]
    package var after: [UInt8]
    package var limit: UInt32
    package var keysOnly: Bool
    package var isDescending: Bool
    /// A deleted or expired register without an intent may be omitted if its ballots and its expiry are earlier.
    package var deadBeforeMs: UInt64

    package init(
        prefix: [UInt8], after: [UInt8], limit: UInt32, keysOnly: Bool, isDescending: Bool, deadBeforeMs: UInt64
    ) {
        self.prefix = prefix
        self.after = after
        self.limit = limit
        self.keysOnly = keysOnly
        self.isDescending = isDescending
        self.deadBeforeMs = deadBeforeMs
    }

    func encode(into writer: inout ByteWriter) {
        writer.keyPrefix(prefix)
        writer.keyPrefix(after)
        writer.integer(limit)
        writer.bool(keysOnly)
        writer.bool(isDescending)
        writer.integer(deadBeforeMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        prefix = try reader.keyPrefix("prefix")
        after = try reader.keyPrefix("after")
        limit = try reader.integer("limit", min: 1, max: 1_000)
        keysOnly = try reader.bool("keys only")
        isDescending = try reader.bool("descending")
        deadBeforeMs = try reader.integer("dead before ms")
    }
}

/// A replica's own page of a scan, tombstones and expired cells included.
package struct ReplicaPage: Hashable, Sendable {
    package var items: [Item]
    /// Whether there are keys of the prefix behind the last item.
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
        items = try reader.list("items", max: 1_000, minBytes: 45) { reader throws(WireError) in
            try ReplicaPage.Item(from: &reader)
        }
        hasMore = try reader.bool("has more")
    }
}

extension ReplicaPage {
    /// A key and what this replica has accepted for it.
    package struct Item: Hashable, Sendable {
        package var key: Key
        package var accepted: AcceptedCell

        package init(key: Key, accepted: AcceptedCell) {
            self.key = key
            self.accepted = accepted
        }

        func encode(into writer: inout ByteWriter) {
            writer.key(key)
            writer.accepted(accepted)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            key = try reader.key("key")
            accepted = try reader.accepted()
        }
    }
}

/// Notifies a replica of an interest in a prefix, which lapses unless it is reported again.
package struct Subscribe: Hashable, Sendable {
    package var prefix: [UInt8]

    package init(prefix: [UInt8]) {
        self.prefix = prefix
    }

    func encode(into writer: inout ByteWriter) {
        writer.keyPrefix(prefix)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        prefix = try reader.keyPrefix("prefix")
    }
}

/// A replica's answer to an interest.
package struct Subscribed: Hashable, Sendable {
    /// Whether it had the interest already: if not, changes may have gone by untold.
    package var wasKnown: Bool

    package init(wasKnown: Bool) {
        self.wasKnown = wasKnown
    }

    func encode(into writer: inout ByteWriter) {
        writer.bool(wasKnown)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        wasKnown = try reader.bool("was known")
    }
}

/// Keys for which the replica has accepted something, to those with an interest. One-way.
package struct ChangedKeys: Hashable, Sendable {
    package var keys: [Key]

    package init(keys: [Key]) {
        self.keys = keys
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(keys) { $0.key($1) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        keys = try reader.list("keys", max: 1_000, minBytes: 3) { reader throws(WireError) in
            try reader.key("keys")
        }
    }
}
