import Glibc
import Synchronization

@testable import NodeStorage

/// Serves a real directory, and keeps beside it what was synced. It fails calls, fills up, and loses power.
final class CrashingFileSystem: FileSystem, @unchecked Sendable {
    // Unchecked: the nodes are used under the lock of `faults` only.

    struct Faults {
        /// The machine stops after so many more calls that change something. All later calls fail without an effect.
        var callsToCrash = Int.max
        /// One in so many calls fails.
        var failureOdds = Int.max
        /// Nil for a disk without a limit.
        var freeBytes: Int?
        var hasHoles = true
        /// Writes to paths with this ending fail.
        var brokenSuffix: String?
        /// Syncs of paths with this ending do nothing, as if the storage had left them out.
        var unsyncedSuffix: String?
        var hasFailedSync = false
        /// Every read of these bytes fails with `EIO`.
        var badSectors: [(path: String, place: Range<Int>)] = []
        /// Every call on this path fails with `EACCES`.
        var forbiddenPath: String?
        /// Reads of paths with this ending fail.
        var unreadableSuffix: String?
    }

    private enum Change {
        case write([UInt8], offset: Int)
        case resize(Int)
        case names([String: Node?])
    }

    private final class Node {
        let isDirectory: Bool
        var entries: [String: Node] = [:]
        var pages: Set<Int> = []
        var durableEntries: [String: Node] = [:]
        var durableBytes: [UInt8] = []
        var unsynced: [Change] = []

        init(isDirectory: Bool) { self.isDirectory = isDirectory }

        func makeDurable(_ change: Change) {
            switch change {
            case .write(let bytes, let offset):
                if offset + bytes.count > durableBytes.count { makeDurable(.resize(offset + bytes.count)) }
                durableBytes.withUnsafeMutableBytes {
                    _ = $0.baseAddress.map { memcpy($0 + offset, bytes, bytes.count) }
                }
            case .resize(let count):
                durableBytes = zeros(count, after: durableBytes)
            case .names(let names): for (name, node) in names { durableEntries[name] = node }
            }
        }

        func change(_ names: [String: Node?]) {
            for (name, node) in names { entries[name] = node }
            unsynced.append(.names(names))
        }
    }

    let faults = Mutex(Faults())
    private let directory: String
    private var root: Node
    private var dice: Numbers

    /// Takes what the directory holds as durable. `unmount` it.
    init(_ directory: TemporaryDirectory, seed: UInt64 = 0) throws {
        self.directory = directory.path
        dice = Numbers(seed)
        root = try Self.adopt(directory.path)
        Mounts.mount(self, at: directory.path)
    }

    func unmount() { Mounts.mount(nil, at: directory) }

    var hasCrashed: Bool { faults.withLock { $0.callsToCrash <= 0 } }

    /// Makes one page of a run or of a large value unreadable.
    func spoil(_ extent: Extent, at offset: Int = 0) {
        let (path, start) = (RunFiles(directory: directory).path(extent.file), extent.position + offset & ~4_095)
        faults.withLock { $0.badSectors.append((path, start..<start + 4_096)) }
    }

    /// Leaves in the directory what was synced, and a random part of the other changes, writes torn at sectors.
    func losePower() throws {
        unmount()
        try PosixDirectory.removeTree(directory)
        try restore(root, at: directory)
        root = try Self.adopt(directory)
        faults.withLock { $0.hasFailedSync = false }
        Mounts.mount(self, at: directory)
    }

    func space(at path: String) -> FileSystemSpace? {
        FileSystemSpace(freeBytes: faults.withLock { $0.freeBytes } ?? 1 << 30, sizeBytes: 1 << 30)
    }

    func perform(_ call: FileCall, at path: String, _ system: () -> Int32) -> Int32 {
        faults.withLock { faults in
            guard faults.callsToCrash > 0 else { return EIO }
            let fails = Int.random(in: 0..<faults.failureOdds, using: &dice) == 0
            guard path != faults.forbiddenPath else { return EACCES }
            switch call {
            case .read(let place) where faults.badSectors.contains { $0.path == path && $0.place.overlaps(place) }:
                return EIO
            case .read where faults.unreadableSuffix.map(path.hasSuffix) == true: return EIO
            case .read, .list, .open(creates: false, truncates: false): return fails ? EIO : system()
            case .punchHole where !faults.hasHoles: return EOPNOTSUPP
            case .write where faults.brokenSuffix.map(path.hasSuffix) == true: return EIO
            default: faults.callsToCrash -= 1
            }
            let node = find(path)
            switch call {
            case .sync, .syncDirectory:
                guard let node, faults.unsyncedSuffix.map(path.hasSuffix) != true else { return 0 }
                // As in Linux, the pages of a failed sync count as written although they are not.
                if fails { node.unsynced.removeAll { if case .write = $0 { true } else { false } } }
                if !fails { for change in exchange(&node.unsynced, with: []) { node.makeDurable(change) } }
                faults.hasFailedSync = faults.hasFailedSync || fails
                return fails ? EIO : 0
            default:
                let pages = Self.pages(node?.pages ?? [], after: call)
                let growth = (pages.count - (node?.pages.count ?? 0)) * 4_096
                let code = fails ? EIO : growth > faults.freeBytes ?? .max ? ENOSPC : system()
                guard code == 0 else { return code }
                node?.pages = pages
                faults.freeBytes? -= growth
                record(call, of: node, at: path)
                return 0
            }
        }
    }

