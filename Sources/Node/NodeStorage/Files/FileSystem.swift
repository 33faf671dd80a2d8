import Glibc
import Synchronization

/// A system call that reads or changes what a directory stores.
enum FileCall {
    case open(creates: Bool, truncates: Bool)
    case read(Range<Int>)
    case write(UnsafeRawBufferPointer, offset: Int)
    case truncate(bytes: Int)
    case allocate(bytes: Int)
    case punchHole(Range<Int>)
    case sync
    case createDirectory
    case syncDirectory
    case list
    case rename(to: String)
    /// Of a file or of an empty directory.
    case remove
}

/// The way of all files of the storage to the disk, SQLite's included. A test double can fail any call, and knows from the calls
/// what a loss of power would leave.
protocol FileSystem: Sendable {
    /// Makes a call by running `system`. Both return an error number, or 0 for success.
    func perform(_ call: FileCall, at path: String, _ system: () -> Int32) -> Int32

    /// Returns nil when the space is unknown.
    func space(at path: String) -> FileSystemSpace?
}

extension FileSystem {
    /// Makes a call whose negative result means a failure, and repeats it after a signal. `operation` names it in the error.
    @discardableResult
    func call<T: SignedInteger>(_ call: FileCall, _ operation: String, at path: String, _ system: () -> T)
        throws(DiskError) -> T
    {
        var result: T = -1
        let code = perform(call, at: path) {
            repeat { result = system() } while result < 0 && errno == EINTR
            return result < 0 ? errno : 0
        }
        guard code == 0 else { throw DiskError(operation: operation, path: path, code: code) }
        return result
    }
}

/// The operating system's own files.
struct HostFileSystem: FileSystem {
    func perform(_ call: FileCall, at path: String, _ system: () -> Int32) -> Int32 { system() }

    func space(at path: String) -> FileSystemSpace? {
        var found = statvfs()
        guard statvfs(path, &found) == 0, found.f_blocks > 0 else { return nil }
        return FileSystemSpace(
            freeBytes: Int(clamping: found.f_bavail &* found.f_frsize),
            sizeBytes: Int(clamping: found.f_blocks &* found.f_frsize))
    }
}

/// Which `FileSystem` serves a path. The table is global, because SQLite's callbacks know a file by its path alone.
enum Mounts {
    private static let table = Mutex<[String: any FileSystem]>([:])

    /// Makes `system` serve everything in a directory; nil returns the directory to the host.
    static func mount(_ system: (any FileSystem)?, at directory: String) { table.withLock { $0[directory] = system } }

    static func system(of path: String) -> any FileSystem {
        table.withLock { $0.first { path == $0.key || path.hasPrefix($0.key + "/") }?.value } ?? HostFileSystem()
    }
}
