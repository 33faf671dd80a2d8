/// Frames of SQLite's write-ahead log, as its file format describes them.
///
/// Any SQLite that opens the database after a crash, such as the `sqlite3` command, copies the log's pages into the database
/// as they are. So they must have their hashes (`PageChecks`) in the log already, and the frame's checksum must cover them.
///
///     log      header of 32 bytes that ends with a checksum, then frames
///     frame    page number 4, pages after the commit 4, salts 8, checksum 8 (all big-endian), the page
enum WALFrames {
    /// Bytes of a frame before its page.
    static let headerBytes = 24
    /// Bytes of a frame.
    static let frameBytes = headerBytes + PageChecks.pageBytes

    /// Where the first frame begins.
    static let firstFrameOffset: Int64 = 32
    private static let checksumOffset = 16

    /// Whether a write to the log is the page of a frame.
    static func isPage(count: Int, at offset: Int64) -> Bool {
        count == PageChecks.pageBytes && (offset - firstFrameOffset) % Int64(frameBytes) == Int64(headerBytes)
    }

    /// The offset of the checksum that the frame at `offset` continues: the previous frame's, or the log header's.
    static func checksumOffset(before offset: Int64) -> Int64 {
        offset == firstFrameOffset ? offset - 8 : offset - Int64(frameBytes - checksumOffset)
    }

    /// Sets the hash of a frame's page, and then the frame's checksum.
    static func seal(_ frame: UnsafeMutableRawBufferPointer, previousChecksum: UInt64) {
        guard let base = frame.baseAddress else { return }
        let number = Int64(UInt32(bigEndian: base.load(as: UInt32.self)))
        PageChecks.seal(
            UnsafeMutableRawBufferPointer(rebasing: frame[headerBytes...]),
            at: (number - 1) * Int64(PageChecks.pageBytes))
        var first = UInt32(truncatingIfNeeded: previousChecksum >> 32)
        var second = UInt32(truncatingIfNeeded: previousChecksum)
        // It covers the header's first 8 bytes and the page, as words in the byte order of the host that began the log.
        var offset = 0
        while offset < frameBytes {
            first &+= base.load(fromByteOffset: offset, as: UInt32.self) &+ second
            second &+= base.load(fromByteOffset: offset + 4, as: UInt32.self) &+ first
            offset = offset == 0 ? headerBytes : offset + 8
        }
        base.storeBytes(
            of: (UInt64(first) << 32 | UInt64(second)).bigEndian, toByteOffset: checksumOffset, as: UInt64.self)
    }
}
