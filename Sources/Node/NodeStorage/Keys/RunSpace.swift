import DequeModule
import Glibc

/// How much of a file the trees refer to.
struct FileUsage {
    let bytes: Int
    var liveBytes: Int
}

/// Accounts for the files of runs, and frees dead parts once no snapshot can reach them.
struct RunSpace {
    /// What died when `snapshot` was replaced. Earlier snapshots may refer to it too, so garbage is freed in order.
    private struct Garbage {
        weak var snapshot: KeySnapshot?
        /// Files that are dead as a whole.
        var paths: [String]
        /// Dead parts of the other files, in order.
        var holes: Deque<Extent>
        let bytes: Int
    }

    private let files: RunFiles
    private(set) var usage: [UInt64: FileUsage]
    private var garbage: Deque<Garbage> = []
    /// Unreachable garbage that could not be freed, by path: its holes, or none if the whole file is dead.
    private var deferred: [String: [Extent]] = [:]
    /// Holes that were punched and that the catalog still lists.
    private(set) var freed: [Extent] = []
    /// False once the file system has refused to punch a hole.
    private(set) var hasHoles = true

    init(_ files: RunFiles, usage: [UInt64: FileUsage], dead: [Extent]) {
        (self.files, self.usage) = (files, usage)
        garbage.append(Garbage(paths: [], holes: Deque(dead), bytes: 0))
    }

    var hasGarbage: Bool { !garbage.isEmpty }

    var liveBytes: Int { usage.values.reduce(0) { $0 + $1.liveBytes } }

    var liveValueBytes: [UInt64: Int] { usage.filter { RunFiles.holdsValues($0.key) }.mapValues(\.liveBytes) }

    var diskBytes: Int {
        let unfreedBytes = deferred.values.joined().reduce(garbage.reduce(0) { $0 + $1.bytes }) { $0 + $1.diskBytes }
        return usage.values.reduce(unfreedBytes) { $0 + (hasHoles ? $1.liveBytes : $1.bytes) }
    }

    /// The mostly dead files of a file system without holes. Only copying their live parts frees them.
    var sparseFiles: Set<UInt64> { hasHoles ? [] : Set(usage.filter { 2 * $1.liveBytes < $1.bytes }.keys) }

    /// Whether the sparse files waste enough to be rewritten.
    var needsCompaction: Bool {
        guard !hasHoles else { return false }
        let wasted = sparseFiles.compactMap { usage[$0] }.reduce(0) { $0 + $1.bytes - $1.liveBytes }
        return 2 * wasted > liveBytes
    }

    func isListed(_ file: UInt64) -> Bool { usage[file] != nil }

    /// Whether every listed file is among `present`.
    func isComplete(_ present: [UInt64]) -> Bool { Set(present).isSuperset(of: usage.keys) }

    /// The usage of the files that an edit creates or takes from.
    func usage(creating sizes: [UInt64: Int], dead: [Extent], unclaimedBytes: [UInt64: Int]) -> [UInt64: FileUsage] {
        var changed = sizes.mapValues { FileUsage(bytes: $0, liveBytes: $0) }
        for (file, bytes) in dead.map({ ($0.file, $0.diskBytes) }) + unclaimedBytes.map({ ($0.key, $0.value) }) {
            changed[file] = changed[file] ?? usage[file]
            changed[file]?.liveBytes -= bytes
        }
        return changed
    }

    /// Follows a commit of the catalog, after which `snapshot` is outdated.
    mutating func record(_ changed: [UInt64: FileUsage], dead: [Extent], of snapshot: KeySnapshot?) {
        for (file, next) in changed { usage[file] = next.liveBytes == 0 ? nil : next }
        freed = []
        let holes = dead.filter { isListed($0.file) }.sorted { ($0.file, $0.position) < ($1.file, $1.position) }
        garbage.append(
            Garbage(
                snapshot: snapshot, paths: changed.keys.filter { !isListed($0) }.map(files.path),
                holes: Deque(holes), bytes: dead.reduce(0) { $0 + $1.diskBytes }))
    }

    /// Frees unreachable garbage, and stops after holes of about `bytesMax`. What fails is left to `freeDeferred`.
    mutating func free(bytesMax: Int) throws(DiskError) {
        var bytes = 0
        while !garbage.isEmpty, garbage[0].snapshot == nil {
            while let path = garbage[0].paths.popLast() {
                freed += deferred.updateValue([], forKey: path) ?? []
                try freeDeferred(at: path)
            }
            while let first = garbage[0].holes.first {
                guard bytes < bytesMax else { return }
                var end = first.position
                let adjacent = Array(
                    garbage[0].holes.prefix { next in
                        guard next.file == first.file, next.position == end else { return false }
                        end += next.diskBytes
                        return true
                    })
                garbage[0].holes.removeFirst(adjacent.count)
                bytes += end - first.position
                let path = files.path(first.file)
                guard deferred[path]?.isEmpty ?? true else {
                    deferred[path]? += adjacent
                    continue
                }
                do throws(DiskError) { try punchHole(first.position..<end, in: first.file) } catch {
                    deferred[path] = adjacent
                    throw error
                }
                freed += adjacent
            }
            garbage.removeFirst()
        }
    }

    /// Frees the garbage of a file for which `free` has thrown.
    mutating func freeDeferred(at path: String) throws(DiskError) {
        guard let holes = deferred[path] else { return }
        if holes.isEmpty { try PosixDirectory.removeFile(path) }
        for hole in holes { try punchHole(hole.position..<hole.position + hole.diskBytes, in: hole.file) }
        freed += holes
        deferred[path] = nil
    }

    private mutating func punchHole(_ range: Range<Int>, in number: UInt64) throws(DiskError) {
        guard hasHoles, isListed(number) else { return }
        do throws(DiskError) {
            let file = try PosixFile(files.path(number), O_WRONLY)
            defer { file.close() }
            try file.punchHole(range)
        } catch {
            hasHoles = error.code != EOPNOTSUPP && error.code != ENOSYS
            if hasHoles, error.code != ENOENT { throw error }
        }
    }
}
