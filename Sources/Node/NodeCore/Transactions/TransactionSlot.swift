package import Wire

/// The effects of a transaction. Storing them in a slot commits it, and any node can then carry them out.
package struct TransactionPlan: Hashable, Sendable {
    /// One for each held key.
    package var releases: [ReleaseKey] = []
    package var publishes: [PublishTagged] = []

    package init() {}
}

/// The value of a register in which one attempt after another commits or is aborted.
package struct TransactionSlot: Hashable, Sendable {
    /// What a slot says about an attempt.
    package enum Verdict: Sendable {
        case committed(TransactionPlan)
        /// The attempt may still commit.
        case undecided
        /// The attempt was aborted or is finished. An intent of it that is still there means nothing.
        case void
    }

    /// What the keys of all slots begin with.
    package static let keyPrefix = SystemKeys.slot.prefix
    private static let version: UInt8 = 1

    /// The last attempt that was decided here.
    package var attempt = Ballot.zero
    /// Nil while the slot is free.
    package var plan: TransactionPlan?

    package init(attempt: Ballot, plan: TransactionPlan?) {
        self.attempt = attempt
        self.plan = plan
    }

    /// A slot's replicas need not include its owner.
    package static func key(of node: NodeID, _ number: UInt8) -> Key { SystemKeys.slot.key("\(node)/\(number)") }

    /// The slot that decides an intent's attempt.
    package static func key(of intent: Intent) -> Key { key(of: intent.attempt.node, intent.slot) }

    @inline(__always)
    static func isOne(_ key: Key) -> Bool { key.isSystem && key.bytes.starts(with: keyPrefix) }

    /// The attempt whose plan a replica's copy has, read without decoding the plan.
    static func planner(in state: RegisterState) -> Ballot? {
        guard case .value(let bytes)? = state.accepted?.cell.content else { return nil }
        return bytes.dropFirst().withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            let attempt = try? reader.ballot()
            return (try? reader.bool("plan")) == true ? attempt : nil
        }
    }

    /// An attempt takes a free slot before it gets its id, so a plan of another attempt came after it.
    package func verdict(on other: Ballot) -> Verdict {
        if let plan { return attempt == other ? .committed(plan) : .void }
        return attempt < other ? .undecided : .void
    }

    /// A version byte, the attempt, and the optional plan as two lists of messages.
    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.integer(Self.version)
        writer.ballot(attempt)
        writer.optional(plan) { writer, plan in
            writer.list(plan.releases) { $1.encode(into: &$0) }
            writer.list(plan.publishes) { $1.encode(into: &$0) }
        }
        return writer.bytes
    }

    /// Reads a slot's register. One that was never written is free.
    package init(_ cell: Cell?) throws(WireError) {
        self.init(attempt: .zero, plan: nil)
        guard case .value(let bytes)? = cell?.content else { return }
        self = try ByteReader.read(bytes, version: Self.version, of: "a transaction's slot") {
            reader throws(WireError) in
            let attempt = try reader.ballot("attempt")
            guard try reader.bool("plan") else { return TransactionSlot(attempt: attempt, plan: nil) }
            var plan = TransactionPlan()
            plan.releases = try reader.list("keys", max: WireLimits.listItemsMax, ReleaseKey.init(from:))
            plan.publishes = try reader.list("batches", max: WireLimits.listItemsMax, PublishTagged.init(from:))
            return TransactionSlot(attempt: attempt, plan: plan)
        }
    }
}

extension ReleaseKey {
    /// Removes the intent and changes nothing else.
    init(_ key: Key, of intent: Intent) { self.init(key: key, attempt: intent.attempt, planned: nil) }

    /// The cell after this release. A repeated hold may sit on a later overwrite, which stays.
    package func applied(to found: Cell) -> Cell {
        guard found.intent?.attempt == attempt else { return found }
        if let planned, planned.base == found.version { return planned }
        var cell = found
        cell.intent = nil
        return cell
    }
}

extension PublishTagged {
    /// Whether a batch of the log is this one. Compaction keeps the fields that are compared.
    package func matches(_ stored: RecordBatch) -> Bool { stored.producerID == 0 && stored.sequence == batch.sequence }
}
