package import Wire

/// A call of `NodeStore` that may need the disk, with its arguments.
package enum StoreRead: Hashable, Sendable {
    case register(Key)
    case registers(RegisterQuery)
    /// A scrub loads them from the disk, past the page cache.
    case batches(PartitionID, from: Offset, limit: Offset, bytesMax: Int, isScrub: Bool = false)
    case find(LogSearch, PartitionID, limit: Offset)
    case bytes(PartitionID, from: Offset, limit: Offset)
}

extension [StoreRead] {
    /// Whether loading these may take many disk accesses. Bulk loads have threads and a bound of their own, so that lookups never
    /// wait for them.
    package var isBulk: Bool {
        count > Self.lookupsMax
            || contains { read in
                switch read {
                case .registers, .batches, .find(.bytesBefore, _, _), .find(.lastOf, _, _): true
                case .register, .find, .bytes: false
                }
            }
    }

    private static var lookupsMax: Int { 4 }
}

/// A request for a page of registers.
package struct RegisterQuery: Hashable, Sendable {
    /// Which registers are listed, and in which order.
    package enum Walk: Hashable, Sendable {
        /// Registers with an accepted cell whose keys begin with `prefix` and follow `after`, in key order. A prefix that does not
        /// begin with byte 0 leaves system keys out, and one that does not begin with two the node's own (`Key.isLocal`).
        case keys(prefix: [UInt8], after: [UInt8], isDescending: Bool)
        /// Registers whose tokens lie in a range and that follow `after`, in token order from the start of the range, then in key
        /// order. Registers with a promise alone are among them; the node's own are not.
        case tokens(TokenRange, after: Key?)
    }

    /// Lets a walk of keys leave out registers that are `isDead(beforeMs:)`. A page may still end with one, to show how far it reaches.
    package struct Omission: Hashable, Sendable {
        /// A time of the cluster.
        package let deadBeforeMs: UInt64
        /// The page ends after about so many.
        package let countMax: Int

        /// `countMax` must be at least 1.
        package init(deadBeforeMs: UInt64, countMax: Int) {
            (self.deadBeforeMs, self.countMax) = (deadBeforeMs, countMax)
        }
    }

    package var walk: Walk
    package var omission: Omission?
    /// The most registers of the page.
    package var limit: Int
    /// About the most bytes of the page. The first register is included whatever its size.
    package var bytesMax: Int
    /// The page ends once reading it has taken this many milliseconds.
    package var readMsMax: UInt64?
    /// Whether the store may return every value as empty. A walk of tokens then reads only digests.
    package var omitsValues: Bool
    /// Whether the store reads past the page cache, and also verifies the stored copies of its indexes. The page then omits the keys of
    /// damaged blocks, whose repair the store begins.
    package var isScrub = false
    /// The pin to read in place of the present registers; see `NodeStore.pinRegisters`.
    package var pin: UInt64?

    package init(
        _ walk: Walk, limit: Int, bytesMax: Int = WireLimits.scanBytesMax, readMsMax: UInt64? = nil,
        omitsValues: Bool = false
    ) {
        self.omitsValues = omitsValues
        self.walk = walk
        self.limit = limit
        self.bytesMax = bytesMax
        self.readMsMax = readMsMax
    }
}

/// Identifies one `NodeOutput.load` within a run of a node.
package struct LoadID: Hashable, Sendable {
    /// Counts the loads of the run.
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
}
