/// Decides when the disk counts as full, and when space is reclaimed.
///
/// The disk counts as full before a write fails, while all that was accepted can still be flushed and deletions have room.
struct SpacePolicy {
    /// What is due.
    struct Due {
        /// The active memtable has held deletions for long enough.
        var flush = false
        /// The journal and the write-ahead log should give up the space that they keep for speed.
        var shrink = false
    }

    /// Bytes that stay free for deletions.
    let floorBytes: Int
    /// Whether free space has fallen below what the node needs.
    private(set) var isLow = false
    /// The free space beyond that need, as last measured.
    private(set) var spareBytes = Int.max

    private let delayMs: UInt64
    private let fullDelayMs: UInt64
    // A node that journals less than this in an interval is idle.
    private let idleBytesMax: UInt64
    private var deletionsSinceMs: UInt64?
    // An earlier run may have left something.
    private var owesShrink = true
    private var interval: (startMs: UInt64, journalBytes: UInt64)?

    init(_ configuration: StorageConfiguration, floorBytes: Int) {
        self.floorBytes = floorBytes
        delayMs = configuration.reclaimDelayMs
        fullDelayMs = configuration.fullReclaimDelayMs
        idleBytesMax = UInt64(configuration.journalSegmentBytes / 64)
    }

    /// Takes a measurement: the file system's free bytes, the free bytes inside the database, and what flushing all memtables
    /// takes. The way out is higher than the way in, so that the state does not flap.
    mutating func measured(freeBytes: Int, reusableBytes: Int, flushBytes: Int) {
        spareBytes = freeBytes - flushBytes - floorBytes
        isLow = spareBytes < 0 || isLow && spareBytes + reusableBytes < floorBytes
    }

    /// Whether a memtable should be flushed before it is full: memtables shrink as the disk fills.
    func isTooLarge(flushBytes: Int, freeBytes: Int) -> Bool {
        flushBytes > max(freeBytes - floorBytes, floorBytes) / 4
    }

    /// A memtable was handed to the background.
    mutating func froze(withDeletions: Bool) {
        deletionsSinceMs = nil
        owesShrink = owesShrink || withDeletions
    }

    /// Returns what is due now. `journalBytes` counts all bytes journalled since the start.
    mutating func due(nowMs: UInt64, hasDeletions: Bool, isFull: Bool, isFlushing: Bool, journalBytes: UInt64) -> Due {
        var due = Due()
        if hasDeletions {
            let sinceMs = deletionsSinceMs ?? nowMs
            deletionsSinceMs = sinceMs
            due.flush = nowMs >= sinceMs + (isFull ? fullDelayMs : delayMs)
        }
        let (startMs, before) = interval ?? (nowMs, journalBytes)
        guard nowMs >= startMs + (isFull ? fullDelayMs : delayMs / 3) else {
            interval = (startMs, before)
            return due
        }
        interval = (nowMs, journalBytes)
        due.shrink = isFull || owesShrink && !isFlushing && journalBytes - before <= idleBytesMax
        if due.shrink { owesShrink = isFull }
        return due
    }
}
