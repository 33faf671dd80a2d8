extension CoreLimits {
    /// Bounds of the state that a node keeps for backups. All times are in milliseconds.
    package struct Pins: Sendable {
        /// Pins at a time. Each holds the memtables of its moment.
        package var countMax = 2
        /// The longest pause. A write that meets it still ends within its timeout.
        package var pauseMsMax: UInt64 = 800
        /// How long a pin lasts unless its client renews it.
        package var leaseMs: UInt64 = 30_000
        /// How long a pin lasts at most.
        package var ageMsMax: UInt64 = 86_400_000
        /// A pin is dropped when the spare disk space has shrunk by this factor, so that it does not make the node read-only.
        package var spaceFactor = 8
        /// The space that a pin may cost in any case, so that a full node can be saved.
        package var spaceBytesMin = 16 << 20
        /// Registers of one page.
        package var pageKeys = 1_000

        /// The defaults.
        package init() {}
    }
}
