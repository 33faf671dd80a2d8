import Glibc
import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// A directory of its own for a test, gone at the end.
final class TemporaryDirectory {
    let path: String

    init() {
        var template = Array("/tmp/stormo-storage-XXXXXX".utf8CString)
        path = template.withUnsafeMutableBufferPointer { buffer in
            guard let base = buffer.baseAddress, let made = mkdtemp(base) else { return "/nonexistent" }
            return String(cString: made)
        }
    }

    deinit { Self.remove(path) }

    /// A copy of everything, as a crash of the process would leave it.
    func copy() throws -> TemporaryDirectory {
        let copy = TemporaryDirectory()
        try Self.copy(path, to: copy.path)
        return copy
    }

    private static func isDirectory(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }

    private static func remove(_ path: String) {
        if isDirectory(path) {
            for name in (try? PosixDirectory.names(path)) ?? [] { remove(path + "/" + name) }
            rmdir(path)
        } else {
            unlink(path)
        }
    }

    static func copy(_ from: String, to: String) throws {
        // Files that are being made are not copied: they may be gone in a moment.
        for name in try PosixDirectory.names(from) where !name.hasSuffix(".new") {
            if isDirectory(from + "/" + name) {
                try PosixDirectory.create(to + "/" + name)
                try copy(from + "/" + name, to: to + "/" + name)
            } else {
                // A merge may delete a run meanwhile.
                do { try write(try read(from + "/" + name), to: to + "/" + name) } catch let error as DiskError
                    where error.code == ENOENT
                {}
            }
        }
    }
}

func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

func read(_ path: String) throws -> [UInt8] {
    let file = try PosixFile(path, O_RDONLY)
    defer { file.close() }
    return try file.read(at: 0, count: try file.count())
}

func write(_ bytes: [UInt8], to path: String) throws {
    let file = try PosixFile(path, O_WRONLY | O_CREAT | O_TRUNC)
    defer { file.close() }
    try file.write(bytes, at: 0)
}

/// Flips one bit of a file.
func flip(_ path: String, at offset: Int) throws {
    let file = try PosixFile(path, O_RDWR)
    defer { file.close() }
    let byte = try #require(try file.read(at: offset, count: 1).first)
    try file.write([byte ^ 0x10], at: offset)
}

/// A generator of the same numbers in every run (SplitMix64, Steele et al. 2014).
struct Numbers: RandomNumberGenerator {
    private var state: UInt64

    init(_ seed: UInt64) { state = seed }

    mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var z = state
        z = (z ^ (z >> 30)) &* 0xBF58_476D_1CE4_E5B9
        z = (z ^ (z >> 27)) &* 0x94D0_49BB_1331_11EB
        return z ^ (z >> 31)
    }
}

private let noiseSource: [UInt8] = {
    var numbers = Numbers(1)
    return (0..<1 << 20).map { _ in UInt8(33 + numbers.next() % 94) }
}()

/// Text that LZ4 cannot compress.
func noise(_ bytes: Int, seed: UInt64) -> String {
    var numbers = Numbers(seed)
    let start = Int(numbers.next() % UInt64(noiseSource.count - bytes))
    return String(decoding: noiseSource[start..<start + bytes], as: UTF8.self)
}

func ballot(_ time: UInt64) -> Ballot { Ballot(time: HybridTime(time), node: NodeID(7)) }

/// A state with an accepted value.
func state(_ time: UInt64, _ text: String) -> RegisterState {
    let cell = Cell(version: ballot(time), base: nil, content: .value(Array(text.utf8)), expiryMs: nil)
    return RegisterState(promised: ballot(time + 1), accepted: AcceptedCell(ballot: ballot(time), cell: cell))
}

/// A state with a deletion.
func tombstone(_ time: UInt64) -> RegisterState {
    let cell = Cell(version: ballot(time), base: ballot(time - 1), content: .tombstone, expiryMs: 99)
    return RegisterState(promised: ballot(time), accepted: AcceptedCell(ballot: ballot(time), cell: cell))
}

/// A batch of `count` records at an offset.
func batch(_ base: Offset, _ count: Int, epoch: LogEpoch = 1, bytes: Int = 10) throws -> RecordBatch {
    let records = (0..<count).map { index in
        // Text that does not compress to nothing.
        var numbers = Numbers(base &+ UInt64(index))
        return Record(
            key: nil, value: (0..<bytes).map { _ in UInt8.random(in: 32...126, using: &numbers) }, timestampMs: 5)
    }
    var batch = try RecordBatch(records: records)
    batch.baseOffset = base
    batch.epoch = epoch
    return batch
}

/// A key that a node keeps for itself, filled up to `bytes`.
func own(_ name: String, bytes: Int = 0) -> Key {
    let start = [0, 0] + Array(name.utf8)
    return Key(start + [UInt8](repeating: 120, count: max(0, bytes - start.count)))
}

let partition = PartitionID(topic: TopicID(0x10), index: 3)

