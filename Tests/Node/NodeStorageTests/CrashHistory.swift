import Glibc
import NodeCore
import Synchronization
import Testing
import Wire

@testable import NodeStorage

/// One seeded history of the real engine beside a dictionary. After each crash the engine must hold exactly the entries up to
/// some point at or after the last durable one. The seed decides the operations and the faults, but not how the threads interleave.
final class CrashHistory {
    struct Violation: Error, CustomStringConvertible {
        let description: String
    }

    private struct Model: Equatable {
        var fact: [UInt8]?
        var log: Range<Offset>?
        var batches: [RecordBatch] = []
        var registers: [Key: RegisterState] = [:]

        mutating func apply(_ entry: JournalEntry) {
            switch entry {
            case .register(let key, let state): registers[key] = state
            case .forget(let key): registers[key] = nil
            case .fact(_, let value): fact = value
            case .log(_, let facts): log = facts.firstOffset..<(log?.upperBound ?? 0)
            case .append(_, let more):
                batches += more
                log = log.map { $0.lowerBound..<(more.last?.endOffset ?? 0) }
            case .truncate(_, let from): log = log.map { $0.lowerBound..<from }
            default: log = nil
            }
            if entry.lane == .logs { batches.removeAll { [log] in log?.contains($0.baseOffset) != true } }
        }
    }

    private static let keys = (0..<400).map { number in
        number % 20 == 0 ? own("hint/\(number)") : number % 20 == 1 ? .system("lock/\(number)") : Key("k/\(number)")
    }

    private let directory = TemporaryDirectory()
    private let mutation: StorageMutation?
    private var dice: Numbers
    private var time: UInt64 = 1
    private var nowMs: UInt64 = 0
    /// The state at the last start, the entries since, how many of them were durable, and the state after all of them.
    private var recovered = Model()
    private var entries: [JournalEntry] = []
    private var durable = 0
    private var model = Model()
    /// What the engines have counted, summed.
    private(set) var merges: UInt64 = 0

    init(seed: UInt64, mutation: StorageMutation? = nil) { (dice, self.mutation) = (Numbers(seed), mutation) }

    func run(unsyncedSuffix: String? = nil) throws {
        if chance(3) {
            try open().engine.close()
            let registers = Self.keys.shuffled(using: &dice).dropFirst(50).map { ($0, randomState()) }
            try directory.makeLegacy(registers)
            recovered.registers = Dictionary(uniqueKeysWithValues: registers)
            if chance(2) {
                let newer = Self.keys.shuffled(using: &dice).prefix(80).map { ($0, chance(2) ? .empty : randomState()) }
                try directory.writeAboveLegacy(newer)
                for (key, state) in newer { recovered.registers[key] = state == .empty ? nil : state }
            }
        }
        let disk = try CrashingFileSystem(directory, seed: dice.next())
        defer { disk.unmount() }
        disk.faults.withLock { ($0.unsyncedSuffix, $0.hasHoles) = (unsyncedSuffix, !chance(5)) }
        for _ in 0..<6 {
            disk.faults.withLock { faults in
                faults.callsToCrash = pick(1..<(chance(3) ? 200 : 1_200))
                faults.failureOdds = chance(3) ? 150 : .max
                faults.freeBytes = chance(8) ? pick(0..<300_000) : nil
            }
            do { try live(on: disk) } catch StorageOpenError.disk, StorageOpenError.database,
                StorageOpenError.conversionNeedsSpace, StoreError.io
            {}
            // A killed process leaves its unsynced writes to the next one.
            if !chance(4) || disk.faults.withLock(\.hasFailedSync) { try disk.losePower() }
        }
        disk.faults.withLock { ($0.callsToCrash, $0.failureOdds, $0.freeBytes) = (.max, .max, nil) }
        try finish(on: disk)
    }

