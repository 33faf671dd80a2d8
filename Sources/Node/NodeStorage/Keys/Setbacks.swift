import NodeCore

/// Names a range while its neighbours split and vanish.
struct RangeID: Hashable {
    let kind: TreeKind
    let lower: [UInt8]
}

/// A piece of background work that fails, and is retried, independently of all others.
enum KeyWork: Hashable {
    case flush
    /// The deletions that are written ahead of a flush that waits for room.
    case deletions
    case merge(RangeID)
    /// The merge of the runs above those that are damaged or have failed to merge.
    case mergeNewer(RangeID)
    case count(RangeID)
    case repair(Extent)
    case free(path: String)
    case census

    /// Completes "cannot".
    var action: String {
        switch self {
        case .flush: "flush its keys"
        case .deletions: "carry out deletions"
        case .merge, .mergeNewer: "merge a range of keys"
        case .count: "count a range of keys"
        case .repair: "repair a range of keys"
        case .free, .census: "free dead space"
        }
    }
}

/// The work that has failed and not succeeded since.
struct Setbacks {
    struct Setback {
        var error: StoreError
        /// Files from this number on were written after the first failure.
        let nextFile: UInt64
        var failures = 0
        var retryAtMs: UInt64 = 0
    }

    /// A disk that fails as a whole sets back every range, and the first few errors say it all.
    private static let loggedMax = 8

    private let configuration: StorageConfiguration
    private(set) var all: [KeyWork: Setback] = [:]

    init(_ configuration: StorageConfiguration) { self.configuration = configuration }

    /// The errors of the disk, the oldest first. A lack of space and a failed flush make the node read-only instead.
    var faults: [StoreError] {
        all.filter { $0.key != .flush && !$0.value.error.isFull }.values.sorted { $0.nextFile < $1.nextFile }.map(
            \.error)
    }

    func allows(_ work: KeyWork, nowMs: UInt64) -> Bool { nowMs >= all[work]?.retryAtMs ?? 0 }

    func nextRetryMs(after nowMs: UInt64) -> UInt64? { all.values.map(\.retryAtMs).filter { $0 >= nowMs }.min() }

    /// Doubles the pause of the work, and returns whether the error should be logged.
    mutating func record(_ error: StoreError, of work: KeyWork, nextFile: UInt64, nowMs: UInt64) -> Bool {
        let isNew = all[work]?.error.isFull != error.isFull
        var setback = all[work] ?? Setback(error: error, nextFile: nextFile)
        let isAwaited =
            switch work {
            case .flush, .mergeNewer: true
            default: error.isFull
            }
        let pauseMsMax = isAwaited ? UInt64(configuration.retryPauseMsMax) : configuration.setbackPauseMsMax
        setback.retryAtMs = nowMs + min(UInt64(configuration.retryPauseMsMin) << min(setback.failures, 16), pauseMsMax)
        (setback.error, setback.failures) = (error, setback.failures + 1)
        all[work] = setback
        return isNew && all.values.count { $0.error.isFull == error.isFull } <= Self.loggedMax
    }

    mutating func clear(_ work: KeyWork) { all[work] = nil }

    mutating func clear(where isObsolete: (KeyWork) -> Bool) { all = all.filter { !isObsolete($0.key) } }
}
