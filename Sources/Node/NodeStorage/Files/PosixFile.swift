import CSQLite
import Glibc

/// An open file. Calls are retried when a signal interrupts them and go on after short counts.
struct PosixFile: Sendable {
    /// Where it is, for messages.
    let path: String
    /// The descriptor.
    let descriptor: Int32
    private let system: any FileSystem

    /// Opens a file; `flags` as of open(2), close-on-exec is added. A new file is private to its owner.
    init(_ path: String, _ flags: Int32) throws(DiskError) {
        self.path = path
        system = Mounts.system(of: path)
        let call = FileCall.open(creates: flags & O_CREAT != 0, truncates: flags & O_TRUNC != 0)
        descriptor = try system.call(call, "open", at: path) { open(path, flags | O_CLOEXEC, 0o600) }
    }

    /// Gives the descriptor back; the value must not be used any more.
    func close() { _ = Glibc.close(descriptor) }

    /// The size in bytes.
    func count() throws(DiskError) -> Int {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw failure("stat") }
        return Int(status.st_size)
    }

    /// Writes all of `bytes` at `offset`.
    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(DiskError) {
        var done = 0
        while done < bytes.count {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[done...])
            let count = try system.call(.write(rest, offset: offset + done), "write", at: path) {
                pwrite(descriptor, rest.baseAddress, rest.count, off_t(offset + done))
            }
            guard count > 0 else { throw DiskError(operation: "write", path: path, code: ENOSPC) }
            done += count
        }
    }

    /// Writes all of `bytes` at `offset`.
    func write(_ bytes: [UInt8], at offset: Int) throws(DiskError) {
        try bytes.span.bytes.withUnsafeBytes { (buffer) throws(DiskError) in try write(buffer, at: offset) }
    }

    /// Up to `count` bytes from `offset`; fewer only at the end of the file.
    func read(at offset: Int, count: Int) throws(DiskError) -> [UInt8] {
        var failure: DiskError?
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            let target = UnsafeMutableRawBufferPointer(start: buffer.baseAddress, count: count)
            do throws(DiskError) { filled = try read(into: target, at: offset) } catch { failure = error }
        }
        if let failure { throw failure }
        return bytes
    }

    /// Fills `buffer` and returns the bytes read, which are fewer only at the end of the file.
    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(DiskError) -> Int {
        var filled = 0
        while filled < buffer.count {
            let rest = UnsafeMutableRawBufferPointer(rebasing: buffer[filled...])
            let count = try system.call(.read(offset + filled..<offset + buffer.count), "read", at: path) {
                pread(descriptor, rest.baseAddress, rest.count, off_t(offset + filled))
            }
            guard count > 0 else { break }
            filled += count
        }
        return filled
    }

    /// Makes the content durable. After a failure the pages that were to be written may be gone from memory: only
    /// writing them again helps, a second sync that succeeds says nothing.
    func sync() throws(DiskError) {
        try system.call(.sync, "sync", at: path) { fdatasync(descriptor) }
    }

    /// Reserves blocks for the first `count` bytes. Those that were never written read as zeros.
    func allocate(_ count: Int) throws(DiskError) {
        try system.call(.allocate(bytes: count), "allocation", at: path) {
            errno = posix_fallocate(descriptor, 0, off_t(count))
            return errno == 0 ? 0 : -1
        }
    }

    /// Cuts the file to `count` bytes, unless it is shorter.
    func shorten(to count: Int) throws(DiskError) {
        guard try self.count() > count else { return }
        try system.call(.truncate(bytes: count), "truncation", at: path) { ftruncate(descriptor, off_t(count)) }
    }

    /// Returns the whole blocks of a range to the file system. Throws `EOPNOTSUPP` where files cannot have holes.
    func punchHole(_ range: Range<Int>) throws(DiskError) {
        try system.call(.punchHole(range), "deallocation", at: path) {
            stormo_punch_hole(descriptor, off_t(range.lowerBound), off_t(range.count))
        }
    }

    private func failure(_ operation: String) -> DiskError { DiskError(operation: operation, path: path, code: errno) }
}

