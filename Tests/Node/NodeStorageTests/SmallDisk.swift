import Glibc

@testable import NodeStorage

/// A file system of its own in memory, gone at the end.
final class SmallDisk {
    let directory = TemporaryDirectory()
    private let isMounted: Bool

    init?(bytes: Int) {
        isMounted = mount("tmpfs", directory.path, "tmpfs", 0, "size=\(bytes)") == 0
        if !isMounted { return nil }
    }

    deinit { umount2(directory.path, Int32(MNT_DETACH)) }

    /// Whether this process may mount file systems.
    static var isPossible: Bool { SmallDisk(bytes: 64 << 10) != nil }

    /// Takes all room that is left.
    func fill() throws {
        let file = try PosixFile(directory.path + "/filler", O_WRONLY | O_CREAT)
        defer { file.close() }
        var at = try file.count()
        for piece in [64 << 10, 4_096] {
            while (try? file.write([UInt8](repeating: 1, count: piece), at: at)) != nil { at += piece }
        }
    }

    /// Bytes in use.
    var usedBytes: Int { FileSystemSpace(directory.path).map { $0.sizeBytes - $0.freeBytes } ?? .max }

    /// Makes room again.
    func empty() { unlink(directory.path + "/filler") }
}
