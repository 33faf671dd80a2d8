import CSQLite

/// Joins the small writes to a write-ahead log into large ones. Unbuffered, a page costs four system calls, and two more
/// when SQLite renews the log's checksums before a commit.
///
/// Other connections read only committed frames, and SQLite syncs before it publishes a commit (`synchronous = FULL`), so
/// they never miss buffered bytes. Results are SQLite's codes.
struct WALBuffer {
    /// The file below the buffer.
    struct File {
        var read: (UnsafeMutableRawBufferPointer, _ offset: Int64) -> Int32
        var write: (UnsafeRawBufferPointer, _ offset: Int64) -> Int32
        /// Nil when the size is unknown.
        var size: () -> Int64?
    }

    /// SQLite's own layer for files takes less than 128 KiB at a time.
    static let capacity = 31 * WALFrames.frameBytes

    private let file: File
    // The newest content of the file from `start` on.
    private var bytes: [UInt8] = []
    private var start: Int64 = 0
    private var isDirty = false
    // Whether anything was written since the last `drain`: only then can no other connection change the file.
    private var isWriting = false

    init(_ file: File) { self.file = file }

    private var end: Int64 { start + Int64(bytes.count) }

    /// Writes at most `capacity` bytes. A failure may be that of earlier writes, which are then lost: the transaction must
    /// be rolled back.
    mutating func write(_ source: UnsafeRawBufferPointer, at offset: Int64) -> Int32 {
        if bytes.isEmpty || offset < start || offset > end || Int(offset - start) + source.count > Self.capacity {
            let code = flush()
            guard code == SQLITE_OK else { return code }
            start = offset
        }
        let place = Int(offset - start)
        bytes.replaceSubrange(place..<min(bytes.count, place + source.count), with: source)
        (isDirty, isWriting) = (true, true)
        return SQLITE_OK
    }

    /// Reads what was written last, whether it is still buffered or not.
    mutating func read(into target: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int32 {
        if !holds(target.count, at: offset) {
            // A writer reads whole frames only to renew their checksums, one after the other.
            let readsAhead = isWriting && target.count == WALFrames.frameBytes
            if readsAhead || offset < end && offset + Int64(target.count) > start {
                let code = flush()
                guard code == SQLITE_OK else { return code }
            }
            if readsAhead { load(from: offset) }
            guard holds(target.count, at: offset) else { return file.read(target, offset) }
        }
        let place = Int(offset - start)
        bytes.withUnsafeBytes { target.copyMemory(from: .init(rebasing: $0[place..<place + target.count])) }
        return SQLITE_OK
    }

    /// Hands everything to the file. Call it before the file is synced, measured, cut or closed.
    mutating func drain() -> Int32 {
        isWriting = false
        return flush()
    }

    private func holds(_ count: Int, at offset: Int64) -> Bool { offset >= start && offset + Int64(count) <= end }

    private mutating func flush() -> Int32 {
        defer {
            bytes.removeAll(keepingCapacity: true)
            isDirty = false
        }
        return isDirty ? bytes.withUnsafeBytes { file.write($0, start) } : SQLITE_OK
    }

    // After a failure the buffer stays empty, and the read that follows reports it.
    private mutating func load(from offset: Int64) {
        guard let size = file.size(), size > offset else { return }
        start = offset
        bytes.append(contentsOf: repeatElement(0, count: min(Self.capacity, Int(size - offset))))
        let read = file.read
        if bytes.withUnsafeMutableBytes({ read($0, offset) }) != SQLITE_OK { bytes.removeAll(keepingCapacity: true) }
    }
}
