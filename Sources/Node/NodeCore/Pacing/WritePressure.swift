/// How far a node's storage is behind its writers.
package struct WritePressure: Hashable, Sendable {
    /// Bytes applied since the start, whichever node coordinated them.
    package var appliedBytes: UInt64 = 0
    /// Bytes that wait for a sync of the journal.
    package var unsyncedBytes = 0
    /// The rate at which applied bytes move on to the database; nil while that keeps up.
    package var flushBytesPerSecond: Int?
    /// Bytes by which the newest memtable has outgrown its size while it waits for the flush.
    package var excessBytes = 0

    /// The defaults are those of a storage that keeps up.
    package init(
        appliedBytes: UInt64 = 0, unsyncedBytes: Int = 0, flushBytesPerSecond: Int? = nil, excessBytes: Int = 0
    ) {
        self.appliedBytes = appliedBytes
        self.unsyncedBytes = unsyncedBytes
        self.flushBytesPerSecond = flushBytesPerSecond
        self.excessBytes = excessBytes
    }
}
