import ApplicationKit
import EnergyGuardRules
import JSON
import StormoClient
import Testing
import Wire

@testable import EnergyGuard

@Suite struct IngestTests {
    /// 2024-05-19T12:00:00Z.
    private let now: Int64 = 1_716_120_000_000

    private func record(_ piano: Int, second: Int64, kw: Double = 5) throws -> [UInt8] {
        let reading = Reading(piano: piano, kwh: 1, kw: kw, amp: 1, volt: 230, timestampMs: now + second * 1_000)
        return ReadingDocument(reading).encoded()
    }

    private func plan(_ values: [[UInt8]]) -> IngestPlan {
        IngestPlan(values: values, nowMs: now, limits: ReadingLimits())
    }

    @Test func latestIsTheNewestByTimeNotTheLastToCome() throws {
        let plan = plan([
            try record(1, second: -60), try record(2, second: -50), try record(1, second: -30),
            try record(1, second: -40),
        ])
        #expect(plan.readings.count == 4)
        #expect(plan.newest.map(\.reading.piano) == [1, 2])
        #expect(plan.newest.map(\.reading.timestampMs) == [now - 30_000, now - 50_000])
    }

    @Test func aStampFromTheFutureCountsWhenItWasReceived() throws {
        let values = [
            try record(1, second: 200, kw: 1), try record(1, second: 201, kw: 2), try record(1, second: -5, kw: 3),
        ]
        let plan = IngestPlan(
            values: values, receivedMs: [now - 10_000, now - 10_000, now], nowMs: now, limits: ReadingLimits())
        #expect(plan.readings.map(\.timestampMs) == [now - 10_000, now - 9_999, now - 5_000])
        #expect(plan.newest.map(\.reading.kw) == [3])
    }

    @Test func theSameMomentTwiceIsOneKey() throws {
        let plan = plan([
            try record(1, second: -60, kw: 1), try record(2, second: -60, kw: 2), try record(1, second: -60, kw: 3),
        ])
        #expect(plan.readings.map(\.kw) == [3, 2])
        #expect(plan.newest.map(\.reading.kw) == [3, 2])
        #expect(plan.duplicates == 1)
    }

