import FoundationEssentials
import Glibc

/// A file operation that failed.
package struct FileError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The file or directory.
    package let path: String
    /// What the system said, and what to do where that is known.
    package let reason: String

    package init(path: String, reason: String) {
        self.path = path
        self.reason = reason
    }

    package var description: String { "\(path): \(reason)" }

    /// The system's last error.
    package static func system(_ path: String) -> FileError {
        FileError(path: path, reason: Files.text(ofError: errno))
    }
}

/// Reads and writes small files whole.
package enum Files {
    /// The system's text for an error number.
    package static func text(ofError number: Int32) -> String { String(cString: strerror(number)) }

    /// All bytes of a file; throws when it is longer than `bytesMax`.
    package static func read(_ path: String, bytesMax: Int) throws(FileError) -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .system(path) }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 16_384)
        while true {
            let count: Int
            do throws(SystemError) { count = try Descriptor.readSome(descriptor, into: &buffer) } catch {
                throw FileError(path: path, reason: "\(error)")
            }
            if count == 0 { return bytes }
            bytes += buffer[..<count]
            guard bytes.count <= bytesMax else { throw FileError(path: path, reason: "longer than \(bytesMax) bytes") }
        }
    }

    /// The end of a file: at most its last `bytesMax` bytes, and nothing that stands before `start`.
    package static func tail(_ path: String, from start: Int, bytesMax: Int) throws(FileError) -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .system(path) }
        defer { close(descriptor) }
        let end = Int(lseek(descriptor, 0, SEEK_END))
        guard end >= 0 else { throw .system(path) }
        let first = max(start, end - bytesMax)
        guard end > first else { return [] }
        guard lseek(descriptor, off_t(first), SEEK_SET) >= 0 else { throw .system(path) }
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 16_384)
        while bytes.count < end - first {
            let count: Int
            do throws(SystemError) { count = try Descriptor.readSome(descriptor, into: &buffer) } catch {
                throw FileError(path: path, reason: "\(error)")
            }
            if count == 0 { break }
            bytes += buffer[..<count]
        }
        return Array(bytes.prefix(end - first))
    }

    /// How many bytes a file has; 0 when there is none.
    package static func size(_ path: String) -> Int {
        var found = stat()
        return stat(path, &found) == 0 ? Int(found.st_size) : 0
    }

    /// Replaces a file by its new content in one step: a reader sees the old or the new one, never a part.
    package static func replace(_ path: String, with bytes: [UInt8], mode: UInt32 = 0o644) throws(FileError) {
        let fresh = "\(path).new"
        let descriptor = open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode)
        guard descriptor >= 0 else { throw .system(fresh) }
        var isOpen = true
        var isReplaced = false
        defer {
            if isOpen { close(descriptor) }
            if !isReplaced { unlink(fresh) }
        }
        try writeAll(descriptor, bytes, path: fresh)
        guard fsync(descriptor) == 0 else { throw .system(fresh) }
        isOpen = false
        guard close(descriptor) == 0 else { throw .system(fresh) }
        guard systemRename(fresh, path) == 0 else { throw .system(path) }
        isReplaced = true
    }

    /// Writes what a person has asked for to where they want it: a file, a device, or what a link leads to. A file that did not
    /// take all of it is removed.
    package static func write(_ path: String, _ bytes: [UInt8]) throws(FileError) {
        let descriptor = try openNew(path)
        defer { close(descriptor) }
        do throws(FileError) { try writeAll(descriptor, bytes, path: path) } catch {
            var found = stat()
            if lstat(path, &found) == 0, found.st_mode & S_IFMT == S_IFREG { unlink(path) }
            throw error
        }
    }

    /// Makes a file that does not exist yet. False when it does.
    package static func create(_ path: String, with bytes: [UInt8], mode: UInt32) throws(FileError) -> Bool {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        if descriptor < 0, errno == EEXIST { return false }
        guard descriptor >= 0 else { throw .system(path) }
        defer { close(descriptor) }
        try writeAll(descriptor, bytes, path: path)
        guard fsync(descriptor) == 0 else { throw .system(path) }
        return true
    }

    /// Opens a file for writing from its beginning; what was in it is gone.
    package static func openNew(_ path: String) throws(FileError) -> Int32 {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .system(path) }
        return descriptor
    }

    /// Makes a directory and those above it, as far as they are missing.
    package static func makeDirectory(_ path: String) throws(FileError) {
        var made = path.hasPrefix("/") ? "/" : ""
        for part in path.split(separator: "/") {
            made += made.isEmpty || made.hasSuffix("/") ? String(part) : "/\(part)"
            if mkdir(made, 0o755) != 0, errno != EEXIST { throw .system(made) }
        }
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .system(path) }
        close(descriptor)
    }

    /// The names of what is in a directory.
    package static func names(in path: String) throws(FileError) -> [String] {
        // The system's error names the cause in a few words; Foundation's is a dump.
        guard let directory = opendir(path) else { throw .system(path) }
        closedir(directory)
        do { return try FileManager.default.contentsOfDirectory(atPath: path) } catch {
            throw FileError(path: path, reason: "\(error)")
        }
    }

    /// Removes a directory with everything in it, as far as possible.
    package static func removeTree(_ path: String) { try? FileManager.default.removeItem(atPath: path) }

    /// Gives a file a second name. False when the file system cannot, or the file is gone.
    package static func link(_ path: String, to other: String) -> Bool {
        Glibc.link(path, other) == 0
    }

    /// Makes sure that the names in a directory are on disk.
    package static func synchronize(_ directory: String) throws(FileError) {
        let descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .system(directory) }
        defer { close(descriptor) }
        guard fsync(descriptor) == 0 else { throw .system(directory) }
    }

    /// Whether there is something at a path.
    package static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

    /// Gives a file another name, replacing what has it. Nothing when there is no such file.
    package static func rename(_ path: String, to other: String) { _ = systemRename(path, other) }

    /// Takes a lock on a file, made when it is missing, for as long as this process lives, and when it is `inherited`,
    /// any that it starts from now on. False when another process holds it.
    package static func lock(_ path: String, inherited: Bool = false) throws(FileError) -> Bool {
        try openLocked(path, inherited: inherited) != nil
    }

    /// The same, but returns the descriptor, whose closing ends the lock. Nil when another process holds it.
    package static func openLocked(_ path: String, inherited: Bool = false) throws(FileError) -> Int32? {
        let descriptor = open(path, O_RDWR | O_CREAT | (inherited ? 0 : O_CLOEXEC), 0o644)
        guard descriptor >= 0 else { throw .system(path) }
        if flock(descriptor, LOCK_EX | LOCK_NB) == 0 { return descriptor }
        let problem = FileError.system(path)
        let isHeld = errno == EWOULDBLOCK
        close(descriptor)
        guard isHeld else { throw problem }
        return nil
    }

    /// Whether everybody may read the file. One of root's that a service reads by its group is safe.
    package static func isReadableByOthers(_ path: String) -> Bool {
        let permissions = (try? FileManager.default.attributesOfItem(atPath: path))?[.posixPermissions] as? UInt
        return (permissions ?? 0) & 0o007 != 0
    }

    /// The path from the root, so that it keeps its meaning in a child process.
    package static func absolute(_ path: String) -> String {
        guard !path.hasPrefix("/") else { return path }
        var buffer = [CChar](repeating: 0, count: Int(PATH_MAX))
        guard getcwd(&buffer, buffer.count) != nil else { return path }
        let directory = String(decoding: buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return directory.hasSuffix("/") ? directory + path : "\(directory)/\(path)"
    }

    private static func writeAll(_ descriptor: Int32, _ bytes: [UInt8], path: String) throws(FileError) {
        do throws(SystemError) { try Descriptor.writeAll(bytes, to: descriptor) } catch {
            throw FileError(path: path, reason: "\(error)")
        }
    }

    private static func systemRename(_ path: String, _ other: String) -> Int32 {
        Glibc.rename(path, other)
    }
}
