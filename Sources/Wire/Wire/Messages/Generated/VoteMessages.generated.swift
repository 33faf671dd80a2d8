// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Asks a replica to store a plan as its vote, which locks its keys there.
package struct VoteRequest: Hashable, Sendable {
    package var plan: VotePlan
    /// When the oldest of its transactions began.
    package var sinceMs: UInt64
    /// For how long a replica that refuses it for a rival refuses the younger rivals in turn.
    package var turnMs: UInt32

    package init(plan: VotePlan, sinceMs: UInt64, turnMs: UInt32) {
        self.plan = plan
        self.sinceMs = sinceMs
        self.turnMs = turnMs
    }

    func encode(into writer: inout ByteWriter) {
        plan.encode(into: &writer)
        writer.integer(sinceMs)
        writer.integer(turnMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        plan = try VotePlan(from: &reader)
        sinceMs = try reader.integer("since ms")
        turnMs = try reader.integer("turn ms")
    }
}

/// The conditions and effects of a transaction's attempt.
package struct VotePlan: Hashable, Sendable {
    /// The ballot of the cells; its node coordinates.
    package var id: Ballot
    /// The only ring under which replicas vote.
    package var epoch: Epoch
    /// The different replica sets of its keys and partitions; none for a slow attempt, which commits only by a
    /// stored decision.
    package var sets: [Voters]
    package var keys: [Entry]
    package var batches: [Batch]

    package init(id: Ballot, epoch: Epoch, sets: [Voters], keys: [Entry], batches: [Batch]) {
        self.id = id
        self.epoch = epoch
        self.sets = sets
        self.keys = keys
        self.batches = batches
    }

    /// Appends the fields in the protocol's encoding.
    package func encode(into writer: inout ByteWriter) {
        writer.ballot(id)
        writer.integer(epoch.rawValue)
        writer.list(sets) { $1.encode(into: &$0) }
        writer.list(keys) { $1.encode(into: &$0) }
        writer.list(batches) { $1.encode(into: &$0) }
    }

    /// Reads the fields, and throws for one that is out of bounds.
    package init(from reader: inout ByteReader) throws(WireError) {
        id = try reader.ballot("id")
        epoch = Epoch(try reader.integer("epoch"))
        sets = try reader.list("sets", max: 1_024, minBytes: 4) { reader throws(WireError) in
            try VotePlan.Voters(from: &reader)
        }
        keys = try reader.list("keys", max: 512, minBytes: 21) { reader throws(WireError) in
            try VotePlan.Entry(from: &reader)
        }
        batches = try reader.list("batches", max: 32, minBytes: 73) { reader throws(WireError) in
            try VotePlan.Batch(from: &reader)
        }
    }
}

extension VotePlan {
    /// One replica set.
    package struct Voters: Hashable, Sendable {
        package var nodes: [NodeID]

        package init(nodes: [NodeID]) {
            self.nodes = nodes
        }

        func encode(into writer: inout ByteWriter) {
            writer.list(nodes) { $0.integer($1.rawValue) }
        }

        init(from reader: inout ByteReader) throws(WireError) {
            nodes = try reader.list("nodes", max: 12, minBytes: 8) { reader throws(WireError) in
                NodeID(try reader.integer("nodes"))
            }
        }
    }
}

extension VotePlan {
    /// What an attempt has read of a key, and what it writes.
    package struct Entry: Hashable, Sendable {
        package var key: Key
        /// The accepted ballot that was read; zero for none.
        package var expected: Ballot
        /// Whether the key had a value that had not expired.
        package var isAlive: Bool
        /// None for a key that is only read.
        package var cell: Cell?

        package init(key: Key, expected: Ballot, isAlive: Bool, cell: Cell?) {
            self.key = key
            self.expected = expected
            self.isAlive = isAlive
            self.cell = cell
        }

        func encode(into writer: inout ByteWriter) {
            writer.key(key)
            writer.ballot(expected)
            writer.bool(isAlive)
            writer.optional(cell) { $0.cell($1) }
        }

        init(from reader: inout ByteReader) throws(WireError) {
            key = try reader.key("key")
            expected = try reader.ballot("expected")
            isAlive = try reader.bool("is alive")
            cell = try reader.optional("cell") { reader throws(WireError) in
                try reader.cell()
            }
        }
    }
}

extension VotePlan {
    /// All records of an attempt for one partition.
    package struct Batch: Hashable, Sendable {
        package var partition: PartitionID
        /// Its producer is 0, its sequence the attempt's tag, and its append time the attempt's.
        package var batch: RecordBatch

        package init(partition: PartitionID, batch: RecordBatch) {
            self.partition = partition
            self.batch = batch
        }

        func encode(into writer: inout ByteWriter) {
            partition.encode(into: &writer)
            batch.encode(into: &writer)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            partition = try PartitionID(from: &reader)
            batch = try RecordBatch(from: &reader)
        }
    }
}

/// `voted` if the replica has the vote on its disk, and `late` if it has none and will give none. Any other
/// outcome is its first refusal.
package struct VoteAnswer: Hashable, Sendable {
    package var outcome: Outcome
    /// The places of the plan's keys that have another accepted ballot here.
    package var stale: [UInt16]

    package init(outcome: Outcome, stale: [UInt16] = []) {
        self.outcome = outcome
        self.stale = stale
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(outcome.rawValue)
        writer.list(stale) { $0.integer($1) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        outcome = try reader.raw("outcome", VoteAnswer.Outcome.self)
        stale = try reader.list("stale", max: 512, minBytes: 2) { reader throws(WireError) in
            try reader.integer("stale")
        }
    }
}

/// Asks whether a replica has voted. One that has not will never do so.
package struct VoteQuery: Hashable, Sendable {
    package var id: Ballot

    package init(id: Ballot) {
        self.id = id
    }

    func encode(into writer: inout ByteWriter) {
        writer.ballot(id)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        id = try reader.ballot("id")
    }
}

/// Reports an attempt's verdict. The response follows the next sync, and is `voted` if the replica has stored
/// its cells. It may also be sent one-way.
package struct VoteUpdate: Hashable, Sendable {
    package var id: Ballot
    package var verdict: Verdict
    /// One bit for each of the plan's batches that is below its high watermark.
    package var published: UInt32

    package init(id: Ballot, verdict: Verdict, published: UInt32 = 0) {
        self.id = id
        self.verdict = verdict
        self.published = published
    }

    func encode(into writer: inout ByteWriter) {
        writer.ballot(id)
        writer.integer(verdict.rawValue)
        writer.integer(published)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        id = try reader.ballot("id")
        verdict = try reader.raw("verdict", VoteUpdate.Verdict.self)
        published = try reader.integer("published")
    }
}

/// Asks for the votes that still have records to publish: those for the partition whose register the key is, or
/// else those that write the key.
package struct HorizonRequest: Hashable, Sendable {
    package var key: Key

    package init(key: Key) {
        self.key = key
    }

    func encode(into writer: inout ByteWriter) {
        writer.key(key)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        key = try reader.key("key")
    }
}

/// What a replica knows of such votes.
package struct Horizon: Hashable, Sendable {
    /// Whether it has one.
    package var hasOpen: Bool
    /// Of a partition: it has none with an earlier id, and will give none.
    package var beforeMs: UInt64

    package init(hasOpen: Bool, beforeMs: UInt64) {
        self.hasOpen = hasOpen
        self.beforeMs = beforeMs
    }

    func encode(into writer: inout ByteWriter) {
        writer.bool(hasOpen)
        writer.integer(beforeMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        hasOpen = try reader.bool("has open")
        beforeMs = try reader.integer("before ms")
    }
}

/// Asks for the plans of a replica's votes.
package struct VotesRequest: Hashable, Sendable {
    /// The last id of the page before; zero for the first page.
    package var after: Ballot

    package init(after: Ballot) {
        self.after = after
    }

    func encode(into writer: inout ByteWriter) {
        writer.ballot(after)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        after = try reader.ballot("after")
    }
}

/// A page of a replica's votes.
package struct VotesPage: Hashable, Sendable {
    /// In the order of their ids.
    package var plans: [VotePlan]
    package var hasMore: Bool
    /// The replica votes for no id up to this time.
    package var floor: HybridTime

    package init(plans: [VotePlan], hasMore: Bool, floor: HybridTime) {
        self.plans = plans
        self.hasMore = hasMore
        self.floor = floor
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(plans) { $1.encode(into: &$0) }
        writer.bool(hasMore)
        writer.integer(floor.rawValue)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        plans = try reader.list("plans", max: 1_000, minBytes: 32) { reader throws(WireError) in
            try VotePlan(from: &reader)
        }
        hasMore = try reader.bool("has more")
        floor = HybridTime(try reader.integer("floor"))
    }
}

/// What waits for transactions at a node.
package struct TransactionWaits: Hashable, Sendable {
    /// The oldest first.
    package var votes: [Vote]
    /// Why the node could not finish the transactions of an earlier release; empty once it has.
    package var migrationObstacle: String

    package init(votes: [Vote], migrationObstacle: String) {
        self.votes = votes
        self.migrationObstacle = migrationObstacle
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(votes) { $1.encode(into: &$0) }
        writer.text(migrationObstacle)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        votes = try reader.list("votes", max: 64, minBytes: 21) { reader throws(WireError) in
            try TransactionWaits.Vote(from: &reader)
        }
        migrationObstacle = try reader.text("migration obstacle", max: 255)
    }
}

extension TransactionWaits {
    /// A vote that has stayed for over a second.
    package struct Vote: Hashable, Sendable {
        package var ageMs: UInt64
        /// False while the node does not know the verdict.
        package var isCommitted: Bool
        /// Those that it locks at this node.
        package var keys: [Key]
        /// Those that may lack its records.
        package var partitions: [PartitionID]
        /// The unavailable nodes among its voters and the replicas of its decision.
        package var missing: [NodeID]

        package init(ageMs: UInt64, isCommitted: Bool, keys: [Key], partitions: [PartitionID], missing: [NodeID]) {
            self.ageMs = ageMs
            self.isCommitted = isCommitted
            self.keys = keys
            self.partitions = partitions
            self.missing = missing
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(ageMs)
            writer.bool(isCommitted)
            writer.list(keys) { $0.key($1) }
            writer.list(partitions) { $1.encode(into: &$0) }
            writer.list(missing) { $0.integer($1.rawValue) }
        }

        init(from reader: inout ByteReader) throws(WireError) {
            ageMs = try reader.integer("age ms")
            isCommitted = try reader.bool("is committed")
            keys = try reader.list("keys", max: 512, minBytes: 3) { reader throws(WireError) in
                try reader.key("keys")
            }
            partitions = try reader.list("partitions", max: 32, minBytes: 12) { reader throws(WireError) in
                try PartitionID(from: &reader)
            }
            missing = try reader.list("missing", max: 128, minBytes: 8) { reader throws(WireError) in
                NodeID(try reader.integer("missing"))
            }
        }
    }
}