    private func record(_ call: FileCall, of node: Node?, at path: String) {
        let (parent, name) = split(path)
        switch call {
        case .open where node == nil: parent?.change([name: Node(isDirectory: false)])
        case .open(_, truncates: true): node?.unsynced.append(.resize(0))
        case .createDirectory: parent?.change([name: Node(isDirectory: true)])
        case .write(let bytes, let offset): node?.unsynced.append(.write(Array(bytes), offset: offset))
        case .truncate(let bytes), .allocate(let bytes): node?.unsynced.append(.resize(bytes))
        case .punchHole(let range): node?.unsynced.append(.write(zeros(range.count), offset: range.lowerBound))
        case .remove: parent?.change([name: nil])
        case .rename(let target):
            let (newParent, newName) = split(target)
            if newParent !== parent { parent?.change([name: nil]) }
            newParent?.change(newParent === parent ? [name: nil, newName: node] : [newName: node])
        default: break
        }
    }

    private static func pages(_ pages: Set<Int>, after call: FileCall) -> Set<Int> {
        func count(_ bytes: Int) -> Int { (bytes + 4_095) / 4_096 }
        return switch call {
        case .write(let bytes, let offset): pages.union(offset / 4_096..<count(offset + bytes.count))
        case .allocate(let bytes): pages.union(0..<count(bytes))
        case .truncate(let bytes): pages.filter { $0 < count(bytes) }
        case .punchHole(let range): pages.filter { $0 < count(range.lowerBound) || $0 >= range.upperBound / 4_096 }
        case .remove, .open(_, truncates: true): []
        default: pages
        }
    }

    private func find(_ path: String) -> Node? {
        path.dropFirst(directory.count).split(separator: "/").reduce(root) { $0?.entries[String($1)] }
    }

    private func split(_ path: String) -> (Node?, String) {
        let slash = path.lastIndex(of: "/") ?? path.startIndex
        return (find(String(path[..<slash])), String(path[slash...].dropFirst()))
    }

    private static func adopt(_ path: String) throws -> Node {
        let names = try? PosixDirectory.names(path)
        let node = Node(isDirectory: names != nil)
        for name in names ?? [] { node.entries[name] = try adopt(path + "/" + name) }
        node.durableEntries = node.entries
        if names == nil { node.durableBytes = try read(path) }
        node.pages = pages([], after: .allocate(bytes: node.durableBytes.count))
        return node
    }

    private func restore(_ node: Node, at path: String) throws {
        let keptOfFour = [0, 0, 2, 3, 4].randomElement(using: &dice) ?? 0
        for change in exchange(&node.unsynced, with: []) where Int.random(in: 0..<4, using: &dice) < keptOfFour {
            guard case .write(let bytes, let offset) = change, keptOfFour < 4, Bool.random(using: &dice) else {
                node.makeDurable(change)
                continue
            }
            let cut = max(0, Int.random(in: offset...offset + bytes.count, using: &dice) & ~511 - offset)
            let part = Bool.random(using: &dice) ? bytes[..<cut] : bytes[cut...]
            node.makeDurable(.write(Array(part), offset: offset + part.startIndex))
        }
        guard node.isDirectory else { return try write(node.durableBytes, to: path) }
        mkdir(path, 0o700)
        for (name, entry) in node.durableEntries.sorted(by: { $0.key < $1.key }) {
            try restore(entry, at: path + "/" + name)
        }
    }
}

/// `count` bytes that begin with `start`. Unoptimised code would fill an array byte by byte.
private func zeros(_ count: Int, after start: [UInt8] = []) -> [UInt8] {
    [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
        guard let base = buffer.baseAddress else { return }
        memset(base, 0, count)
        memcpy(base, start, min(count, start.count))
        filled = count
    }
}