    @Test func whatIsNoReadingIsNamedAndTheRestGoesOn() throws {
        let plan = plan([
            Array("not json".utf8), try record(1, second: 0), Array(#"{"piano":1}"#.utf8), try record(1, second: 3_600),
            [],
        ])
        #expect(plan.readings.count == 1)
        #expect(plan.dead.map(\.index) == [0, 2, 3, 4])
        #expect(plan.dead[0].reason.hasPrefix("not JSON"))
        #expect(plan.dead[1].reason.contains("timestamp: is missing"))
        #expect(plan.dead[2].reason.contains("timestamp"))
    }

    @Test func whatIsNoReadingBecomesADeadLetterThatCanBeReplayed() throws {
        let values = [try record(1, second: 0), Array("not json".utf8)]
        let records = values.enumerated().map { index, value in
            PositionedRecord(
                position: RecordPosition(partition: 3, offset: Offset(40 + index)),
                record: Record(
                    key: Array("1".utf8), value: value, headers: [.init(name: "trace", value: [1])], timestampMs: 5))
        }
        let plan = plan(values)
        let letters = DeadReadings.letters(plan.dead, of: records, group: "g")
        let letter = try #require(letters.first.flatMap { DeadLetter($0) })
        #expect(letters.count == 1 && letter.topic == EnergyTopics.readings && letter.group == "g")
        #expect(letter.position == RecordPosition(partition: 3, offset: 41) && letter.attempts == 1)
        #expect(letter.reason.hasPrefix("not JSON"))
        #expect(DeadLetter.original(of: letters[0]) == records[1].record)
    }

    @Test func latestNeverGoesBack() {
        var cache = LatestCache(floorsMax: 10)
        let first = Ballot(time: HybridTime(1), node: NodeID(1))
        #expect(cache.step(floor: 1, timestampMs: 100, receivedMs: 1_000, nowMs: 1_000) == .write(.absent))
        cache.note(floor: 1, LatestCache.Entry(timestampMs: 100, version: first))
        #expect(cache.step(floor: 1, timestampMs: 99, receivedMs: 1_000, nowMs: 1_000) == .skip)
        #expect(cache.step(floor: 1, timestampMs: 100, receivedMs: 1_000, nowMs: 1_000) == .skip)
        #expect(cache.step(floor: 1, timestampMs: 101, receivedMs: 1_000, nowMs: 1_000) == .write(.version(first)))
        cache.note(floor: 1, nil)
        #expect(cache.step(floor: 1, timestampMs: 1, receivedMs: 1_000, nowMs: 1_000) == .write(.absent))
        // A stamp from the future gives way to the next correct one.
        cache.note(floor: 1, LatestCache.Entry(timestampMs: 1_290, version: first))
        #expect(cache.step(floor: 1, timestampMs: 1_010, receivedMs: 1_020, nowMs: 1_020) == .write(.version(first)))
    }

    @Test func latestFollowsAClockThatWasSetBack() {
        let version = Ballot(time: HybridTime(1), node: NodeID(1))
        func steps(everyMs: Int64) -> [LatestCache.Step] {
            var cache = LatestCache(floorsMax: 10)
            cache.note(floor: 1, LatestCache.Entry(timestampMs: 4_000_000, version: version))
            return (1...4).map { number in
                // An hour early, ten seconds after each other.
                cache.step(
                    floor: 1, timestampMs: 400_000 + number * 10_000, receivedMs: 4_000_000 + number * everyMs,
                    nowMs: 5_000_000)
            }
        }
        #expect(steps(everyMs: 10_000).prefix(3) == [.skip, .skip, .write(.version(version))])
        #expect(steps(everyMs: 10) == [.skip, .skip, .skip, .skip], "a backlog comes faster")
    }

    @Test func theMemoryOfLatestIsBounded() {
        var cache = LatestCache(floorsMax: 2)
        let version = Ballot(time: HybridTime(1), node: NodeID(1))
        for floor in 1...3 { cache.note(floor: floor, LatestCache.Entry(timestampMs: 5, version: version)) }
        #expect(cache.overflows == 1)
        #expect(cache.step(floor: 1, timestampMs: 1, receivedMs: 1_000, nowMs: 1_000) == .write(.absent))
        #expect(cache.step(floor: 3, timestampMs: 1, receivedMs: 1_000, nowMs: 1_000) == .skip)
    }

    @Test func manyFloorsShareAPage() throws {
        var page = LatestPage()
        let reading = Reading(piano: 20_007, kwh: 1_000.25, kw: -1.8, amp: 7.5, volt: 229.9, timestampMs: now + 1)
        page[floor: 20_007] = reading
        page[floor: 20_011] = Reading(piano: 20_011, kwh: 0, kw: 1e-7, amp: 0, volt: 0, timestampMs: now)
        let read = try LatestPage(storedBytes: page.storedBytes())
        #expect(read == page && read[floor: 20_007] == reading && read[floor: 20_008] == nil)
        #expect(Set((20_000..<21_000).map { EnergyKeys.latestPage(floor: $0) }).count == 8)
        #expect(EnergyKeys.latestPage(floor: 20_999) != EnergyKeys.latestPage(floor: 21_000))
        for damaged in ["", "[]", #"{"readings":[[1,2]]}"#, #"{"readings":[[1,2,3,4,5,"now"]]}"#] {
            #expect(throws: EnergyInputError.self) { try LatestPage(storedBytes: Array(damaged.utf8)) }
        }
    }

    @Test func keptFloorsAreTheFirstSeenAndThoseWithLowNumbers() throws {
        var kept = KeptFloors([5, 1])
        let grew = kept.add([9, 1, 3, 7], most: 4)
        #expect(grew)
        #expect(kept.floors == [1, 3, 5, 9])
        let grewBeyond = kept.add([7, 8], most: 4)
        #expect(!grewBeyond)
        #expect(kept.contains(9) && !kept.contains(7))
        let grewByALowNumber = kept.add([7, 4], most: 4)
        #expect(grewByALowNumber && kept.floors == [1, 3, 4, 5, 9])
        #expect(try JSONDocument.decode(KeptFloors.self, from: JSONDocument.encode(kept)) == kept)
    }
}

@Suite struct NotificationTests {
    private func alert(_ piano: Int, second: Int64, read: Bool = false) -> AlertDocument {
        var document = AlertDocument(
            Alert(piano: piano, type: .kwOver, value: 11, threshold: 10, severity: .info, timestampMs: second * 1_000))
        document.read = read
        return document
    }

