import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// What a full disk does to a node: it takes no writes and says why, it reads, and it goes on by itself.
@Suite(.timeLimit(.minutes(2)), .enabled(if: SmallDisk.isPossible, "mounting needs the right to"))
struct FullDiskTests {
    private func open(_ disk: SmallDisk) throws -> TestEngine {
        try TestEngine(disk.directory) {
            $0.journalSegmentBytes = 256 << 10
            $0.journalFirstSegmentBytes = 256 << 10
            $0.journalSegmentsMax = 2
        }
    }

    @Test func withoutRoomForTheDatabaseNothingAcknowledgedIsLost() throws {
        let disk = try #require(SmallDisk(bytes: 4 << 20))
        let test = try open(disk)
        let values = (0..<200).map { noise(500, seed: $0) }
        // Short values, so that their successors do not fit into the space that they leave.
        for number in 0..<200 { test.apply(.register(Key("k\(number)"), state(1, "old"))) }
        test.drain()
        try disk.fill()
        // The journal has its room already.
        for number in 0..<200 { test.apply(.register(Key("k\(number)"), state(2, values[number]))) }
        test.apply(.fact(.peers, [7]))
        test.settle()
        test.engine.flush()
        test.until { test.engine.readOnlyReason != nil }
        let failures = test.engine.statistics[storage: "flush_failures_total"]
        test.until { test.engine.statistics[storage: "flush_failures_total"] > failures + 2 }
        #expect(try #require(test.engine.readOnlyReason).contains("full"))
        #expect(test.engine.damage == nil)
        #expect(try test.value("k7") == values[7])
        // A crash now loses nothing.
        let crashed = try TestEngine(try disk.directory.copy())
        #expect(try crashed.value("k7") == values[7])
        try crashed.engine.close()
        disk.empty()
        test.until { test.engine.readOnlyReason == nil && !test.engine.isFlushing }
        try test.engine.close()
        let again = try open(disk)
        for number in 0..<200 { #expect(try again.value("k\(number)") == values[number]) }
        #expect(again.engine.fact(.peers) == [7])
        try again.engine.close()
    }

    @Test func withoutRoomForALogNothingAcknowledgedIsLost() throws {
        let disk = try #require(SmallDisk(bytes: 4 << 20))
        let test = try open(disk)
        test.apply(.log(partition, facts()), .append(partition, [try batch(0, 5)]))
        test.drain()
        try disk.fill()
        let large = try batch(5, 100, bytes: 1_000)
        test.apply(.append(partition, [large]))
        test.settle()
        test.engine.flush()
        test.until { test.engine.readOnlyReason != nil }
        #expect(try #require(test.engine.readOnlyReason).contains("full"))
        #expect(try test.offsets(from: 0) == [0, 5])
        disk.empty()
        test.until { test.engine.readOnlyReason == nil && !test.engine.isFlushing }
        try test.engine.close()
        let again = try open(disk)
        #expect(try again.engine.batches(partition, from: 5, limit: .max, bytesMax: 1 << 20) == [large])
        try again.engine.close()
    }

    @Test func withoutRoomForAJournalSegmentNothingAcknowledgedIsLost() throws {
        let disk = try #require(SmallDisk(bytes: 4 << 20))
        let test = try open(disk)
        try disk.fill()
        let value = String(repeating: "v", count: 1_000)
        for number in 0..<600 {
            test.apply(.register(Key("k\(number)"), state(1, value)))
            test.engine.commit()
        }
        test.until { test.engine.readOnlyReason != nil && test.engine.backlogBytes > 0 }
        #expect(try #require(test.engine.readOnlyReason).contains("full"))
        let durable = test.durable
        #expect(durable < 600)
        let crashed = try TestEngine(try disk.directory.copy())
        for number in 0..<Int(durable) { #expect(try crashed.value("k\(number)") == value) }
        try crashed.engine.close()
        disk.empty()
        test.settle()
        test.drain()
        // The background learns of the room at its next attempt.
        test.until { test.engine.readOnlyReason == nil && test.engine.backlogBytes == 0 }
        try test.engine.close()
        let again = try open(disk)
        for number in 0..<600 { #expect(try again.value("k\(number)") == value) }
        try again.engine.close()
    }
}
