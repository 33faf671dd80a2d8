import CommandKit
import Glibc

/// Operations on directories that backups need.
extension Files {
    /// Deepest nesting that ``copyTree(_:to:depth:onCopied:)`` follows; it ends a cycle of symbolic links.
    private static let copyDepthMax = 8

    /// Creates a directory and its missing parents, and syncs the directories that gained an entry.
    static func makeDurableDirectory(_ path: String) throws(FileError) {
        var missing: [String] = []
        var existing = absolute(path)
        while !exists(existing), existing != "/" {
            existing = parent(of: existing)
            missing.append(existing)
        }
        try makeDirectory(path)
        for directory in missing { try synchronize(directory) }
    }

    /// Creates one directory that only its owner can read.
    static func makePrivateDirectory(_ path: String) throws(FileError) {
        guard mkdir(path, 0o700) == 0 else { throw .system(path) }
    }

    /// Renames a file or directory, and throws if that fails.
    static func move(_ path: String, to other: String) throws(FileError) {
        guard renameat(AT_FDCWD, path, AT_FDCWD, other) == 0 else { throw .system(other) }
    }

    /// Whether both paths name one file.
    static func areLinked(_ path: String, _ other: String) -> Bool {
        var (first, second) = (stat(), stat())
        return stat(path, &first) == 0 && stat(other, &second) == 0
            && (first.st_dev, first.st_ino) == (second.st_dev, second.st_ino)
    }

    /// Whether `path`, which need not exist, is `directory` or lies below it once symbolic links are resolved.
    static func isInside(_ path: String, directory: String) -> Bool {
        var existing = absolute(path)
        while !exists(existing), existing != "/" { existing = parent(of: existing) }
        guard let inner = resolved(existing), let outer = resolved(directory) else { return false }
        return (inner + "/").hasPrefix(outer + "/")
    }

    /// Copies a file or a directory for the owner alone, and calls `onCopied` with the size of each chunk.
    ///
    /// A symbolic link is replaced by its target's content, so a write to the copy never reaches the original.
    static func copyTree(_ path: String, to copy: String, depth: Int = 0, onCopied: (Int) -> Void) throws(FileError) {
        var found = stat()
        guard stat(path, &found) == 0 else { throw .system(path) }
        switch found.st_mode & S_IFMT {
        case S_IFREG: try copyFile(path, to: copy, onCopied: onCopied)
        case S_IFDIR:
            guard depth < copyDepthMax else { throw FileError(path: path, reason: "directories are nested too deeply") }
            try makePrivateDirectory(copy)
            for name in try names(in: path) {
                try copyTree("\(path)/\(name)", to: "\(copy)/\(name)", depth: depth + 1, onCopied: onCopied)
            }
        default: break
        }
    }

    private static func copyFile(_ path: String, to copy: String, onCopied: (Int) -> Void) throws(FileError) {
        let source = open(path, O_RDONLY | O_CLOEXEC)
        guard source >= 0 else { throw .system(path) }
        defer { close(source) }
        let target = try openNew(copy)
        defer { close(target) }
        // Runs can have holes of many times their data. These are SEEK_DATA and SEEK_HOLE, which Swift's Glibc module lacks.
        let (nextData, nextHole): (Int32, Int32) = (3, 4)
        var position: off_t = 0
        while case let start = lseek(source, position, nextData), start >= 0 || errno != ENXIO {
            let end = start < 0 ? start : lseek(source, start, nextHole)
            guard end > start, lseek(source, start, SEEK_SET) == start else { throw .system(path) }
            var buffer = [UInt8](repeating: 0, count: min(Int(end - start), 1 << 20))
            let count: Int
            do throws(SystemError) { count = try Descriptor.readSome(source, into: &buffer) } catch {
                throw FileError(path: path, reason: "\(error)")
            }
            guard count > 0 else { break }
            guard lseek(target, start, SEEK_SET) == start else { throw .system(copy) }
            do throws(SystemError) { try Descriptor.writeAll(Array(buffer[..<count]), to: target) } catch {
                throw FileError(path: copy, reason: "\(error)")
            }
            onCopied(count)
            position = start + off_t(count)
        }
        guard ftruncate(target, lseek(source, 0, SEEK_END)) == 0 else { throw .system(copy) }
    }

    private static func parent(of absolutePath: String) -> String {
        "/" + absolutePath.split(separator: "/").dropLast().joined(separator: "/")
    }

    private static func resolved(_ path: String) -> String? {
        guard let text = realpath(path, nil) else { return nil }
        defer { free(text) }
        return String(cString: text)
    }
}
