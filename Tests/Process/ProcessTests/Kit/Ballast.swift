import Glibc

@testable import CommandKit

/// A file that takes the free space of its file system.
struct Ballast {
    private let path: String
    private let sparedBytes: Int

    init(_ path: String, sparing sparedBytes: Int = 0) throws {
        (self.path, self.sparedBytes) = (path, sparedBytes)
        try grow()
    }

    /// Takes what has become free beyond `sparedBytes`, and returns its size in bytes.
    @discardableResult
    func grow() throws -> Int {
        let file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw failure }
        defer { close(file) }
        let (before, piece) = (lseek(file, 0, SEEK_END), [UInt8](repeating: 0xB5, count: 1 << 20))
        while true {
            var space = statvfs()
            guard fstatvfs(file, &space) == 0 else { throw failure }
            let excess = Int(space.f_bavail * space.f_frsize) - sparedBytes
            guard excess > 0 else { return lseek(file, 0, SEEK_END) - before }
            // Another process may take some of the space first.
            guard Glibc.write(file, piece, min(excess, piece.count)) > 0 || errno == ENOSPC else { throw failure }
        }
    }

    func remove() throws {
        guard unlink(path) == 0 else { throw failure }
    }

    private var failure: WaitedInVain { WaitedInVain(description: "\(path): \(Files.text(ofError: errno))") }
}