func facts(_ id: LogID = 9, epoch: LogEpoch = 1, first: Offset = 0) -> LogFacts {
    LogFacts(logID: id, epoch: epoch, highWatermark: 0, firstOffset: first)
}

extension NodeStatistics {
    /// A statistic of the storage, by its name there.
    subscript(storage name: String) -> UInt64 { self["storage_" + name] ?? .max }
}

/// An engine with its notices: what the node's shell does with it, without a loop.
final class TestEngine {
    private final class Notices: Sendable {
        let seen = Monitor<(durable: UInt64, count: Int)>((0, 0))
    }

    let engine: StorageEngine
    let deadline = TestDeadline()
    private let notices: Notices
    private(set) var last = JournalSequence.start

    init(
        _ directory: TemporaryDirectory, disk: (any JournalDisk)? = nil, salvage: Bool = false,
        _ configure: (inout StorageConfiguration) -> Void = { _ in }
    ) throws {
        var configuration = StorageConfiguration(directory: directory.path)
        // Tests say when a memtable is full.
        configuration.memtableShares = 1...1
        configuration.journalSegmentBytes = 256 << 10
        configuration.journalFirstSegmentBytes = 64 << 10
        configuration.reserveBytesMax = 0
        configuration.retryPauseMsMin = 1
        configuration.retryPauseMsMax = 4
        configure(&configuration)
        let notices = Notices()
        self.notices = notices
        engine = try StorageEngine.open(
            configuration: configuration, salvage: salvage, journalDisk: disk
        ) { sequence in
            notices.seen.change { $0 = (sequence.rawValue, $0.count + 1) }
        }
    }

    var durable: UInt64 { notices.seen.withLock { $0.durable } }

    func apply(_ entries: JournalEntry...) { for entry in entries { last = engine.apply(entry) } }

    /// Commits until a condition holds, waiting for the notices in between.
    func until(_ condition: () -> Bool, sourceLocation: SourceLocation = #_sourceLocation) {
        while deadline.allowsWaiting(sourceLocation) {
            let before = notices.seen.withLock { $0.count }
            engine.commit()
            if condition() { return }
            _ = notices.seen.wait(atMostMs: 20) { $0.count != before ? () : nil }
        }
    }

    /// Until all that was applied is durable.
    func settle() { until { durable >= last.rawValue } }

    /// Until all that was applied is in the runs and in the logs' files, and nothing is kept in memtables.
    func drain() {
        flush()
        engine.trimFlushedMemtables(nowMs: .max)
    }

    /// The same, but the flushed memtables still serve reads.
    func flush() {
        engine.flush()
        settle()
        until { !engine.isFlushing }
    }

    /// Whether no memtable holds anything.
    var isFlushed: Bool { !engine.isFlushing && engine.keyLane.active.isEmpty && engine.logLane.active.isEmpty }

    /// Until every range has one run and the dead space is free.
    func compact() {
        engine.compact()
        until {
            engine.maintain(nowMs: 0)
            return engine.statistics[storage: "compaction_ranges_left"] == 0 || engine.damage != nil
        }
        engine.collect()
    }

    /// Reads the digests and the keys of users as a scrub does.
    func scrub() throws {
        for walk in [RegisterQuery.Walk.tokens(.all, after: nil), .keys(prefix: [], after: [], isDescending: false)] {
            var query = RegisterQuery(walk, limit: 1 << 20, bytesMax: 1 << 30, omitsValues: true)
            query.isScrub = true
            _ = try engine.registers(query)
        }
    }

    /// Plays the core and the other replicas until no range is damaged. Returns the keys that the storage has asked for.
    @discardableResult
    func repair(from registers: [Key: RegisterState]) -> [Key] {
        var asked: [Key] = []
        until {
            for key in engine.lostKeys(limit: .max) {
                asked.append(key)
                apply(registers[key].map { .register(key, $0) } ?? .forget(key))
            }
            engine.maintain(nowMs: 0)
            return !engine.hasDamagedRanges || engine.damage != nil
        }
        engine.collect()
        return asked
    }

    /// A statistic of the storage, once the flushed keys are counted.
    func counted(_ name: String) -> UInt64 {
        until { engine.flushedKeys.trees.keys.ranges.allSatisfy(\.isCounted) }
        return engine.statistics[storage: name]
    }

    func value(_ key: String) throws -> String? {
        guard case .value(let bytes) = try engine.register(Key(key)).accepted?.cell.content else { return nil }
        return String(decoding: bytes, as: UTF8.self)
    }

    func keys(_ prefix: String = "", after: String = "", limit: Int = 1_000, bytesMax: Int = 1 << 20) throws -> [String]
    {
        try engine.scan(prefix: Array(prefix.utf8), after: Array(after.utf8), limit: limit, bytesMax: bytesMax).items
            .map(\.key.description)
    }

    func offsets(from: Offset, limit: Offset = .max, bytesMax: Int = 1 << 20) throws -> [Offset] {
        try engine.batches(partition, from: from, limit: limit, bytesMax: bytesMax).map(\.baseOffset)
    }
}
