import Glibc
import NodeCore
import Synchronization
import Testing
import Wire

@testable import NodeStorage

/// The keys of releases 0.1.0 and 0.2.0, which a start moves from SQLite into runs.
@Suite(.timeLimit(.minutes(8))) struct ConversionTests {
    private typealias Registers = [Key: RegisterState]

    private func key(_ number: Int) -> Key { Key("k\(10_000 + number)") }

    private func makeDirectory(keys: Int, bytes: Int = 500) throws -> (TemporaryDirectory, Registers) {
        let directory = TemporaryDirectory()
        try TestEngine(directory).engine.close()
        let registers = (0..<keys).map { (key($0), state(1, noise(bytes, seed: UInt64($0)))) }
        try directory.makeLegacy(registers)
        return (directory, Dictionary(uniqueKeysWithValues: registers))
    }

    /// Changes every fifth key, and deletes the one after it.
    private func serveDuringConversion(_ directory: TemporaryDirectory, _ registers: inout Registers) throws {
        let newer = stride(from: 0, to: registers.count, by: 5).flatMap {
            [(key($0), state(2, "newer")), (key($0 + 1), RegisterState.empty)]
        }
        try directory.writeAboveLegacy(newer)
        for (key, state) in newer { registers[key] = state == .empty ? nil : state }
    }

    private func open(_ directory: TemporaryDirectory, isOffline: Bool = false) throws -> TestEngine {
        try TestEngine(directory) {
            ($0.memtableBytesMax, $0.rangeBytes, $0.isOffline) = (64 << 10, 32 << 10, isOffline)
        }
    }

    private func content(of directory: TemporaryDirectory, isOffline: Bool = false) throws -> (
        Registers, damage: String?
    ) {
        let test = try open(directory, isOffline: isOffline)
        defer { try? test.engine.close() }
        let keys = try test.keys(limit: 10_000, bytesMax: 16 << 20).map { Key($0) }
        return (
            Dictionary(uniqueKeysWithValues: try keys.map { ($0, try test.engine.register($0)) }), test.engine.damage
        )
    }

    @Test func `a start converts all keys, reports its progress once, and deletes the table`() throws {
        let (directory, registers) = try makeDirectory(keys: 1_000)
        var configuration = StorageConfiguration(directory: directory.path)
        (configuration.memtableBytesMax, configuration.rangeBytes) = (64 << 10, 32 << 10)
        (configuration.journalSegmentBytes, configuration.reserveBytesMax) = (1 << 20, 0)
        var percents: [Int] = []
        for _ in 0..<2 {
            let engine = try StorageEngine.open(configuration: configuration) {
                percents.append($0)
            } onDurable: { _ in
            }
            #expect(!exists(RegisterTable.path(in: directory.path)))
            #expect(engine.flushedKeys.trees.keys.ranges.count > 4)
            try engine.close()
        }
        #expect(
            percents.count > 10 && percents == Set(percents).sorted() && [percents.first, percents.last] == [0, 100])
        #expect(try content(of: directory).0 == registers)
    }

    @Test(arguments: [false, true]) func `a conversion survives a crash at every call`(isHalfConverted: Bool) throws {
        var calls = 0
        for count in 1... {
            let (directory, stored) = try makeDirectory(keys: 100)
            var registers = stored
            if isHalfConverted { try serveDuringConversion(directory, &registers) }
            let disk = try CrashingFileSystem(directory, seed: UInt64(count))
            defer { disk.unmount() }
            disk.faults.withLock { $0.callsToCrash = count }
            let test = try? open(directory)
            disk.faults.withLock { $0.callsToCrash = 0 }
            try? test?.engine.close()
            // A killed process leaves its unsynced writes to the next one.
            if count % 4 != 0 { try disk.losePower() }
            disk.faults.withLock { $0.callsToCrash = .max }
            try #require(try content(of: directory).0 == registers, "call \(count)")
            try #require(!exists(RegisterTable.path(in: directory.path)), "call \(count)")
            calls = count
            if test != nil { break }
        }
        #expect(calls > 100)
    }

    @Test func `a start without room refuses, and the room that it names is enough`() throws {
        let (directory, registers) = try makeDirectory(keys: 2_000, bytes: 1_000)
        let disk = try CrashingFileSystem(directory)
        defer { disk.unmount() }
        disk.faults.withLock { $0.freeBytes = 1 << 20 }
        let refusal = #expect(throws: StorageOpenError.self) { try open(directory) }
        guard case .conversionNeedsSpace(_, let missingBytes)? = refusal else {
            Issue.record("expected a lack of space, found \(String(describing: refusal))")
            return
        }
        #expect(try PosixDirectory.names(directory.path + "/runs").allSatisfy { !$0.hasSuffix(".run") })
        disk.faults.withLock { $0.freeBytes = $0.freeBytes.map { $0 + missingBytes } }
        #expect(try content(of: directory).0 == registers)
    }

    @Test(arguments: [false, true]) func `a salvage reads past damaged pages`(isHalfConverted: Bool) throws {
        let (directory, stored) = try makeDirectory(keys: 1_000)
        var registers = stored
        let database = try SQLiteDatabase(path: directory.path + "/state.sqlite", cacheBytes: 1 << 20)
        // Either the last page is damaged, or the numbers of the rows have a gap inside a damaged page.
        if !isHalfConverted {
            try database.execute("PRAGMA secure_delete = ON; UPDATE registers SET id = id + 5000000000 WHERE id > 302")
        }
        database.close()
        if isHalfConverted { try serveDuringConversion(directory, &registers) }
        let path = isHalfConverted ? RegisterTable.path(in: directory.path) : database.path
        let damaged = isHalfConverted ? [2, 302, 999] : [2, 302]
        for number in damaged { try flipValue(noise(500, seed: UInt64(number)), in: path) }
        let (found, damage) = try content(of: directory, isOffline: true)
        #expect(damage != nil && found.allSatisfy { registers[$0.key] == $0.value })
        let rowsPerPage = PageChecks.pageBytes / 500
        let lost = (0..<1_000).filter { registers[key($0)] != found[key($0)] }
        #expect(Set(lost).isSuperset(of: damaged))
        #expect(lost.allSatisfy { number in damaged.contains { abs($0 - number) < rowsPerPage } }, "\(lost)")
    }

    @Test(arguments: [false, true]) func `a node does not convert a damaged key, and a salvage leaves it out`(
        isOffline: Bool
    ) throws {
        let (directory, stored) = try makeDirectory(keys: 100)
        var registers = stored
        let database = try SQLiteDatabase(path: directory.path + "/state.sqlite", cacheBytes: 1 << 20)
        try database.execute(
            "UPDATE registers SET state = CAST(x'00' || state AS BLOB) WHERE key = CAST('k10007' AS BLOB)")
        database.close()
        guard isOffline else {
            let refusal = #expect(throws: StorageOpenError.self) { try open(directory) }
            #expect(
                refusal?.description.contains(
                    #"damaged: \#(RegisterTable.path(in: directory.path)): the state of key "k10007""#) == true)
            return
        }
        registers[key(7)] = nil
        let (found, damage) = try content(of: directory, isOffline: true)
        #expect(found == registers && damage?.contains("k10007") == true)
    }

    @Test func `unconverted keys are salvaged beside a damaged index of topics`() throws {
        let (directory, registers) = try makeDirectory(keys: 100)
        let database = try SQLiteDatabase(path: directory.path + "/state.sqlite", cacheBytes: 1 << 20)
        let page = try #require(try database.number("SELECT rootpage FROM sqlite_schema WHERE name = 'batches'"))
        database.close()
        try flip(database.path, at: Int(page) * PageChecks.pageBytes - 100)
        #expect(throws: StorageOpenError.self) { try open(directory) }
        #expect(try content(of: directory, isOffline: true).0 == registers)
    }

    /// Damages the page that holds a value.
    private func flipValue(_ value: String, in path: String) throws {
        let file = try PosixFile(path, O_RDONLY)
        defer { file.close() }
        let place = try #require(try file.read(at: 0, count: file.count()).firstRange(of: Array(value.utf8)))
        try flip(path, at: place.lowerBound)
    }
}
