import NodeCore
import Wire

/// A read of the runs, SQLite and the files of logs alone. It knows nothing of memtables, so any thread with a connection can make it; the
/// event loop combines its result with the memtables when the core asks.
enum DiskRead: Hashable, Sendable {
    case register(Key)
    /// The rows of a walk. With `skip` they begin later, because memtables delete all rows before.
    case rows(RegisterQuery, skip: Skip?)
    /// A finished page: a pin brings its own memtables.
    case page(RegisterQuery, of: PinnedKeys)
    case batches(BatchQuery)
    case find(LogSearch, PartitionID, from: Offset, limit: Offset)
    /// Bytes of batches, of which those in `compacted` count with their new size.
    case bytes(PartitionID, from: Offset, limit: Offset, compacted: [RecordBatch])

    struct Skip: Hashable, Sendable {
        /// The last row that is skipped.
        let last: Key
        /// The written generation at the time. The skip ends with it: a later flush may add rows before `last`.
        let generation: UInt64
    }

    /// Batches from the one that holds `from` on, that begin below `limit` and end by `end`.
    struct BatchQuery: Hashable, Sendable {
        let partition: PartitionID
        let from: Offset
        let limit: Offset
        let end: Offset
        let bytesMax: Int
        var isScrub = false
    }
}

/// The result of the `DiskRead` of the same name.
enum DiskData: Sendable {
    case register(RegisterState?)
    case rows(Rows)
    case page(RegisterPage)
    /// `isAll` is false when more batches match the query.
    case batches([RecordBatch], isAll: Bool)
    case find(BatchMark?)
    case bytes(UInt64)
}

/// Consecutive rows of a walk over the flushed registers.
struct Rows: Sendable {
    struct Row: Sendable {
        let key: Key
        /// A damaged row fails only the page that needs it: a memtable may have replaced it.
        let state: Result<RegisterState, StoreError>
    }

    var rows: [Row] = []
    /// Whether the walk goes on after the last row.
    var hasMore = false
}

/// The reads of one parked step, and their results once a reader thread has made them.
struct Load: Sendable {
    let id: LoadID
    let reads: [DiskRead]
    let isBulk: Bool
    var results: [DiskRead: Result<DiskData, StoreError>] = [:]
    /// How many events of the background the event loop had seen when the reading began.
    var view: UInt64 = 0

    /// Bytes of the values of the single registers among the results.
    var valueBytes: Int {
        results.values.reduce(0) { sum, result in
            if case .success(.register(let state?)) = result { sum + state.contentBytes } else { sum }
        }
    }
}