    private func open() throws -> TestEngine {
        try TestEngine(directory) { configuration in
            (configuration.memtableBytesMax, configuration.journalSegmentBytes) = (64 << 10, 64 << 10)
            (configuration.rangeBytes, configuration.reserveBytesMax) = (16 << 10, 256 << 10)
            (configuration.closeWaitMsMax, configuration.flushPausesPerWork) = (0, 0)
            configuration.cacheItemsMax = 10
            configuration.mutation = mutation
            if chance(4) { configuration.keyFilterBytesMax = pick(0..<1_000) }
        }
    }

    private func live(on disk: CrashingFileSystem) throws {
        let test = try open()
        var isRecovered = false
        defer {
            disk.faults.withLock { ($0.callsToCrash, $0.badSectors) = (0, []) }
            merges += test.engine.counters.merges.value
            try? test.engine.close()
            if isRecovered { durable = Int(test.durable) }
        }
        let odds = disk.faults.withLock { exchange(&$0.failureOdds, with: .max) }
        try recover(test)
        isRecovered = true
        disk.faults.withLock { $0.failureOdds = odds }
        var pinned: (snapshot: KeySnapshot, rows: [RegisterState])?
        var hasBadSector = false
        for _ in 0..<300 where !disk.hasCrashed {
            for _ in 0..<pick(1..<20) where test.engine.backlogBytes < 128 << 10 { apply(randomEntry(), test) }
            if chance(25) { disk.faults.withLock { $0.freeBytes = $0.freeBytes == nil ? pick(0..<50_000) : nil } }
            if chance(60) { test.engine.compact() }
            if !hasBadSector, chance(40) { hasBadSector = spoilSector(on: disk, test) }
            for key in test.engine.lostKeys(limit: 5) {
                apply(model.registers[key].map { .register(key, $0) } ?? .forget(key), test)
            }
            nowMs += UInt64(pick(0..<3_000))
            test.engine.maintain(nowMs: nowMs)
            test.until { test.durable == test.last.rawValue || test.engine.readOnlyReason != nil || disk.hasCrashed }
            do {
                let key = Self.keys[pick(Self.keys.indices)]
                try require(try test.engine.register(key) == model.registers[key] ?? .empty, "a read of \(key)")
                guard chance(15) else { continue }
                if let (snapshot, rows) = pinned { try require(try Self.rows(snapshot) == rows, "a pinned snapshot") }
                pinned = (test.engine.flushedKeys, try Self.rows(test.engine.flushedKeys))
            } catch StoreError.io {} catch StoreError.corrupt where hasBadSector {}
        }
        try require(hasBadSector || !test.engine.hasDamagedRanges, "the finding of a damaged run")
        try require(test.engine.damage == nil, "the finding \(test.engine.damage ?? "")")
    }

    /// With one bad sector and no other fault, repair and compaction end, the count is exact, and no file is left over.
    private func finish(on disk: CrashingFileSystem) throws {
        let test = try open()
        defer { try? test.engine.close() }
        try recover(test)
        try require(!test.engine.hasDamagedRanges, "the finding of a damaged run")
        test.drain()
        if spoilSector(on: disk, test) { try test.scrub() }
        test.repair(from: model.registers)
        test.compact()
        try require(try content(of: test).registers == model.registers, "the compacted content")
        let values = model.registers.count { !$0.key.isSystem && $0.value.hasValue }
        try require(test.engine.valueCount == UInt64(values), "the number of keys")
        try require(!exists(RegisterTable.path(in: directory.path)), "the end of the conversion")
    }

    /// Returns false if there is no run to spoil. A repair drops hints, so they are spared.
    private func spoilSector(on disk: CrashingFileSystem, _ test: TestEngine) -> Bool {
        let snapshot = test.engine.flushedKeys
        let ranges = snapshot.trees.keys.ranges.filter { $0.lower.first ?? 0 > 0 } + snapshot.trees.digests.ranges
        guard let run = ranges.flatMap(\.runs).randomElement(using: &dice) else { return false }
        disk.spoil(run.extent, at: pick(0..<run.extent.bytes))
        return true
    }