    @Test func newestFirstAndOnlyWhatIsKept() {
        let alerts = [
            alert(1, second: 10), alert(2, second: 30, read: true), alert(1, second: 20), alert(3, second: 30),
        ]
        func ids(limit: Int = 10, kept: Int = 10, since: Int64? = nil, unread: Bool? = nil) -> [String] {
            NotificationList.select(
                alerts, kept: kept, limit: limit, NotificationFilter(sinceMs: since, unread: unread)
            ).map(\.id)
        }
        #expect(ids() == ["2:30:kw_over", "3:30:kw_over", "1:20:kw_over", "1:10:kw_over"])
        #expect(ids(limit: 2) == ["2:30:kw_over", "3:30:kw_over"])
        #expect(ids(since: 20_000) == ["2:30:kw_over", "3:30:kw_over", "1:20:kw_over"])
        #expect(ids(unread: true) == ["3:30:kw_over", "1:20:kw_over", "1:10:kw_over"])
        #expect(ids(unread: false) == ["2:30:kw_over"])
        // What is beyond the newest kept is not there, whatever is asked.
        #expect(ids(kept: 3, unread: true) == ["3:30:kw_over", "1:20:kw_over"])
    }

    @Test func theSurplusIsTheOldest() {
        let alerts = [alert(1, second: 10), alert(2, second: 30), alert(1, second: 20), alert(3, second: 30)]
        let divided = NotificationList.divided(alerts, kept: 3)
        #expect(divided.surplus.map(\.id) == ["1:10:kw_over"])
        #expect(divided.kept.map(\.id) == ["2:30:kw_over", "3:30:kw_over", "1:20:kw_over"])
        #expect(NotificationList.divided(alerts, kept: 4).surplus.isEmpty)
        #expect(NotificationList.divided(alerts, kept: 1, lasting: 3).surplus.isEmpty, "all of them last")
        let over = alerts.map { $0.resolved(atMs: 40_000) }
        #expect(NotificationList.divided(over, kept: 1, lasting: 3).kept.count == 1)
    }

    @Test func silentMetersLeaveRoomForAllElse() {
        var over = alert(8, second: 99)
        over.state = .resolved
        let silent = (10..<20).map { piano in
            AlertDocument(
                Alert(piano: piano, type: .noData, value: 90, threshold: 60, severity: .warning, timestampMs: 50_000))
        }
        let kept = NotificationList.newest([over] + silent + [alert(7, second: 1)], kept: 3)
        #expect(kept.map(\.id) == ["8:99:kw_over", "10:50:no_data", "7:1:kw_over"])
        // What is over is found, however much lasts; and what lasts, however much there is of it.
        let lasting = (20..<40).map { alert($0, second: 2) }
        let all = NotificationList.newest([over] + silent + lasting, kept: 2, lasting: 24)
        #expect(all.first?.id == "8:99:kw_over" && all.count == 26)
        #expect(all.count { $0.type == "no_data" } == 5)
        // Meters that are back do not push out the overloads from before the outage.
        let ended = (silent + lasting.prefix(3)).map { $0.resolved(atMs: 60_000) }
        #expect(NotificationList.newest(ended, kept: 5).map(\.piano) == [10, 11, 20, 21, 22])
    }

