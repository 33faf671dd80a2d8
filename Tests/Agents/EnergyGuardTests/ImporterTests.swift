import ApplicationKit
import ApplicationTestKit
import EnergyGuardRules
import Foundation
import JSON
import Logging
import StormoClient
import Synchronization
import Testing
import Wire

@testable import EnergyGuard

@Suite struct ImporterTests {
    /// 2026-03-31T21:00:00Z, so that a file of a few hours has two months.
    private static let startMs: Int64 = 1_774_990_800_000

    private final class Target: ImportTarget {
        let evaluated = Mutex<[Reading]>([])
        let spans = Mutex<[Int: ClosedRange<Int64>]>([:])

        func evaluate(_ readings: [Reading], revision: String) { evaluated.withLock { $0 += readings } }

        func list(floor: Int, imported span: ClosedRange<Int64>) {
            spans.withLock { $0[floor] = ClosedRange(enclosing: [$0[floor], span]) }
        }

        func forget(revision: String, floor: Int, remaining: ClosedRange<Int64>?, isOnlyImport: Bool) {
            spans.withLock { $0[floor] = remaining }
        }
    }

    private let cluster = MemoryCluster()
    private let target = Target()
    private var catalog: ImportCatalog { ImportCatalog(cluster: cluster) }

    private var importer: Importer {
        var settings = EnergyAgentSettings()
        (settings.pausesMs, settings.publishBatchMax) = (0...0, 4)
        let logger = Logger(label: "imports") { _ in SwiftLogNoOpLogHandler() }
        return Importer(cluster: cluster, target: target, settings: settings, logger: logger)
    }

    private static func time(hour: Int) -> Int64 { startMs + Int64(hour) * 3_600_000 }

    /// A summed file of a steady power.
    private func file(hours: ClosedRange<Int>, every step: Int = 1, kw: Double, floors: [Int] = [1]) -> ImportFile {
        let batches = floors.map { floor in
            stride(from: hours.lowerBound, through: hours.upperBound, by: step).map {
                Reading(piano: floor, kwh: kw * Double($0 - hours.lowerBound), kw: kw, timestampMs: Self.time(hour: $0))
            }
        }
        return file(batches)
    }

    private func file(_ floors: [[Reading]]) -> ImportFile {
        let parts = floors.map {
            ImportPart(
                floor: $0[0].piano, span: $0[0].timestampMs...$0[$0.count - 1].timestampMs, readings: $0.count,
                kwh: $0.last?.kwh ?? 0, exportedKwh: nil, isSummed: true)
        }
        return ImportFile(name: "meter.csv", parts: parts) {
            var rest = floors.joined().makeIterator()
            return { rest.next().map { [$0] } }
        }
    }

    private func consumption(hours: Range<Int> = 0..<6, floor: Int = 1) async throws -> [Double?] {
        let range = Self.time(hour: hours.lowerBound)..<Self.time(hour: hours.upperBound)
        let sources = MeterSources(live: MeterSamples(), files: try await catalog.files(floor: floor, around: range))
        return Consumption.list(
            sources.quarters(in: range).drawn, by: .hour, fromMs: range.lowerBound, toMs: range.upperBound,
            zone: .utc
        ).map { $0.kwh.map { ($0 * 1e4).rounded() / 1e4 } }
    }

    /// The power in the history of floor 1, and then that of its latest reading, read as the routes read them.
    private func history() async throws -> [Double?] {
        var powers: [Double?] = []
        for key in cluster.keys(prefix: EnergyKeys.floorPrefix(1)) {
            let stored = try #require(await cluster.get(Key(key), consistency: .quorum))
            powers.append(try JSONDocument.decode(ReadingDocument.self, from: stored.value).reading.kw)
        }
        return powers
    }

    private func listed() async throws -> [ImportListing] {
        try await catalog.documents(limit: 100).compactMap { ImportListing($0, zone: .utc, nowMs: .max / 2) }
    }

    /// Lets every operation fail from the one with this number on, as if the process had died there.
    private func die(atOperation number: Int) {
        let count = Mutex(0)
        cluster.setFault { _ in
            count.withLock { $0 += 1 }
            return count.withLock { $0 } > number ? .fails(.refused(.invalid, "dead")) : nil
        }
    }

