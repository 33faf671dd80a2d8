import Glibc
import Synchronization

/// The file `RESERVE` of the data directory. It holds space against other processes, and gives it up when the node needs it to
/// start or to carry out deletions on a full disk. A node works without it, so its failures are ignored.
final class DiskReserve: Sendable {
    /// Its size when the disk has room; 0 when the node keeps no reserve.
    let bytes: Int
    private let directory: String
    private let borrowers = Mutex(0)

    private var path: String { directory + "/RESERVE" }

    init(_ configuration: StorageConfiguration) {
        directory = configuration.directory
        bytes = min(configuration.reserveBytesMax, (FileSystemSpace(directory)?.sizeBytes ?? 0) / 16)
    }

    /// Free bytes of the file system without the reserve; nil when that is unknown or the node keeps no reserve.
    var freeBytes: Int? { bytes == 0 ? nil : FileSystemSpace(directory)?.freeBytes }

    /// The free bytes with those that the reserve holds; `.max` without `freeBytes`.
    var roomBytes: Int {
        borrowers.withLock { _ in
            var status = stat()
            return freeBytes.map { $0 + (stat(path, &status) == 0 ? Int(status.st_size) : 0) } ?? .max
        }
    }

    /// Releases the space for `body`. No other thread takes it back meanwhile.
    func lend<T, Failure>(if isNeeded: Bool = true, to body: () throws(Failure) -> T) throws(Failure) -> T {
        guard isNeeded else { return try body() }
        borrowers.withLock { $0 += 1 }
        release()
        defer {
            borrowers.withLock { $0 -= 1 }
            refill()
        }
        return try body()
    }

    /// Returns the space to the file system.
    func release() {
        guard let file = try? PosixFile(path, O_WRONLY) else { return }
        defer { file.close() }
        try? file.shorten(to: 0)
    }

    /// Takes as much of it back as there is, but for a little that small files need.
    func refill() { borrowers.withLock { if $0 == 0 { allocate() } } }

    private func allocate() {
        guard let freeBytes, let file = try? PosixFile(path, O_WRONLY | O_CREAT) else { return }
        defer { file.close() }
        guard let held = try? file.count() else { return }
        let more = min(bytes - held, freeBytes - bytes / 16)
        if more > 0 { try? file.allocate(held + more) }
    }
}
