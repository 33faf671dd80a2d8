package import Wire

/// A register in which the transactions of 0.3.0 to 0.8.0 committed. Their deferred batches and barriers have the same form.
package struct TransactionSlot: Hashable, Sendable {
    /// What becomes of a key that has the attempt's intent.
    package struct Release: Hashable, Sendable {
        /// The held key.
        package let key: Key
        /// Nil if the transaction has only read it.
        package let planned: Cell?

        /// A release as a slot stores it.
        package init(key: Key, planned: Cell?) { (self.key, self.planned) = (key, planned) }
    }

    /// What the keys of all slots begin with.
    package static let keyPrefix = SystemKeys.slot.prefix
    private static let version: UInt8 = 1

    /// The attempt that has committed here.
    package let attempt: Ballot
    /// One for each held key.
    package let releases: [Release]
    /// At most one for each partition.
    package let publishes: [PublishTagged]

    /// A slot with a plan.
    package init(attempt: Ballot, releases: [Release] = [], publishes: [PublishTagged] = []) {
        (self.attempt, self.releases, self.publishes) = (attempt, releases, publishes)
    }

    /// Nil for a slot without a plan. The value has a version byte, the attempt, and the optional plan as two lists.
    package init?(_ cell: Cell) throws(WireError) {
        guard case .value(let bytes) = cell.content else { return nil }
        let slot = try ByteReader.read(bytes, version: Self.version, of: "a transaction's slot") {
            reader throws(WireError) -> TransactionSlot? in
            let attempt = try reader.ballot("attempt")
            guard try reader.bool("plan") else { return nil }
            let releases = try reader.list("keys", max: WireLimits.listItemsMax) { reader throws(WireError) in
                let key = try reader.key()
                _ = try reader.ballot("attempt")
                return Release(key: key, planned: try reader.bool("planned") ? try reader.cell() : nil)
            }
            let publishes = try reader.list("batches", max: WireLimits.listItemsMax, PublishTagged.init(from:))
            return TransactionSlot(attempt: attempt, releases: releases, publishes: publishes)
        }
        guard let slot else { return nil }
        self = slot
    }
}

extension TransactionSlot.Release {
    /// The cell that replaces the one found; nil if that stays. A repeated hold may sit on a later overwrite.
    func replacement(of found: Cell, by attempt: Ballot) -> Cell? {
        found.intent?.attempt == attempt && planned?.base == found.version ? planned : nil
    }
}

/// Which plans of earlier releases count. A node that returns may bring a plan that only it has stored, so the first list binds all.
package struct SlotMarker: Hashable, Sendable {
    /// Its register.
    package static let key = SystemKeys.transactionsEnabled.key("/slots")
    private static let version: UInt8 = 1

    /// Whether the plans are carried out. From then on no slot and no intent means anything.
    package var isDone: Bool
    var attempts: [Ballot] = []

    /// A version byte, whether it is done, and the list of attempts.
    var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.integer(Self.version)
        writer.bool(isDone)
        writer.list(attempts) { $0.ballot($1) }
        return writer.bytes
    }
}

extension SlotMarker {
    /// Nil for a register without a value.
    package init?(_ cell: Cell?) throws(WireError) {
        guard case .value(let bytes)? = cell?.content else { return nil }
        self = try ByteReader.read(bytes, version: Self.version, of: "the list of earlier transactions") {
            reader throws(WireError) in
            let isDone = try reader.bool("done")
            let attempts = try reader.list("attempts", max: WireLimits.listItemsMax) { reader throws(WireError) in
                try reader.ballot("attempt")
            }
            return SlotMarker(isDone: isDone, attempts: attempts)
        }
    }
}
