import CSQLite
import Glibc

/// Reads files past the page cache, and tells a bad sector from a disk that fails as a whole or for a moment.
enum Sectors {
    /// The unit of direct reads, and of damage.
    static let pageBytes = 4_096

    private static let attempts = 3
    private static let pauseUs: UInt32 = 20_000
    /// A disk on which so many files fail is not asked further, because each failure can take long.
    private static let failingFilesMax = 4
    /// SQLite's files are not among them, because closing a descriptor would release its locks.
    private static let witnessSuffixes = [".run", ".values", ".log", ".journal"]

    /// Reads a part of a file, or less at its end. Bad pages come as zeros, which fail the checksum of their content.
    static func read(_ place: Range<Int>, of file: PosixFile, bypassesCache: Bool) throws(DiskError)
        -> (bytes: [UInt8], hasBadPages: Bool)
    {
        do throws(DiskError) {
            if bypassesCache { return (try readDirectly(place, of: file.path), false) }
            return (try file.read(at: place.lowerBound, count: place.count), false)
        } catch {
            guard error.code == EIO else { throw error }
            let place = place.clamped(to: 0..<(try file.count()))
            var bytes = [UInt8](repeating: 0, count: place.count)
            var unread = stride(from: place.lowerBound / pageBytes * pageBytes, to: place.upperBound, by: pageBytes)
                .map { ($0..<$0 + pageBytes).clamped(to: place) }
            let isBad = keepsFailing(at: file.path) {
                var failsWithEIO = true
                unread.removeAll { part in
                    do throws(DiskError) {
                        let (start, found) = (part.lowerBound - place.lowerBound, try readDirectly(part, of: file.path))
                        bytes.replaceSubrange(start..<start + found.count, with: found)
                        return true
                    } catch {
                        failsWithEIO = failsWithEIO && error.code == EIO
                        return false
                    }
                }
                return failsWithEIO && !unread.isEmpty
            }
            guard isBad || unread.isEmpty else { throw error }
            return (bytes, isBad)
        }
    }

    /// Returns whether a read of a file `fails` each time, although the disk delivers other data before and after each attempt.
    static func keepsFailing(at path: String, _ fails: () -> Bool) -> Bool {
        for attempt in 0..<attempts {
            if attempt > 0 { usleep(pauseUs) }
            guard diskResponds(near: path), fails() else { return false }
        }
        return diskResponds(near: path)
    }

    /// Cached pages and holes can be read without a disk, so only a direct read of other bytes than zeros counts.
    private static func diskResponds(near path: String) -> Bool {
        let folder = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
        // A short log may be alone in its folder, three levels below the data directory, and a run one level below it.
        let runs = "/" + RunFiles.folderName
        let directory =
            path.hasSuffix(".log")
            ? folder + "/../../.." : String(folder.dropLast(folder.hasSuffix(runs) ? runs.count : 0))
        var failing = stat()
        guard stat(path, &failing) == 0 else { return false }
        let others = [folder, directory + "/journal"].flatMap { folder in
            ((try? PosixDirectory.names(folder)) ?? []).map { folder + "/" + $0 }
        }
        var failures = 0
        for witness in [path] + others.filter({ $0 != path }) where witnessSuffixes.contains(where: witness.hasSuffix) {
            guard let delivers = deliversData(witness, on: failing.st_dev) else { continue }
            if delivers { return true }
            failures += 1
            if failures == failingFilesMax { break }
        }
        return false
    }

    /// Returns nil for a file that proves nothing: it is on another disk, has just been removed, or has holes at the pages that are tried.
    private static func deliversData(_ path: String, on device: dev_t) -> Bool? {
        var status = stat()
        guard stat(path, &status) == 0, status.st_dev == device else { return nil }
        let lastPage = max(0, Int(status.st_size) - 1) / pageBytes
        var hasFailed = false
        for page in [lastPage, lastPage / 2, 0] {
            do throws(DiskError) {
                let bytes = try readDirectly(page * pageBytes..<(page + 1) * pageBytes, of: path)
                if bytes.contains(where: { $0 != 0 }) { return true }
            } catch { hasFailed = hasFailed || error.code != ENOENT }
        }
        return hasFailed ? false : nil
    }

    private static func readDirectly(_ place: Range<Int>, of path: String) throws(DiskError) -> [UInt8] {
        let start = place.lowerBound / pageBytes * pageBytes
        let buffer = UnsafeMutableRawBufferPointer.allocate(
            byteCount: roundedUp(place.upperBound, to: pageBytes) - start, alignment: pageBytes)
        defer { buffer.deallocate() }
        var filled: Int
        do throws(DiskError) {
            let file = try PosixFile(path, O_RDONLY | stormo_open_direct())
            defer { file.close() }
            filled = try file.read(into: buffer, at: start)
        } catch {
            // The file system has no direct reads, or none of this alignment.
            guard error.code == EINVAL else { throw error }
            let file = try PosixFile(path, O_RDONLY)
            defer { file.close() }
            posix_fadvise(file.descriptor, off_t(start), off_t(buffer.count), POSIX_FADV_DONTNEED)
            filled = try file.read(into: buffer, at: start)
        }
        let wanted = (place.lowerBound - start..<place.upperBound - start).clamped(to: 0..<filled)
        return Array(UnsafeRawBufferPointer(rebasing: buffer[wanted]))
    }
}
