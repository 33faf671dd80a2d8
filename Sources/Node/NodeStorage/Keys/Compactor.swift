/// Decides which files are rewritten so that they can be deleted.
///
/// A hole does not always free space: Btrfs keeps an extent while any part of it lives, and a copied file may have lost its holes. Files
/// are rewritten in rounds that fit the free space, and each round makes room for the next.
struct Compactor {
    /// A merge of the ranges that it includes, each once.
    struct Round {
        let beforeFile: UInt64
        /// The files to empty. Without any, the round merges every range that has several runs.
        var files: Set<UInt64> = []
        /// The live large values in these files.
        var valueBytes = 0

        func includes(_ range: KeyRange) -> Bool {
            guard let base = range.runs.first, base.extent.file < beforeFile else { return false }
            if files.isEmpty { return range.runs.count > 1 }
            return valueBytes > 0 ? range.valueBytes > 0 : range.runs.contains { files.contains($0.extent.file) }
        }
    }

    /// How far an operator's compaction is.
    private enum Order {
        case merging
        case rewriting(beforeFile: UInt64)
    }

    /// A full disk does not spend its last room on a smaller gain.
    private static let fullDeadBytesMin = 256 << 10

    private let configuration: StorageConfiguration
    private var order: Order?
    /// A file that outlives its round could not be read or found no room, and is left alone until this time.
    private var retryAtMs: [UInt64: UInt64] = [:]
    private(set) var round: Round?

    init(_ configuration: StorageConfiguration) { self.configuration = configuration }

    mutating func beginForOperator(nextFile: UInt64) {
        (order, round, retryAtMs) = (.merging, Round(beforeFile: nextFile), [:])
    }

    /// Ends the present round, and begins another if a file is worth it and its live part fits into `roomBytes`.
    mutating func beginNextRound(in store: RunStore, isFull: Bool, roomBytes: @autoclosure () -> Int, nowMs: UInt64) {
        let (space, nextFile) = (store.space, store.progress.nextFile)
        if case .merging? = order { order = .rewriting(beforeFile: nextFile) }
        for file in round.take()?.files ?? [] { retryAtMs[file] = nowMs + 10 * configuration.setbackPauseMsMax }
        retryAtMs = retryAtMs.filter { space.isListed($0.key) && (order != nil || $0.value > nowMs) }
        guard order != nil || isFull || space.needsCompaction else { return }
        let roomBytes = roomBytes()
        let wasteful = space.usage.filter {
            retryAtMs[$0] == nil && $1.liveBytes <= roomBytes && isWasteful($0, $1, isFull: isFull)
        }
        // Moving values rewrites runs, so the values go first.
        let values = wasteful.filter { RunFiles.holdsValues($0.key) }
        // Any range with large values may point into a file, so a round must move enough to be worth merging them all.
        let mergedBytes = store.snapshot.trees.keys.ranges.reduce(0) { $0 + ($1.valueBytes > 0 ? $1.runBytes : 0) }
        let bytesMax = min(roomBytes, max(configuration.memtableBytesMax, 4 * mergedBytes))
        var (files, bytes) = (Set<UInt64>(), 0)
        for (file, usage) in (values.isEmpty ? wasteful : values).sorted(by: { $0.value.liveBytes < $1.value.liveBytes }
        )
        where files.isEmpty || bytes + usage.liveBytes <= bytesMax {
            files.insert(file)
            bytes += usage.liveBytes
        }
        if files.isEmpty {
            order = nil
        } else {
            round = Round(beforeFile: nextFile, files: files, valueBytes: values.isEmpty ? 0 : bytes)
        }
    }

    private func isWasteful(_ file: UInt64, _ usage: FileUsage, isFull: Bool) -> Bool {
        let deadBytes = usage.bytes - usage.liveBytes
        if case .rewriting(let beforeFile)? = order { return file < beforeFile && deadBytes >= usage.bytes / 16 }
        return isFull ? deadBytes >= max(usage.bytes / 4, Self.fullDeadBytesMin) : deadBytes > usage.liveBytes
    }
}
