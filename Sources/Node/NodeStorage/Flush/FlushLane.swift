import NodeCore

/// The two kinds of state. They share the journal, and each has its own memtables, flush thread and place in the journal.
enum Lane: Int, CaseIterable, Sendable {
    case keys
    /// With the node's facts.
    case logs
}

extension JournalEntry {
    var lane: Lane {
        switch self {
        case .register, .forget: .keys
        case .fact, .append, .compact, .truncate, .log, .producers, .remove, .renew: .logs
        }
    }
}

/// The changes that a lane flushes at once.
protocol LaneMemtable: Sendable {
    init(generation: UInt64)
    /// Which of the lane's memtables this is; they are numbered from 1.
    var generation: UInt64 { get }
    /// Bytes that it takes in memory, about.
    var bytes: Int { get }
    /// The disk space that writing it takes at most, about.
    var flushBytes: Int { get }
}

/// The memtables of one lane, on the event loop. It decides when the active one is full, and whether its flush is late.
struct FlushLane<Table: LaneMemtable> {
    var active: Table
    /// Those that wait for their flush, from the oldest on.
    var frozen: [Table] = []
    /// The last memtable that reads find on the disk.
    private(set) var writtenGeneration: UInt64 = 0
    /// Bytes that the active memtable has in the journal.
    private(set) var journalledBytes = 0
    /// The same of all memtables since the start.
    private(set) var appliedBytes: UInt64 = 0
    /// Seals of the other lane alone since this one's last. Each pins a segment of the journal.
    private(set) var missedSeals = 0
    private var pace = FlushPace()
    private let configuration: StorageConfiguration
    private let rests: BackgroundRests

    /// `replayed` is the first memtable; nil when the journal had nothing to replay. `rests` are those of the flush thread.
    init(replayed: Table?, configuration: StorageConfiguration, rests: BackgroundRests) {
        (self.configuration, self.rests) = (configuration, rests)
        active = Table(generation: 2)
        if let replayed { frozen = [replayed] } else { writtenGeneration = 1 }
    }

    var mayFreeze: Bool { frozen.count < configuration.memtablesWaitingMax }

    /// 1 when the active memtable has reached its size in memory or in the journal.
    var fullness: Double {
        max(
            Double(active.bytes) / Double(configuration.memtableBytesMax),
            Double(journalledBytes) / Double(configuration.journalSegmentBytes))
    }

    /// Whether flushing the active memtable takes more than moments.
    var isLarge: Bool { max(active.bytes, journalledBytes) >= configuration.lateFlushBytesMin }

    /// What the active memtable holds above its size while it waits for those before it.
    var excessBytes: Int { max(0, active.bytes - configuration.memtableBytesMax) }

    var frozenBytes: Int { frozen.reduce(0) { $0 + $1.bytes } }

    /// The disk space that flushing all memtables takes.
    var flushBytes: Int { frozen.reduce(active.flushBytes) { $0 + $1.flushBytes } }

    @inline(__always)
    func pressure(unsyncedBytes: Int) -> WritePressure {
        WritePressure(
            appliedBytes: appliedBytes, unsyncedBytes: unsyncedBytes,
            flushBytesPerSecond: pace.bytesPerSecond(nowMs: StorageCounters.nowMs()),
            excessBytes: max(excessBytes, journalledBytes - configuration.journalSegmentBytes))
    }

    /// Accounts for an entry that the active memtable has taken, and hurries the flush before it as it nears `share` of its size.
    mutating func account(journalBytes: Int, share: Double) {
        journalledBytes += journalBytes
        appliedBytes += UInt64(journalBytes)
        guard !frozen.isEmpty else { return }
        let urgency = fullness / share
        if urgency >= 0.75, isLarge, !pace.isBehind {
            pace.fallBehind(bytes: journalledBytes, nowMs: StorageCounters.nowMs())
        }
        if pace.isBehind || missedSeals > 0 { hurry() } else if urgency >= 0.5 { rests.setUrgency(urgency) }
    }

    /// Ends the pauses of the present flush.
    func hurry() { rests.setUrgency(1) }

    /// Whether the journal could spare another pinned segment, beside those of the frozen and the active memtable and the next one.
    var mayMissSeal: Bool { missedSeals < configuration.journalSegmentsMax - 3 }

    /// Records that the other lane freezes alone.
    mutating func missSeal() {
        missedSeals += 1
        hurry()
    }

    /// Whether the lane should freeze although the other one cannot.
    func needsOwnSeal(share: Double) -> Bool { mayFreeze && (fullness >= share || missedSeals >= 2) }

    /// Begins the next memtable, and returns the generation of the one that now waits.
    mutating func freeze(isFull: Bool) -> UInt64 {
        if isFull, isLarge { pace.beginFlush(bytes: journalledBytes, nowMs: StorageCounters.nowMs()) }
        frozen.append(active)
        active = Table(generation: active.generation + 1)
        (journalledBytes, missedSeals) = (0, 0)
        return active.generation - 1
    }

    func frozen(_ generation: UInt64?) -> Table? { frozen.first { $0.generation == generation } }

    /// Removes and returns the memtables up to one that reads now find on the disk.
    mutating func removeWritten(through generation: UInt64) -> [Table] {
        writtenGeneration = generation
        pace.endFlush(nowMs: StorageCounters.nowMs())
        defer { frozen.removeAll { $0.generation <= generation } }
        return frozen.filter { $0.generation <= generation }
    }
}