    @Test func `the same file changes nothing, and an undo leaves no key`() async throws {
        let first = try await importer.run(file(hours: 0...6, kw: 2))
        let keys = cluster.keys(prefix: "")
        let second = try await importer.run(file(hours: 0...6, kw: 2))
        #expect(
            !first.isRepeated && second.isRepeated && second.document == first.document && first.document.published == 7
        )
        #expect(cluster.keys(prefix: "") == keys && target.evaluated.withLock { $0.count } == 7)
        #expect(try await consumption() == [2, 2, 2, 2, 2, 2])
        #expect(try await listed().map { [$0.name, $0.floors[0].to] } == [["meter.csv", "2026-04-01T03:00:00Z"]])
        try await importer.undo(id: first.id)
        #expect(cluster.keys(prefix: "").isEmpty && target.spans.withLock { $0.isEmpty })
        await #expect(throws: ImportError.unknown(id: first.id)) { try await importer.undo(id: first.id) }
        await #expect(throws: ImportError.unknown(id: first.id)) {
            try await importer.run(file(hours: 0...6, kw: 3), replacing: first.id)
        }
    }

    @Test(arguments: [true, false])
    func `an undo restores live readings and the other import`(undoesNewer: Bool) async throws {
        let live = ReadingDocument(Reading(piano: 1, kwh: 50, kw: 9, timestampMs: Self.time(hour: 3))).encoded()
        for key in [EnergyKeys.reading(floor: 1, timestampMs: Self.time(hour: 3)), EnergyKeys.latest(floor: 1)] {
            try await cluster.put(key, live, ttlMs: nil, consistency: .quorum)
        }
        let older = try await importer.run(file(hours: 2...6, kw: 1))
        let newer = try await importer.run(file(hours: 0...4, kw: 2))
        #expect(try await consumption() == [2, 2, 2, 2, 1, 1])
        #expect(try await history() == [2, 2, 2, 9, 2, 1, 1, 1])
        try await importer.undo(id: undoesNewer ? newer.id : older.id)
        #expect(try await consumption() == (undoesNewer ? [nil, nil, 1, 1, 1, 1] : [2, 2, 2, 2, nil, nil]))
        #expect(try await history() == (undoesNewer ? [1, 9, 1, 1, 1, 1] : [2, 2, 2, 9, 2, 2]))
        try await importer.undo(id: undoesNewer ? older.id : newer.id)
        #expect(try await history() == [9, 9])
        #expect(try await cluster.get(EnergyKeys.latest(floor: 1), consistency: .quorum)?.value == live)
    }

    @Test(arguments: [true, false])
    func `a process that dies at any step imports all floors or none, and a second run finishes`(replaces: Bool)
        async throws
    {
        let new = file(hours: 2...4, kw: 3, floors: [1, 2])
        let after: [Double?] = [nil, nil, 3, 3, nil, nil]
        let none = [Double?](repeating: nil, count: 6)
        var outcomes: Set<Bool> = []
        for operation in 0... {
            let world = ImporterTests()
            let old = replaces ? try await world.importer.run(file(hours: 0...3, kw: 1)).id : nil
            let before = try await world.consumption()
            world.die(atOperation: operation)
            let hasFinished = (try? await world.importer.run(new, replacing: old)) != nil
            world.cluster.setFault(nil)
            let found = [try await world.consumption(), try await world.consumption(floor: 2)]
            #expect(found == [after, after] || found == [before, none], "\(operation)")
            let isImported = found[1] == after
            outcomes.insert(isImported)
            let states: [ImportListing.State] =
                isImported ? [hasFinished ? .complete : .interrupted] : replaces ? [.complete] : []
            #expect(try await world.listed().map(\.state) == states, "\(operation)")
            if !isImported { #expect(try await world.history() == (replaces ? [1, 1, 1, 1, 1] : [])) }

            _ = try await world.importer.run(new, replacing: old)
            #expect(try await world.listed().map(\.state) == [.complete])
            #expect(try await world.consumption() == after)
            #expect(try await world.history() == [3, 3, 3, 3])
            if hasFinished { break }
        }
        #expect(outcomes == [true, false])
    }

    @Test func `each reading of a long file is a key, under live readings and newer files`() async throws {
        let store = EnergyStore(client: cluster, logger: Logger(label: "imports"))
        let importer = Importer(cluster: cluster, target: target, settings: store.settings, logger: store.logger)
        func powers() async throws -> [Double?] {
            try await store.readings(floor: 1, limit: 5, untilMs: Self.time(hour: 1_001)).map(\.reading.kw)
        }
        let liveKey = EnergyKeys.reading(floor: 1, timestampMs: Self.time(hour: 999))
        let live = ReadingDocument(Reading(piano: 1, kw: 9, timestampMs: Self.time(hour: 999)))
        try await cluster.put(liveKey, live.encoded(), ttlMs: nil, consistency: .quorum)
        let older = try await importer.run(file(hours: 0...1_100, kw: 1))
        let short = try await importer.run(file(hours: 998...1_000, kw: 3))
        let newer = try await importer.run(file(hours: 900...998, kw: 2))
        #expect(cluster.keys(prefix: EnergyKeys.floorPrefix(1)).count == 1_101 + 1)
        #expect(try await powers() == [1, 3, 9, 2, 2])
        #expect(try await store.index(floor: 1) == (601...1_100).map { EnergyTime.text(Self.time(hour: $0)) })
        try await importer.undo(id: newer.id)
        #expect(try await powers() == [1, 3, 9, 3, 1])
        for id in [older.id, short.id] { try await importer.undo(id: id) }
        #expect(cluster.keys(prefix: "") == [liveKey.description])
    }

    @Test func `a batch of version 1 keeps every value`() throws {
        let stored = Array(#"{"values":"AQADAAUAAAAGAAkACwADAA0AAAAP","version":1}"#.utf8)
        let reading = Reading(
            piano: 1, kwh: 2, kw: -3, amp: 4, volt: 5, phases: [.init(kw: 6, volt: 7)], timestampMs: 1)
        for bytes in [stored, StoredJSON.encode(ReadingBatch([reading]))] {
            #expect(try ReadingBatch(storedBytes: bytes).readings(floor: 1, in: 0...1) == [reading])
        }
    }

    @Test func `an undo that dies at any step is finished by the next`() async throws {
        for operation in 0... {
            let world = ImporterTests()
            let id = try await world.importer.run(file(hours: 2...4, kw: 3)).id
            world.die(atOperation: operation)
            let hasFinished = (try? await world.importer.undo(id: id)) != nil
            world.cluster.setFault(nil)
            if !hasFinished {
                let isUndone = try await world.listed().map(\.state) == [.undoing]
                #expect(try await world.consumption(hours: 2..<4) == (isUndone ? [nil, nil] : [3, 3]))
                try await world.importer.undo(id: id)
            }
            #expect(world.cluster.keys(prefix: "").isEmpty)
            if hasFinished { break }
        }
    }

    @Test func `an import outlasts an outage and lost responses`() async throws {
        let writes = Mutex(0)
        cluster.setFault { operation in
            guard case .write = operation else { return nil }
            return writes.withLock {
                $0 += 1
                return (3..<9).contains($0) ? .fails(.noQuorum("away")) : $0.isMultiple(of: 3) ? .losesAnswer : nil
            }
        }
        #expect(try await importer.run(file(hours: 0...6, kw: 2)).document.isComplete)
        #expect(try await consumption() == [2, 2, 2, 2, 2, 2])
        #expect(try await history() == Array(repeating: 2, count: 8))
    }

    @Test(arguments: ["energy:imported:", EnergyKeys.floorPrefix(1)])
    func `an import that is undone while it runs leaves nothing`(heldPrefix: String) async throws {
        cluster.holdNextWrite(of: heldPrefix)
        let running = SideTask { try await importer.run(file(hours: 0...6, kw: 2)) }
        while !cluster.isHolding { await Task.yield() }
        let id = try #require(await catalog.documents(limit: 1).first?.id)
        try await importer.undo(id: id)
        cluster.letGo()
        #expect((try? await running.value) == nil)
        #expect(cluster.keys(prefix: "").isEmpty)
    }

    @Test func `a later import deletes what a dead one has staged`() async throws {
        let lost = file(hours: 0...6, kw: 2, floors: [2])
        var document = ImportDocument(id: "000000000001")
        document.stage(ImportRevision(id: document.id, fileName: "lost.csv", digest: "0", parts: lost.parts))
        let key = EnergyKeys.importDocument(id: document.id)
        try await cluster.put(key, StoredJSON.encode(document), ttlMs: nil, consistency: .quorum)
        let name = ImportMonth.Name(floor: 2, month: "2026-03", importID: document.id, revision: document.id)
        try await catalog.store([(name, ImportMonth())])
        _ = try await importer.run(file(hours: 0...1, kw: 1))
        #expect(!cluster.keys(prefix: "").contains { $0.contains(document.id) })
    }

    @Test func `a deleted floor leaves its import, and the file can be imported again`() async throws {
        let both = file(hours: 0...6, kw: 2, floors: [1, 2])
        _ = try await importer.run(both)
        try await catalog.remove(floor: 1)
        #expect(try await consumption(hours: 0..<1) + consumption(hours: 0..<1, floor: 2) == [nil, 2])
        #expect(try await listed().map { $0.floors.map(\.floor) } == [[2]])
        #expect(try await !importer.run(both).isRepeated)
        #expect(try await consumption(hours: 0..<1) == [2])
    }

    @Test func `a day takes any number of files with hours of their own`() async throws {
        for index in (Int64(0)..<72).reversed() {
            let ends = [0, 1].map {
                Reading(piano: 1, kwh: Double($0), timestampMs: Self.startMs + (index + $0) * 100_000)
            }
            _ = try await importer.run(file([ends]))
        }
        #expect(try await consumption(hours: 0..<2) == [36, 36])
    }

    @Test func `rows that are months apart count in a month that has none`() async throws {
        _ = try await importer.run(file(hours: -4_000...4_000, every: 8_000, kw: 2))
        for hours in [-1_000 ... -700, 800...1_100] { _ = try await importer.run(file(hours: hours, every: 12, kw: 5)) }
        #expect(try await consumption(hours: 0..<2) == [2, 2])
        #expect(try await consumption(hours: 900..<902) == [5, 5])
    }

    @Test func `the time between two files of power is integrated`() async throws {
        for minutes in [60..<121, 0..<60] {
            var power = file([
                minutes.map {
                    Reading(
                        piano: 1, kwh: Double($0 - minutes.lowerBound) / 10, kw: 6,
                        timestampMs: Self.startMs + Int64($0) * 60_000)
                }
            ])
            power.isFromPower = true
            _ = try await importer.run(power)
        }
        #expect(try await consumption(hours: 0..<2) == [6, 6])
    }

    @Test func `a summed register continues the floor's newest reading`() async throws {
        for hours in [0...2, 2...4] { _ = try await importer.run(file(hours: hours, kw: 2)) }
        #expect(target.evaluated.withLock { $0.map(\.kwh) } == [0, 2, 4, 4, 6, 8])
    }

    /// The keys of an import of floor 1 that draws 2 kW and exports 1 kW for six hours, over a live reading.
    @Test func `an import of version 1 opens whole, and one of a later version is refused`() async throws {
        let fixture = URL(filePath: #filePath).appending(path: "../../../Process/Released/energy-imports-1.json")
            .standardized
        let keys = try JSONDecoder().decode([String: String].self, from: Data(contentsOf: fixture))
        for (key, value) in keys {
            try await cluster.put(Key(key), Array(value.utf8), ttlMs: nil, consistency: .quorum)
        }
        #expect(try await consumption() == [2, 2, 2, 2, 2, 2])
        let listing = try #require(await listed().first)
        #expect(listing.state == .complete && listing.floors.map { [$0.kwh, $0.exportedKwh] } == [[12, 6]])
        let retention = Array(try #require(keys[HistoryRetention.key.description]).utf8)
        #expect(try HistoryRetention.decode(retention, at: HistoryRetention.key).ttlMs == 86_400_000)
        try await importer.undo(id: listing.id)
        #expect(try await history() == [9])

        let key = EnergyKeys.importDocument(id: listing.id)
        let later = try #require(keys[key.description]).replacing(#""version":1"#, with: #""version":2"#)
        try await cluster.put(key, Array(later.utf8), ttlMs: nil, consistency: .quorum)
        await #expect(throws: ClientError.laterVersion(key)) { try await listed() }
    }
}
