import CommandKit
import Wire
import WireTransport

/// A directory of backups, one folder each. A folder is whole by itself: what has not changed since the one before is the same
/// file under two names, so any of them can be deleted.
struct BackupFolder: Sendable {
    let path: String

    /// A backup in it.
    struct Entry: Sendable {
        /// The name of its folder: the time when it was begun.
        let name: String
        let path: String
        let manifest: BackupManifest
    }

    private static let manifestFile = "manifest"
    private static let unfinished = ".unfinished"
    private static let lockFile = ".lock"

    private static func name(atMs ms: UInt64) -> String {
        Timestamp.rfc3339(milliseconds: ms).prefix(19).filter { $0 != "-" && $0 != ":" } + "Z"
    }

    /// All backups, oldest first, and what is wrong with those that cannot be read. Those that were never finished are none.
    func entries() throws -> (whole: [Entry], damaged: [BackupError]) {
        var (whole, damaged) = ([Entry](), [BackupError]())
        for name in try names() {
            do { whole.append(try entry(name)) } catch let error as BackupError { damaged.append(error) }
        }
        return (whole.sorted { $0.isOlder(than: $1) }, damaged)
    }

    /// The newest one, or that of a name. Throws ``BackupError`` when there is none.
    /// - Parameter ofOneCluster: whether to throw rather than choose among the backups of several clusters.
    func entry(named name: String?, ofOneCluster: Bool = false) throws -> Entry {
        let names = try names()
        // A shell completes a folder's name with a slash.
        if names.isEmpty, path.count > 1, path.last == "/" {
            return try BackupFolder(path: String(path.dropLast())).entry(named: name)
        }
        // The folder of one backup was given instead of that of all.
        if names.isEmpty, name == nil, Files.exists("\(path)/\(Self.manifestFile)"), path.last != "/", path != "." {
            guard let slash = path.lastIndex(of: "/") else { return try BackupFolder(path: ".").entry(path) }
            return try BackupFolder(path: String(path[..<slash])).entry(String(path[path.index(after: slash)...]))
        }
        guard let found = name.map({ wanted in names.first { $0 == wanted } }) ?? names.last else {
            if let name, !names.isEmpty { throw BackupError.unknown(name: name, path: path, known: names) }
            throw BackupError.none(path: path)
        }
        guard name == nil else { return try entry(found) }
        let newest = BackupOwners(readableEntries()).newest
        if ofOneCluster, newest.count > 1 { throw BackupError.severalClusters(path: path, newest: newest.map(\.label)) }
        guard let chosen = newest.first else { return try entry(found) }
        // An unreadable manifest under a later name may be the newest, and no older backup may silently take its place.
        for later in names where later > chosen.name { _ = try entry(later) }
        return chosen
    }

    /// The backups whose manifests can be read.
    func readableEntries() -> [Entry] { ((try? names()) ?? []).compactMap { try? entry($0) } }

    /// The newest readable backup that has this cluster's id.
    func newest(ofCluster id: String) -> Entry? {
        var newest: Entry?
        for name in (try? names()) ?? [] {
            guard let found = try? entry(name), found.manifest.clusterId == id else { continue }
            if newest?.isOlder(than: found) ?? true { newest = found }
        }
        return newest
    }

    /// Returns a warning for each damaged manifest under a later name than `name`.
    func damagedManifests(after name: String) -> [String] {
        ((try? names()) ?? []).filter { $0 > name }.compactMap { later in
            guard case .failure(BackupError.damaged(let file, let found)) = Result(catching: { try entry(later) })
            else {
                return nil
            }
            return "\(file) is damaged (\(found)), which spoils \(later)"
        }
    }

    private func entry(_ name: String) throws -> Entry {
        let file = "\(path)/\(name)/\(Self.manifestFile)"
        let bytes = try Files.read(file, bytesMax: BackupManifest.bytesMax)
        return Entry(name: name, path: "\(path)/\(name)", manifest: try BackupManifest(bytes, path: file))
    }

    private func names() throws(FileError) -> [String] {
        guard Files.exists(path) else { return [] }
        return try Files.names(in: path).filter {
            !$0.hasSuffix(Self.unfinished) && Files.exists("\(path)/\($0)/\(Self.manifestFile)")
        }.sorted()
    }

    /// Makes sure that no other process makes a backup here, for as long as this one lives, and removes what was left behind by
    /// those that were killed. Closing the returned descriptor ends the claim sooner.
    @discardableResult
    func claim() throws(FileError) -> Int32 {
        try Files.makeDurableDirectory(path)
        guard let lock = try Files.openLocked("\(path)/\(Self.lockFile)") else {
            throw FileError(
                path: path, reason: "another backup is being made here: wait for its end, or take another directory")
        }
        for name in try Files.names(in: path) where name.hasSuffix(Self.unfinished) {
            Files.removeTree("\(path)/\(name)")
        }
        return lock
    }

    /// Where a backup is written until it is whole. Its name is the first second from `nowMs` on that no other backup has.
    func begin(atMs nowMs: UInt64) throws(FileError) -> (name: String, path: String) {
        var atMs = nowMs
        var name = Self.name(atMs: atMs)
        while Files.exists("\(path)/\(name)") {
            atMs += 1_000
            name = Self.name(atMs: atMs)
        }
        let unfinished = "\(path)/\(name)\(Self.unfinished)"
        try Files.makeDurableDirectory(path)
        try Files.makePrivateDirectory(unfinished)
        return (name, unfinished)
    }

    /// Gives a whole backup its name; it is durable when this returns.
    func finish(_ name: String, _ manifest: BackupManifest) throws(FileError) {
        let unfinished = "\(path)/\(name)\(Self.unfinished)"
        try Files.replace("\(unfinished)/\(Self.manifestFile)", with: manifest.encoded, mode: 0o600)
        // The parts' names must be durable before the folder's name is: otherwise a crash leaves a backup without files.
        try Files.synchronize(unfinished)
        try Files.move(unfinished, to: "\(path)/\(name)")
        try Files.synchronize(path)
    }

    /// Deletes a backup. It first loses its name, so that a crash leaves no damaged one.
    func remove(_ entry: Entry) throws(FileError) {
        try Files.move(entry.path, to: entry.path + Self.unfinished)
        try Files.synchronize(path)
        abandon(entry.name)
    }

    /// Removes what a backup has written that was not finished.
    func abandon(_ name: String) { Files.removeTree("\(path)/\(name)\(Self.unfinished)") }
}

extension BackupFolder.Entry {
    /// Reads a file of the backup; throws ``BackupError`` when it is not as it was written.
    func read(_ part: BackupManifest.Part) throws(BackupError) -> [UInt8] {
        try part.read(in: path)
    }

    /// Throws for the backup of a later release, whose registers this one could restore only in part.
    func requireKnownRelease() throws(BackupError) {
        guard manifest.isOfLaterRelease else { return }
        throw .laterRelease(path: path, version: manifest.version)
    }

    /// Reads every file, and compares it with its checksum.
    func verify() async throws {
        try requireKnownRelease()
        let progress = BackupProgress()
        try await progress.show("verifying") {
            for part in manifest.parts {
                try Task.checkCancellation()
                _ = try read(part)
                progress.add(bytes: part.bytes)
            }
        }
    }

    /// Reads a file of a log.
    func batches(_ part: BackupManifest.Part) throws(BackupError) -> [RecordBatch] { try part.batches(in: path) }
}