/// Calls on names instead of open files.
enum PosixDirectory {
    /// Creates a directory and those above it, unless they are there. Each new one is private to its owner and durable.
    static func create(_ path: String) throws(DiskError) {
        guard try !exists(path) else { return }
        let slash = path.lastIndex(of: "/")
        let parent = slash.map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? "."
        if parent != path { try create(parent) }
        try call(.createDirectory, "creation", at: path, ignoring: [EEXIST]) { mkdir(path, 0o700) }
        do throws(DiskError) { try sync(parent) } catch {
            // A parent that may be written but not read cannot be opened for a sync.
            guard error.code == EACCES else { throw error }
        }
    }

    /// Makes the names in a directory durable.
    static func sync(_ path: String) throws(DiskError) {
        let file = try PosixFile(path, O_RDONLY | O_DIRECTORY)
        defer { file.close() }
        try call(.syncDirectory, "sync", at: path) { fsync(file.descriptor) }
    }

    /// The names in a directory in their order, without `.` and `..`; none when the directory is not there.
    static func names(_ path: String) throws(DiskError) -> [String] {
        var directory: OpaquePointer?
        try call(.list, "readdir", at: path, ignoring: [ENOENT]) {
            directory = opendir(path)
            return directory == nil ? -1 : 0
        }
        guard let directory else { return [] }
        defer { closedir(directory) }
        var names: [String] = []
        while true {
            // The end and a failure both return nil, and a short list would pass for missing files.
            errno = 0
            guard let entry = readdir(directory) else { break }
            let name = withUnsafeBytes(of: &entry.pointee.d_name) {
                String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
            }
            if name != "." && name != ".." { names.append(name) }
        }
        guard errno == 0 else { throw DiskError(operation: "readdir", path: path, code: errno) }
        return names.sorted()
    }

    /// Gives a file another name, in the place of what had it.
    static func rename(_ from: String, to: String) throws(DiskError) {
        try call(.rename(to: to), "renaming", at: from) { Glibc.rename(from, to) }
    }

    /// Removes a file; one that is not there is no error.
    static func removeFile(_ path: String) throws(DiskError) {
        try call(.remove, "removal", at: path, ignoring: [ENOENT]) { unlink(path) }
    }

    /// Removes a file or a directory with all that is in it; one that is not there is no error.
    static func removeTree(_ path: String) throws(DiskError) {
        var status = stat()
        if lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR {
            for name in try names(path) { try removeTree(path + "/" + name) }
            return try removeIfEmpty(path)
        }
        try removeFile(path)
    }

    /// Removes an empty directory; one that is not there or not empty is no error.
    static func removeIfEmpty(_ path: String) throws(DiskError) {
        try call(.remove, "removal", at: path, ignoring: [ENOENT, ENOTEMPTY, EEXIST]) { rmdir(path) }
    }

    /// Whether something has this name. Throws when the file system cannot say.
    static func exists(_ path: String) throws(DiskError) -> Bool {
        if access(path, F_OK) == 0 { return true }
        guard errno == ENOENT || errno == ENOTDIR else { throw DiskError(operation: "lookup", path: path, code: errno) }
        return false
    }

    /// Removes the permissions of group and others. A file that belongs to another user stays as it is.
    static func makePrivate(_ path: String) {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & 0o077 != 0 else { return }
        chmod(path, status.st_mode & 0o7700)
    }

    /// Puts `bytes` in the place of the file at `path`, so that after a crash it holds either the old or the new.
    static func replace(_ path: String, in directory: String, with bytes: [UInt8]) throws(DiskError) {
        let temporary = path + ".new"
        let file = try PosixFile(temporary, O_WRONLY | O_CREAT | O_TRUNC)
        defer { file.close() }
        try file.write(bytes, at: 0)
        try file.sync()
        try rename(temporary, to: path)
        try sync(directory)
    }

    private static func call(
        _ call: FileCall, _ operation: String, at path: String, ignoring codes: [Int32] = [], _ system: () -> Int32
    ) throws(DiskError) {
        do throws(DiskError) { try Mounts.system(of: path).call(call, operation, at: path, system) } catch {
            guard codes.contains(error.code) else { throw error }
        }
    }
}