    @Test func theNewestAreFoundPageByPage() {
        // In the order of their keys: by floor, not by time.
        let alerts = (0..<50).map { alert($0, second: Int64($0 * 37 % 50)) }
        var newest: [AlertDocument] = []
        for start in stride(from: 0, to: alerts.count, by: 7) {
            newest = NotificationList.newest(newest + alerts[start..<min(start + 7, 50)], kept: 5)
        }
        #expect(newest.map(\.timestampMs) == [49_000, 48_000, 47_000, 46_000, 45_000])
    }

    @Test func equalAlertsWithinTheWindowAreOne() {
        let last = LastAlert(id: "1:100:kw_over", timestampMs: 100_000)
        func decide(_ second: Int64, last: LastAlert? = last) -> LastAlert.Decision {
            LastAlert.decide(
                id: "1:\(second):kw_over", timestampMs: second * 1_000, last: last, windowMs: 60_000)
        }
        #expect(decide(100, last: nil) == .accept)
        #expect(decide(100) == .again)
        #expect(decide(159) == .suppress)
        #expect(decide(160) == .accept)
        // Reports come in any order.
        #expect(decide(41) == .suppress)
        #expect(decide(40) == .accept)
    }

    @Test func theSurplusIsRemovedAtFirstAndThenEveryFewAlerts() {
        let counter = RaisedCounter()
        #expect(counter.add(1, every: 3, pauseMs: 1_000, nowMs: 0))
        #expect(
            [1, 1, 1, 1].map { counter.add($0, every: 3, pauseMs: 1_000, nowMs: 1_000) } == [false, false, true, false])
        // Many at once are removed together.
        #expect([3, 1].map { counter.add($0, every: 3, pauseMs: 1_000, nowMs: 1_999) } == [false, false])
        #expect(counter.add(1, every: 3, pauseMs: 1_000, nowMs: 2_000))
    }
}

@Suite struct OutgoingTests {
    private func readings(_ range: Range<Int64>) -> [Reading] {
        range.map { Reading(piano: 1, kwh: 0, kw: 0, amp: 0, volt: 0, timestampMs: $0) }
    }

    @Test func theOldestGoFirstWhenTheBufferIsFull() {
        var buffer = OutgoingBuffer(most: 5)
        buffer.append(readings(0..<4))
        #expect(buffer.room == 1)
        buffer.append(readings(4..<8))
        #expect(buffer.dropped == 3)
        #expect(buffer.first(10).map(\.timestampMs) == [3, 4, 5, 6, 7])
    }

    @Test func whatWasPublishedIsRemovedAndNothingElse() {
        var buffer = OutgoingBuffer(most: 5)
        buffer.append(readings(0..<5))
        let before = buffer.dropped
        let batch = buffer.first(3)
        // Two readings are dropped while the batch of three is on its way.
        buffer.append(readings(5..<7))
        buffer.remove(batch, droppedBefore: before)
        #expect(buffer.first(10).map(\.timestampMs) == [3, 4, 5, 6])
        buffer.append(readings(7..<12))
        #expect(buffer.first(10).map(\.timestampMs) == [7, 8, 9, 10, 11])
        buffer.remove(batch, droppedBefore: before)
        #expect(buffer.count == 5)
    }

    @Test func resultsComeInTheOrderOfTheItems() async throws {
        let results = try await pipelined(Array(0..<200), inFlightMax: 7) { item throws(ClientError) in
            if item % 3 == 0 { await Task.yield() }
            return item * 2
        }
        #expect(results == (0..<200).map { $0 * 2 })
        let none = try await pipelined([Int](), inFlightMax: 7) { item throws(ClientError) in item }
        #expect(none == [])
    }

    @Test func theFirstFailureIsThrown() async {
        await #expect(throws: ClientError.noQuorum("7")) {
            try await pipelined(Array(0..<20), inFlightMax: 1) { item throws(ClientError) in
                if item == 7 { throw .noQuorum("7") }
                return item
            }
        }
    }
}
