import StormoClient
import Testing
import Wire

@testable import Gateway

struct RecentAttemptsTests {
    private static func entry(key: UInt8?, value: UInt8) -> AttemptEntry {
        AttemptEntry(Record(key: key.map { [$0] }, value: [value], timestampMs: 1), topicHash: 7)
    }

    private static func results(_ count: Int) -> [AttemptResult] {
        (0..<count).map { .appended(RecordPosition(partition: 0, offset: Offset($0))) }
    }

    @Test func `a rank counts the earlier records with the same key, and other content finds nothing`() {
        var recent = RecentAttempts(bytesMax: 1 << 20)
        let entries = [(1, 1), (nil, 1), (1, 1), (1, 2)].map { Self.entry(key: $0, value: $1) }
        let results = Self.results(4)
        _ = recent.begin(9, entries, nowMs: 0)
        #expect(recent.lookUp(9, entries, rank: nil) == .running)
        recent.finish(9, results)
        let isNew = recent.begin(9, [], nowMs: 0)
        #expect(!isNew)
        #expect(recent.lookUp(9, entries, rank: nil) == .finished(results))
        for (index, rank) in [0, 0, 1, 2].enumerated() {
            #expect(recent.lookUp(9, [entries[index]], rank: rank) == .finished([results[index]]))
        }
        #expect(recent.lookUp(9, [entries[0]], rank: 2) == .missing)
        #expect(recent.lookUp(9, [entries[1]], rank: 1) == .missing)
        #expect(recent.lookUp(9, [entries[0]], rank: nil) == .missing)
        #expect(recent.lookUp(8, entries, rank: nil) == .missing)
    }

    @Test func `the oldest attempts are forgotten beyond the bounds of memory and age`() {
        var recent = RecentAttempts(bytesMax: 20_000)
        func entries(_ id: UInt64) -> [AttemptEntry] {
            (0...UInt8(id * 7 % 40)).map { Self.entry(key: nil, value: $0) }
        }
        for id in 1...UInt64(500) {
            _ = recent.begin(id, entries(id), nowMs: id)
            recent.finish(id, Self.results(entries(id).count))
            #expect(recent.bytes <= 20_000)
        }
        let kept = (1...UInt64(500)).filter { recent.lookUp($0, entries($0), rank: nil) != .missing }
        #expect(kept.count > 5 && kept == Array(501 - UInt64(kept.count)...500))
        _ = recent.begin(501, entries(501), nowMs: 500 + RecentAttempts.ageMsMax)
        #expect((1...UInt64(501)).filter { recent.lookUp($0, entries($0), rank: nil) != .missing } == [500, 501])
    }

    @Test func `only a refusal counts as unchanged`() {
        let errors: [ClientError] = [
            .noQuorum(""), .refused(.boundPassed, ""), .outcomeUnknown(""), .refused(.internalError, ""),
        ]
        #expect(errors.map { AttemptResult(.failure($0)) } == [.unchanged, .unchanged, .unknown, .unknown])
    }
}
