import Testing
import Wire

@testable import NodeCore

/// Catching up takes at most half of a disk, however slow it is, so that live writes are never starved.
@Suite struct CatchUpPaceTests {
    private let partition = PartitionID(topic: TopicID(1), index: 0)

    /// Bytes that a disk which takes `bytesPerMs` is given within ten seconds, and the longest time it worked on one chunk.
    /// Each chunk and its answer are under way for `roundTripMs` besides.
    private func run(bytesPerMs: Int, roundTripMs: UInt64 = 0) -> (bytes: Int, busyMs: UInt64, longestMs: UInt64) {
        var pace = CatchUpPace()
        var end: Offset = 0
        var result: (bytes: Int, busyMs: UInt64, longestMs: UInt64) = (0, 0, 0)
        var nowMs: UInt64 = 1_000
        while nowMs < 11_000 {
            guard pace.maySend(nowMs: nowMs, patienceMs: 60_000) else {
                nowMs += 1
                continue
            }
            end += 1
            pace.sent(partition, end: end, nowMs: nowMs)
            let maySend = pace.maySend(nowMs: nowMs, patienceMs: 60_000)
            #expect(!maySend, "two chunks are on their way at a time")
            let tookMs = UInt64(max(1, pace.chunkBytes / bytesPerMs))
            result.bytes += pace.chunkBytes
            result.busyMs += tookMs
            result.longestMs = max(result.longestMs, tookMs)
            nowMs += tookMs + roundTripMs
            pace.acknowledged(partition, end: end, nowMs: nowMs, bytesMax: 1 << 20)
        }
        return result
    }

    @Test(arguments: [1 << 10, 4 << 10, 64 << 10, 1 << 20])
    func leavesHalfOfTheDisk(bytesPerMs: Int) {
        let result = run(bytesPerMs: bytesPerMs)
        #expect(result.busyMs <= 5_200)
        #expect(result.bytes >= bytesPerMs * 3_000, "the disk has time left that is not used")
        #expect(result.longestMs <= 70, "live writes wait too long behind one chunk")
    }

    /// What takes long because it is far is no reason to send less.
    @Test func aLongWayCostsLittle() {
        let result = run(bytesPerMs: 64 << 10, roundTripMs: 200)
        #expect(result.bytes >= 10 << 20)
        #expect(result.longestMs <= 70)
    }

    /// A disk that others have taken is no long way, however long they have it.
    @Test func aBusyDiskIsNotTakenForALongWay() {
        var pace = CatchUpPace()
        var nowMs: UInt64 = 1_000
        func pass(_ end: Offset, tookMs: UInt64) {
            while !pace.maySend(nowMs: nowMs, patienceMs: 60_000) { nowMs += 1 }
            pace.sent(partition, end: end, nowMs: nowMs)
            nowMs += tookMs
            pace.acknowledged(partition, end: end, nowMs: nowMs, bytesMax: 1 << 20)
        }
        for end in 1...10 { pass(Offset(end), tookMs: 2) }
        #expect(pace.chunkBytes == 1 << 20)
        for end in 11...30 { pass(Offset(end), tookMs: 400) }
        #expect(pace.chunkBytes == 16 << 10)
    }

    @Test func `small partitions share a chunk, and a large one has it alone`() {
        var pace = CatchUpPace()
        let other = PartitionID(topic: TopicID(1), index: 1)
        pace.sent(partition, end: 1, bytes: 100, nowMs: 0)
        #expect(pace.room(for: other, nowMs: 0) == pace.chunkBytes - 100)
        #expect(pace.room(for: other, nowMs: 1) == nil)
        pace.sent(other, end: 1, bytes: pace.chunkBytes / 2, nowMs: 0)
        #expect(pace.room(for: partition, nowMs: 0) == nil)
    }

    @Test func goesOnAfterAChunkWasLost() {
        var pace = CatchUpPace()
        pace.sent(partition, end: 1, nowMs: 0)
        let early = pace.maySend(nowMs: 999, patienceMs: 1_000)
        #expect(!early)
        let atRest = pace.maySend(nowMs: 1_000, patienceMs: 1_000)
        #expect(!atRest, "it rests as after any slow chunk")
        let after = pace.maySend(nowMs: 2_000, patienceMs: 1_000)
        #expect(after)
    }
}
