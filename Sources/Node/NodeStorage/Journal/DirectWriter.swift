import CSQLite
import Glibc

/// Writes small blocks of the journal past the page cache, so that the sync after them has no pages to write back.
/// The sync is still needed: the bytes may be in the cache of the disk.
struct DirectWriter: ~Copyable, @unchecked Sendable {
    // Unchecked: it owns its buffer, and cannot be copied.

    /// Alignment of offset, length and memory that every common disk accepts.
    private static let alignment = 4_096
    /// Larger blocks gain nothing, and would have to be copied.
    private static let bytesMax = 256 << 10

    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: bytesMax, alignment: alignment)
    private var file: PosixFile?
    private var isUnsupported = false

    deinit {
        file?.close()
        buffer.deallocate()
    }

    /// Returns false if the block or the file system does not allow it. The caller then writes the whole block in the usual way.
    mutating func write(_ bytes: UnsafeRawBufferPointer, to path: String, at offset: Int) throws(DiskError) -> Bool {
        guard !isUnsupported, bytes.count <= Self.bytesMax, (bytes.count | offset) % Self.alignment == 0 else {
            return false
        }
        do throws(DiskError) {
            if file?.path != path {
                close()
                file = try PosixFile(path, O_WRONLY | stormo_open_direct())
            }
            buffer.copyMemory(from: bytes)
            try file?.write(UnsafeRawBufferPointer(rebasing: buffer[..<bytes.count]), at: offset)
            return true
        } catch {
            isUnsupported = error.code == EINVAL
            // A file that cannot be opened a second time, as for lack of descriptors, can still be written.
            guard isUnsupported || file == nil else { throw error }
            return false
        }
    }

    /// Closes the file, which must happen before it is deleted or replaced.
    mutating func close() { file.take()?.close() }
}
