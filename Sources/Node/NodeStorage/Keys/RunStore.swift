import NodeCore

/// The writing side of the runs. One thread uses it, so an edit never meets another.
///
/// An edit writes and syncs new files, commits the catalog, and then publishes a snapshot. A crash before the commit leaves only
/// unlisted files, so nothing is ever resumed.
final class RunStore: @unchecked Sendable {
    // Unchecked: the opening thread makes it, and afterwards only the thread of `KeyWorker` uses it.
    let published: PublishedKeys
    private(set) var progress: RunCatalog.Progress
    private(set) var space: RunSpace
    private let files: RunFiles
    private let catalog: RunCatalog
    private let configuration: StorageConfiguration
    /// Files of edits that failed. A commit that reported an error may be durable all the same, until another one overwrites it.
    private var abandoned: [UInt64] = []
    private var isCommitInDoubt = false

    var snapshot: KeySnapshot { published.current }

    /// Reads the catalog, and the indexes and filters that fit into memory. It changes no run.
    init(_ configuration: StorageConfiguration, damage: DatabaseDamage) throws(StorageOpenError) {
        self.configuration = configuration
        files = RunFiles(directory: configuration.directory)
        catalog = try RunCatalog(for: files, damage: damage)
        var trees: RunTrees
        do throws(SQLiteError) {
            progress = try catalog.readProgress()
            trees = try catalog.readTrees()
            space = RunSpace(files, usage: try catalog.readFiles(), dead: try catalog.readDead())
        } catch { throw error.openError }
        try Self.loadSummaries(of: &trees, from: files, configuration)
        published = PublishedKeys(KeySnapshot(trees, generation: 0, files: files))
    }

    private static func loadSummaries(
        of trees: inout RunTrees, from files: RunFiles, _ configuration: StorageConfiguration
    )
        throws(StorageOpenError)
    {
        var left = configuration.keyFilterBytesMax
        for summary in trees.summaries {
            var run = trees[summary]
            left -= summary.isFilter ? run.extent.bytes - run.indexPlace.upperBound : run.indexPlace.count
            guard left >= 0 else { return }
            do throws(StoreError) {
                if summary.isFilter {
                    run.filter = try files.readFilter(of: run)
                } else {
                    run.index = try files.readIndex(of: run)
                }
            } catch {
                guard case .corrupt(let what, _) = error else { throw .database("\(error)") }
                // Damage within a file is repaired in the background, but a missing file may mean that the catalog is outdated.
                let isMissing = (try? PosixDirectory.exists(files.path(run.extent.file))) == false
                guard configuration.isOffline || !isMissing else { throw .corrupt(what) }
            }
            trees[summary] = run
        }
    }

    /// Deletes what a crash has left. Call it once the journal has confirmed that the catalog is the newest one.
    func removeUnlistedFiles() throws(DiskError) {
        let present = try files.list()
        progress.nextFile = max(progress.nextFile, ((present.max() ?? 0) | 1) + 1)
        // A catalog that lists a missing file or run may be outdated, and then the unlisted files hold the only copy.
        guard space.isComplete(present), files.damagedRuns.all.isEmpty else { return }
        for file in present where !space.isListed(file) { try PosixDirectory.removeFile(files.path(file)) }
        if progress.convertedRow == nil {
            try PosixDirectory.removeFile(RegisterTable.path(in: configuration.directory))
        }
    }

    /// Makes the edit of `body` durable and visible, and returns the bytes that it wrote. `generation` is the memtable that it
    /// flushes. After an error the trees are unchanged.
    @discardableResult
    func edit(
        generation: UInt64? = nil, rest: @escaping () throws(StoreError) -> Void = {},
        _ body: (inout TreeEdit, inout RunWriter) throws(StoreError) -> Void
    ) throws(StoreError) -> Int {
        if isCommitInDoubt { try commit(beginEdit(), sizes: [:], generation: nil) }
        removeAbandonedFiles()
        let number = progress.nextFile
        var edit = beginEdit()
        do throws(StoreError) {
            var writer = RunWriter(files, number: number, rest: rest)
            try body(&edit, &writer)
            let sizes = try writer.finish()
            do throws(DiskError) { if !sizes.isEmpty { try PosixDirectory.sync(files.folder) } } catch {
                throw error.storeError
            }
            try commit(edit, sizes: sizes, generation: generation)
            return sizes.values.reduce(0, +)
        } catch {
            abandoned += [number, number + 1]
            if !isCommitInDoubt { removeAbandonedFiles() }
            throw error
        }
    }

    /// See `RunSpace.free`.
    func freeGarbage(bytesMax: Int) throws(DiskError) { try space.free(bytesMax: bytesMax) }

    /// See `RunSpace.freeDeferred`.
    func freeDeferredGarbage(at path: String) throws(DiskError) { try space.freeDeferred(at: path) }

    func close() { catalog.close() }

    private func beginEdit() -> TreeEdit {
        progress.nextFile += 2
        let keepsMarkers = progress.convertedRow != nil && configuration.mutation != .conversionDropsMarkers
        return TreeEdit(snapshot.trees, progress: progress, files: files, keepsMarkers: keepsMarkers)
    }

    private func commit(_ edit: TreeEdit, sizes: [UInt64: Int], generation: UInt64?) throws(StoreError) {
        let usage = space.usage(creating: sizes, dead: edit.dead, unclaimedBytes: edit.unclaimedBytes)
        if configuration.mutation == .freesBeforeCommit {
            var early = RunSpace(files, usage: usage, dead: edit.dead)
            try? early.free(bytesMax: .max)
        }
        do throws(SQLiteError) { try catalog.commit(edit, usage: usage, freed: space.freed) } catch {
            // Without room the write-ahead log has not got the commit's last frame.
            if !error.storeError.isFull { isCommitInDoubt = true }
            throw error.storeError
        }
        (progress, isCommitInDoubt) = (edit.progress, false)
        let previous = snapshot
        space.record(usage, dead: edit.dead, of: configuration.mutation == .freesUnderReaders ? nil : previous)
        var trees = edit.trees
        trees.limitMemory(to: configuration.keyFilterBytesMax)
        published.publish(KeySnapshot(trees, generation: generation ?? previous.generation, files: files))
    }

    private func removeAbandonedFiles() {
        abandoned.removeAll { [files] in (try? PosixDirectory.removeFile(files.path($0))) != nil }
    }
}
