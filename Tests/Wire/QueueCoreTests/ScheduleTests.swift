import Foundation
import QueueCore
import Testing
import Wire

/// Cron times, missed times, and the stored forms of timers.
struct ScheduleTests {
    private let record = Record(key: [1], value: [2], headers: [.init(name: "h", value: [3])], timestampMs: 4)

    private func ms(_ minute: some StringProtocol) throws -> UInt64 {
        try #require(Timestamp.milliseconds(rfc3339: "\(minute):00Z"))
    }

    private func schedule(_ cron: String, in zone: String = "UTC", _ missed: StoredSchedule.Missed = .one, from: UInt64)
        throws -> StoredSchedule
    {
        let file = zone == "UTC" ? [] : Array(try Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/\(zone)")))
        return try StoredSchedule(
            topic: "t", cron: cron, zoneName: zone, zoneFile: file, missed: missed, record: record, doneMs: from)
    }

    /// The first time of a row is the start, and all are in UTC.
    @Test func `a schedule from clocks that were ahead may begin earlier only until it has fired`() throws {
        var hourly = try schedule("@hourly", from: 36_000_500)
        #expect(hourly.mayRewind(toMs: 30_000_000) && !hourly.mayRewind(toMs: 35_990_000))
        #expect(hourly.fire(atMs: 39_600_100).records.count == 1)
        #expect(!hourly.mayRewind(toMs: 30_000_000))
    }

    @Test(arguments: [
        ("*/20 9-17/8 * * MON-fri", "UTC", "2026-01-02T17:20 2026-01-02T17:40 2026-01-05T09:00"),
        ("0 0 13 * 5", "UTC", "2026-01-08T00:00 2026-01-09T00:00 2026-01-13T00:00 2026-01-16T00:00"),
        ("0 0 */2 * 7", "UTC", "2026-01-01T00:00 2026-01-11T00:00 2026-01-25T00:00"),
        ("0 0 * * sat-sun", "UTC", "2026-01-01T00:00 2026-01-03T00:00 2026-01-04T00:00 2026-01-10T00:00"),
        ("0 0 29 feb *", "UTC", "2096-03-01T00:00 2104-02-29T00:00"),
        ("@monthly", "Asia/Kathmandu", "2026-01-01T00:00 2026-01-31T18:15"),
        ("15,30 2 * * *", "Europe/Rome", "2026-03-28T12:00 2026-03-29T01:00 2026-03-30T00:15"),
        ("30 2 * * *", "Europe/Rome", "2026-10-24T12:00 2026-10-25T00:30 2026-10-26T01:30"),
        ("30 2 * * *", "Europe/Rome", "2026-10-25T01:10 2026-10-26T01:30"),
        ("*/30 * * * *", "Europe/Rome", "2026-10-25T00:00 2026-10-25T00:30 2026-10-25T02:00"),
        ("0 12 * * *", "Pacific/Apia", "2011-12-29T22:00 2011-12-30T10:00 2011-12-30T22:00"),
    ])
    func `times follow the zone's clocks`(cron: String, zone: String, times: String) throws {
        let times = try times.split(separator: " ").map(ms)
        let stored = try StoredSchedule(schedule(cron, in: zone, from: times[0]).encoded())
        #expect(Array(stored.times.prefix(times.count - 1)) == Array(times.dropFirst()))
    }

    @Test(arguments: [
        ("", "5 fields"), ("0 0 0 * * *", "found 6"), ("60 * * * *", "minute"), ("*/0 * * * *", "step"),
        ("*/90 * * * *", "step"), ("0 22-2 * * *", "ascending"), ("0 0 L * *", "day of month"),
        ("1,,2 * * * *", "minute"),
        ("0 0 * * 1#2", "day of week"), ("0 0 31 apr,jun *", "never"), ("+1 * * * *", "minute"),
    ])
    func `a bad expression names its cause`(text: String, cause: String) {
        #expect(#expect(throws: ScheduleFault.self) { try CronExpression(text) }?.detail.contains(cause) == true)
    }

    @Test func `missed times fire by the policy, and only once`() throws {
        let hour: UInt64 = 3_600_000
        func hours(_ missed: StoredSchedule.Missed, atMs: UInt64) throws -> [UInt64] {
            var stored = try schedule("@hourly", missed, from: 0)
            return (0..<4).flatMap { _ in stored.fire(atMs: atMs).records }.map { $0.timestampMs / hour }
        }
        #expect(try hours(.all, atMs: hour - 1) == [])
        #expect(try hours(.all, atMs: 250 * hour) == Array(1...250))
        #expect(try hours(.one, atMs: 90_001 * hour - 1) == [90_000])
        #expect(try hours(.skip, atMs: 3 * hour + 59_999) == [3])
        #expect(try hours(.skip, atMs: 3 * hour + 60_000) == [])
    }

    @Test func `a replacement keeps a due time and repeats none`() throws {
        let old = try schedule("* * * * *", from: 120_000)
        for (cron, nowMs, nextMs) in [("* * * * *", 180_001, 180_000), ("*/2 * * * *", 119_999, 240_000)] {
            var new = try schedule(cron, from: UInt64(nowMs))
            new.succeed(old)
            #expect(new.nextMs == UInt64(nextMs))
        }
    }

    @Test func `version 1 of the stored forms stays as it is`() throws {
        func bytes(_ text: String) throws -> [UInt8] { Array(try #require(Data(base64Encoded: text))) }
        let waiting = try bytes(
            "AQEBBQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA2sxEAAAAAAAAAAAAAAAAAAAAAAABAAAABAAAAAAAAAABHAAAABkAAAAiBAABAFABAAAAAQUAsAIBAAEAaAEAAAAD"
        )
        let cron = try bytes(
            "AQYAAAAAAAAAAQB0BgBAZGFpbHkDAFVUQwAAAAADAAAAAAAAAAAAAAAAAAAAAAAAAADazEQAAAAAAAAAAAAAAAAAAAAAAAEAAAAEAAAAAAAAAAEcAAAAGQAAACIEAAEAUAEAAAABBQCwAgEAAQBoAQAAAAM="
        )
        let expected = WaitingRecord(record, partition: 5, hasPointer: true)
        // Another version of LZ4 may compress the batch differently, so only the reading is pinned.
        #expect(try WaitingRecord(waiting) == expected && WaitingRecord(expected.encoded()) == expected)
        #expect(try StoredSchedule(cron).encoded() == schedule("@daily", .all, from: 6).encoded())
        for count in 0..<cron.count { #expect(throws: WireError.self) { try StoredSchedule(Array(cron[..<count])) } }
        var delay = waiting
        delay[15] = 2
        #expect(try WaitingRecord(delay) == WaitingRecord(record, partition: 5, hasPointer: true, basis: .delay))
        #expect(throws: WireError.self) { try WaitingRecord([2] + waiting.dropFirst()) }
        let id = TimerID(topic: "t", "a#/b")
        let key = try id.key(pointedTo: [1, 2, 1, 0, 0, 0, 0, 0, 0])
        #expect(id.pointer == .system("timer-id/t#a#/b") && key == .system("timer/at/t#0000000000000102/a#/b"))
        #expect(TimerKey(key) == .record(topic: "t", dueMs: 258, id: "a#/b"))
        #expect(TimerKey.schedule("s").key == .system("timer/cron/s#"))
        #expect(TimerID(topic: "t", dueMs: 258, nonce: 3).text == "000000000102-0000000000000003")
    }
}
