import Glibc

/// The file `RESERVE` of the data directory. It holds space against other processes, and gives it up when the node needs it to
/// start or to carry out deletions on a full disk. A node works without it, so its failures are ignored.
struct DiskReserve: Sendable {
    /// Its size when the disk has room; 0 when the node keeps no reserve.
    let bytes: Int
    private let directory: String

    private var path: String { directory + "/RESERVE" }

    init(_ configuration: StorageConfiguration) {
        directory = configuration.directory
        bytes = min(configuration.reserveBytesMax, (FileSystemSpace(directory)?.sizeBytes ?? 0) / 16)
    }

    /// Free bytes of the file system without the reserve; nil when that is unknown or the node keeps no reserve.
    var freeBytes: Int? { bytes == 0 ? nil : FileSystemSpace(directory)?.freeBytes }

    /// Returns the space to the file system.
    func release() {
        guard let file = try? PosixFile(path, O_WRONLY) else { return }
        defer { file.close() }
        try? file.shorten(to: 0)
    }

    /// Takes as much of it back as there is, but for a little that small files need.
    func refill() {
        guard let freeBytes, let file = try? PosixFile(path, O_WRONLY | O_CREAT) else { return }
        defer { file.close() }
        guard let held = try? file.count() else { return }
        let more = min(bytes - held, freeBytes - bytes / 16)
        if more > 0 { try? file.allocate(held + more) }
    }
}