    private func recover(_ test: TestEngine) throws {
        let found = try content(of: test)
        var expected = recovered
        for entry in entries[..<durable] { expected.apply(entry) }
        for entry in entries[durable...] where expected != found { expected.apply(entry) }
        try require(found == expected, "the content after a crash with \(durable) of \(entries.count) entries durable")
        (recovered, model, entries, durable) = (found, found, [], 0)
    }

    /// Reads everything, and checks that all orders agree.
    private func content(of test: TestEngine) throws -> Model {
        func walk(_ walk: RegisterQuery.Walk) throws -> [RegisterPage.Item] {
            var page = RegisterPage(items: [], hasMore: true)
            var items: [RegisterPage.Item] = []
            while page.hasMore {
                let rest = items.last.map { walk.resumed(after: $0.key) } ?? walk
                page = try test.engine.registers(RegisterQuery(rest, limit: pick(1..<200)))
                items += page.items
            }
            return items
        }
        var found = Model(fact: test.engine.fact(.peers))
        found.log = test.engine.recoveredLogs().first.map { $0.facts.firstOffset..<$0.endOffset }
        found.batches = try test.engine.batches(partition, from: 0, limit: .max, bytesMax: .max)
        let items = try Self.sortedKeys.map { RegisterPage.Item(key: $0, state: try test.engine.register($0)) }
            .filter { $0.state != .empty }
        for item in items { found.registers[item.key] = item.state }
        let isDescending = chance(2)
        let listed = items.filter { !$0.key.isSystem && $0.state.accepted != nil }
        let scanned = try walk(.keys(prefix: [], after: [], isDescending: isDescending))
        try require(scanned == (isDescending ? listed.reversed() : listed), "a scan")
        let ring = items.filter { !$0.key.isLocal }.sorted { $0.key.token < $1.key.token }
        try require(try walk(.tokens(.all, after: nil)) == ring, "a walk of the tokens")
        return found
    }

    private static let sortedKeys = keys.sorted()

    private static func rows(_ snapshot: KeySnapshot) throws -> [RegisterState] {
        let query = RegisterQuery(.keys(prefix: [], after: [], isDescending: false), limit: 1_000)
        return try snapshot.rows(query, skipsDamage: false).rows.map { try $0.state.get() }
    }

    private func apply(_ entry: JournalEntry, _ test: TestEngine) {
        entries.append(entry)
        model.apply(entry)
        test.apply(entry)
    }

    private func randomEntry() -> JournalEntry {
        let key = Self.keys[pick(Self.keys.indices)]
        guard chance(8) else { return chance(6) ? .forget(key) : .register(key, randomState()) }
        guard let log = model.log else { return .log(partition, facts(dice.next())) }
        let edge = model.batches.randomElement(using: &dice)?.baseOffset ?? log.upperBound
        switch pick(0..<30) {
        case 0: return .remove(partition)
        case 1: return .truncate(partition, from: edge)
        case 2: return .log(partition, facts(first: edge))
        case 3...6: return .fact(.peers, Array(noise(8, seed: dice.next()).utf8))
        default:
            let record = Record(key: nil, value: Array(noise(pick(1..<6_000), seed: dice.next()).utf8), timestampMs: 5)
            guard var batch = try? RecordBatch(records: [record]) else { return .forget(key) }
            (batch.baseOffset, batch.epoch) = (log.upperBound, 1)
            return .append(partition, [batch])
        }
    }

    private func randomState() -> RegisterState {
        time += 2
        if chance(20) { return RegisterState(promised: ballot(time), accepted: nil) }
        if chance(10) { return tombstone(time) }
        let bytes = chance(60) ? Row.largeValueBytesMin + pick(-2..<4) : pick(0..<600)
        return state(time, noise(bytes, seed: dice.next()))
    }

    private func require(_ holds: Bool, _ what: String) throws {
        guard holds else { throw Violation(description: "\(what) is wrong") }
    }

    private func pick(_ range: Range<Int>) -> Int { Int.random(in: range, using: &dice) }

    private func chance(_ odds: Int) -> Bool { pick(0..<odds) == 0 }
}
