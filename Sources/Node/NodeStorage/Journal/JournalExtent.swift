import Wire

/// How far the journal reached when it last reported a block as durable. It is stored outside of the segments, because a
/// segment that was cut looks like one with a torn tail, and a deleted one leaves no trace.
///
/// Older segments need no such record: the header of each use says where the previous one ended.
///
///     magic 8, version 8, use 8, bytes 8, XXH64 of these 8
package struct JournalExtent: Hashable, Sendable {
    /// The newest use of a segment.
    let use: UInt64
    /// The least size of that segment's file.
    let bytes: Int

    /// Bytes of the stored form, which lies within one sector.
    static let encodedCount = 40
    /// The name of its file among the segments.
    static let fileName = "EXTENT"
    // "STORMOJE" in the order of the bytes.
    private static let magic: UInt64 = 0x454A_4F4D_524F_5453
    private static let version: UInt64 = 1

    var encoded: [UInt8] {
        var writer = ByteWriter(capacity: Self.encodedCount)
        for word in [Self.magic, Self.version, use, UInt64(bytes)] { writer.integer(word) }
        writer.integer(XXH64.hash(writer.bytes))
        return writer.bytes
    }

    /// Returns nil for a record that was never written, as by releases before 0.3.0, and for one that a crash has torn.
    static func decode(_ bytes: [UInt8], of file: String) throws(StorageOpenError) -> JournalExtent? {
        guard bytes.count >= encodedCount else { return nil }
        let words = bytes.withUnsafeBytes { bytes in (0..<5).map { bytes.word($0 * 8) } }
        guard words[0] == magic, words[4] == XXH64.hash(Array(bytes[..<32])) else { return nil }
        guard words[1] == version else { throw .unknownVersion(file: file, found: words[1], known: version) }
        return JournalExtent(use: words[2], bytes: Int(clamping: words[3]))
    }

    /// Throws `corrupt` when the journal has lost what this record vouches for. `newest` is its last segment after `flushedUse`.
    func check(
        newest: (slot: JournalSlot, header: SegmentHeader)?, flushedUse: UInt64, on disk: any JournalDisk
    ) throws(StorageOpenError) {
        guard use > flushedUse else { return }
        guard let newest, newest.header.use >= use else {
            throw .corrupt(
                "the journal's newest file is missing: \(disk.extentName) names use \(use), and no file has it")
        }
        guard newest.header.use > use || newest.slot.bytes >= bytes else {
            throw .corrupt(
                "\(disk.name(newest.slot.number)) was truncated: it has \(newest.slot.bytes) bytes of at least \(bytes)"
            )
        }
    }
}
