import EnergyGuardRules
import Foundation
import Testing
import Wire

@testable import EnergyGuard

/// What was used in the hours, days and months of a building's calendar.
@Suite struct ConsumptionTests {
    private func zone(_ name: String) throws -> CivilZone {
        let file = try Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/\(name)"))
        return try #require(CivilZone(name: name, file: Array(file)))
    }

    private func ms(_ text: String) throws -> Int64 {
        let date = try #require(ISO8601DateFormatter().date(from: text))
        return Int64(date.timeIntervalSince1970) * 1_000
    }

    @Test func theFirstAndTheLastQuarterCount() throws {
        let first = try ms("2024-05-06T10:02:00Z")
        var meter = QuarterMeter(atMs: first, usedKwh: 0)
        var quarters = (1...19).flatMap { meter.pass(atMs: first + $0 * 60_000, usedKwh: Double($0)) }
        #expect(quarters == [QuarterEnergy(startMs: first - 120_000, kwh: 13, quality: .partial)])
        quarters += meter.current.map { [$0] } ?? []
        let hours = Consumption.list(quarters, by: .hour, fromMs: first, toMs: first + 1, zone: .utc)
        #expect(hours.map(\.kwh) == [19] && hours.map(\.isComplete) == [false])
    }

    @Test func aBacklogReplacesWhatWasEstimated() throws {
        let start = try ms("2024-05-06T00:00:00Z")
        func reading(_ minute: Int64) -> Reading {
            // Two kilowatts by day, none before eight.
            let kwh = 100 + Double(max(0, minute - 480)) / 30
            return Reading(piano: 1, kwh: kwh, kw: 2, amp: 9, volt: 230, timestampMs: start + minute * 60_000)
        }
        var engine = AlertEngine()
        var known = ConsumptionQuarters()
        var meter: QuarterMeter?
        func take(_ minute: Int64, receivedAt: Int64) {
            let nowMs = start + receivedAt * 60_000
            let found = engine.handle(reading(minute), receivedMs: nowMs, rules: BuildingRules(), nowMs: nowMs)
            if let seen = found.observation {
                if meter == nil { meter = QuarterMeter(atMs: seen.timestampMs, usedKwh: seen.usedKwh) }
                known.add(meter?.pass(atMs: seen.timestampMs, usedKwh: seen.usedKwh) ?? [])
            }
            known.add(found.pastEnergy)
        }
        func hours() -> [Double] {
            Consumption.list(known.sorted, by: .hour, fromMs: start, toMs: start + 16 * 3_600_000, zone: .utc).map {
                (($0.kwh ?? -1) * 100).rounded() / 100
            }
        }
        take(0, receivedAt: 0)
        // Sixteen hours without a connection: the newest reading comes first.
        take(960, receivedAt: 960)
        #expect(hours() == Array(repeating: 1, count: 16))
        for minute in stride(from: Int64(5), to: 960, by: 5) { take(minute, receivedAt: 961) }
        #expect(hours().prefix(8) == [0, 0, 0, 0, 0, 0, 0, 0])
        #expect(hours().dropFirst(8).prefix(7) == [2, 2, 2, 2, 2, 2, 2])
    }

    /// The periods of a day of a meter that reports each minute, whose readings come in some deliveries. `used` gives kWh up to a minute.
    /// Its register may be reset.
    private func periods(
        _ period: ConsumptionPeriod, deliveries: [ClosedRange<Int64>], resetAt: Int64 = .max, inOneBatch: Bool = false,
        used: (Int64) -> Double
    ) throws -> [Consumption] {
        let start = try ms("2024-05-06T00:00:00Z")
        var memory = DetectorMemory(settings: EnergyAgentSettings())
        var known = ConsumptionQuarters()
        let nowMs = start + 2 * 86_400_000
        for minutes in inOneBatch ? [Array(deliveries.joined())] : deliveries.map(Array.init) {
            let readings = minutes.map { minute -> DetectorMemory.Received in
                let kwh = minute < resetAt ? 1_000 + used(minute) : used(minute) - used(resetAt - 1)
                return (
                    Reading(piano: 1, kwh: kwh, kw: 6, amp: 9, volt: 230, timestampMs: start + minute * 60_000), nowMs,
                    true
                )
            }
            known.add(memory.judge(readings, by: BuildingRules(), baselines: [:], nowMs: nowMs).pastEnergy[1] ?? [])
            let state = try #require(memory.engine.state(floor: 1))
            #expect(try EnergyJSON.decode(FloorState.self, EnergyJSON.encode(state)) == state)
        }
        let learned = LearnedBaseline.learning(
            memory.waiting(floor: 1), stored: nil, partition: 0, offset: 0, settings: EnergySettings())
        known.add(inOrder: learned?.consumption.sorted ?? [])
        known = try EnergyJSON.decode(ConsumptionQuarters.self, EnergyJSON.encode(known))
        return Consumption.list(known.sorted, by: period, fromMs: start, toMs: start + 86_400_000, zone: .utc)
    }

    /// The day of a floor that draws 6 kW, and from 04:00 to 08:00 none.
    private func day(deliveries: [ClosedRange<Int64>], resetAt: Int64 = .max, inOneBatch: Bool = false) throws
        -> Consumption?
    {
        try periods(.day, deliveries: deliveries, resetAt: resetAt, inOneBatch: inOneBatch) {
            Double(min($0, 240) + max(0, $0 - 480)) / 10
        }.first
    }

    /// kWh up to a minute of a floor that draws 6 kW, and in every other 25 minutes 1.2 kW.
    private func pulsing(_ minute: Int64) -> Double {
        let high: Int64 = minute / 50 * 25 + min(minute % 50, 25)
        return Double(minute + 4 * high) / 50
    }

    @Test(
        arguments: [
            [0...157, 203...1_440, 158...202], [0...157, 203...203, 158...202, 204...1_440],
            [0...157, 203...204, 158...170, 205...300, 171...202, 301...1_440], [0...165, 195...1_440, 150...200],
            [0...99, 200...1_440, 100...151, 152...199], [0...99, 290...1_440, 197...289, 100...196],
            [0...99, 200...1_440, 100...151, 100...199], [0...99, 400...1_440, 310...399, 205...309, 100...204],
            [0...157, 203...227, 262...1_440, 158...202, 228...261],
        ] as [[ClosedRange<Int64>]], [Int64.max, 175])
    func theBacklogOfAGapMakesItsHoursExact(deliveries: [ClosedRange<Int64>], resetAt: Int64) throws {
        let hours = try periods(.hour, deliveries: deliveries, resetAt: resetAt, used: pulsing)
        for (hour, found) in zip(Int64(0)..., hours) {
            let expected = pulsing(60 * hour + 60) - pulsing(60 * hour)
            #expect(abs((found.kwh ?? 0) - expected) < 1e-3 && found.isComplete, "hour \(hour): \(found)")
        }
    }

    /// A sender that has missed an answer repeats readings: some minutes before a gap, and some behind it.
    @Test(arguments: [Int64(0), 1, 5, 10, 30], [Int64(0), 1, 3, 30])
    func aBacklogMayOverlapWhatIsKnown(before: Int64, behind: Int64) throws {
        for back in [Int64(173), 397] {
            let backlog = (131 - before)...(back - 1 + behind)
            let present = back + max(behind, 4)
            for deliveries in [
                [0...130, back...1_440, backlog], [0...130, back...present, backlog, (present + 1)...1_440],
                [back...1_440, 0...backlog.upperBound],
                [back...present, 0...backlog.upperBound, (present + 1)...1_440],
                [127...130, back...1_440, 0...backlog.upperBound],
            ] {
                let hours = try periods(.hour, deliveries: deliveries, used: pulsing)
                let wrong = zip(Int64(0)..., hours).filter { hour, found in
                    abs((found.kwh ?? 0) - pulsing(60 * hour + 60) + pulsing(60 * hour)) > 1e-3 || !found.isComplete
                }
                #expect(wrong.isEmpty, "\(deliveries)")
            }
        }
    }

    @Test func whatIsUsedWhileAClockIsBehindCountsWhenItHasCaughtUp() {
        var memory = DetectorMemory(settings: EnergyAgentSettings())
        let start: Int64 = 1_714_953_600_000
        for minute in Int64(0)...240 {
            let nowMs = start + minute * 60_000
            let reading = Reading(
                piano: 1, kwh: 500 + Double(minute) / 10, kw: 6, amp: 9, volt: 230,
                timestampMs: minute > 120 ? nowMs - 3_600_000 : nowMs)
            _ = memory.handle(reading, receivedMs: nowMs, rules: BuildingRules(), nowMs: nowMs)
        }
        let learned = LearnedBaseline.learning(
            memory.waiting(floor: 1), stored: nil, partition: 0, offset: 0, settings: EnergySettings())
        let hours = Consumption.list(
            learned?.consumption.sorted ?? [], by: .hour, fromMs: start, toMs: start + 3 * 3_600_000, zone: .utc)
        #expect(hours.map { $0.kwh?.rounded() } == [6, 6, 12])
    }

    @Test(arguments: [Int64(140), 200, 400], [Int64(110), 133, 152, 181])
    func aBacklogWhoseNewerPartComesFirstKeepsTheSum(back: Int64, split: Int64) throws {
        let split = min(split, back - 20)
        let deliveries = [0...99, back...1_440, split...back - 1, 100...split - 1]
        let found = try #require(try periods(.day, deliveries: deliveries, used: pulsing).first)
        #expect(abs((found.kwh ?? 0) - pulsing(1_440)) < 1e-3 && found.isComplete)
    }

    /// Many gaps in a row. Each backlog comes in full, in part or not at all, soon or much later.
    @Test(arguments: UInt64(1)...40, [false, true])
    func aConnectionThatComesAndGoesLosesNothing(seed: UInt64, hasWholeKwh: Bool) throws {
        var random = SplitMix64(seed: seed)
        var (deliveries, waiting) = ([0...Int64(20)], [ClosedRange<Int64>]())
        var next: Int64 = 21
        while next < 1_300 {
            let back = next + .random(in: 1...55, using: &random)
            let end = back + .random(in: 0...40, using: &random)
            deliveries.append(back...end)
            switch Int.random(in: 0..<6, using: &random) {
            case 0: break
            case 1: deliveries.append(next...Int64.random(in: next..<back, using: &random))
            case 2: deliveries.append(Int64.random(in: next..<back, using: &random)...back)
            default: deliveries.append(next...back - 1)
            }
            if !hasWholeKwh, Int.random(in: 0..<5, using: &random) == 0 { waiting.append(next...back - 1) }
            next = end + 1
        }
        let found = try periods(.day, deliveries: deliveries + [next...1_440] + waiting) {
            hasWholeKwh ? pulsing($0).rounded(.down) : pulsing($0)
        }
        let expected = hasWholeKwh ? pulsing(1_440).rounded(.down) : pulsing(1_440)
        #expect(abs((found.first?.kwh ?? 0) - expected) < 1e-3 && found.first?.isComplete == true, "\(found)")
    }

    @Test func readingsThatComeAgainLeaveAGapBetweenThemAsItIs() throws {
        let found = try day(deliveries: [0...200, 500...1_440, 100...100, 900...900])
        #expect(abs((found?.kwh ?? 0) - 120) < 1e-3)
    }

    @Test(
        arguments: [
            [67...1_440, 0...66], [60...1_440, 0...59], [74...1_440, 0...73], [67...68, 0...66, 69...1_440],
            [1_000...1_440, 67...999, 0...66], [0...127, 607...1_440, 128...606],
            [0...127, 607...607, 128...606, 608...1_440],
            [0...127, 607...1_440, 128...300, 301...580, 581...606], [0...120, 600...1_440, 100...620],
            [0...127, 607...700, 128...606, 900...1_440], [67...700, 0...66, 900...1_440, 701...899],
        ] as [[ClosedRange<Int64>]])
    func theSumIsTheRegistersInWhateverOrderReadingsCome(deliveries: [ClosedRange<Int64>]) throws {
        for (resetAt, inOneBatch) in [(.max, false), (200, false), (.max, true), (200, true)] as [(Int64, Bool)] {
            let found = try #require(try day(deliveries: deliveries, resetAt: resetAt, inOneBatch: inOneBatch))
            #expect(
                abs((found.kwh ?? 0) - 120) < 1e-6 && found.isComplete, "\(found), reset at \(resetAt), \(inOneBatch)")
        }
    }

    @Test func aCounterOfTheDayThatBeganInTheEveningLosesNothing() {
        // A reading each hour from 22:00 on. At midnight it shows the whole day, and begins again.
        let shown: [Double] = [7, 8] + Array(stride(from: 1.5, through: 36, by: 1.5)) + [4.5, 9, 13.5, 18, 22.5, 27]
        var register = EnergyRegister(kwh: 0, atMs: 0)
        for (hour, kwh) in zip(Int64(1)..., shown) { _ = register.take(kwh: kwh, kw: 4, atMs: hour * 3_600_000) }
        #expect(register.usedKwh == 8 + 36 + 27)
    }

    @Test func aGapThatIsFilledInPartIsNotComplete() throws {
        #expect(try day(deliveries: [0...127, 607...1_440])?.isComplete == true)
        #expect(try day(deliveries: [0...127, 607...1_440, 128...300])?.isComplete == false)
    }

    @Test func whatIsImportedJoinsWhatIsKnown() throws {
        let start = try ms("2024-05-06T00:00:00Z")
        var engine = AlertEngine()
        var known = ConsumptionQuarters()
        func take(_ minutes: StrideThrough<Int64>, receivedAt: Int64) {
            for minute in minutes {
                let reading = Reading(
                    piano: 1, kwh: 900 + Double(minute) / 30, kw: 2, amp: 9, volt: 230,
                    timestampMs: start + minute * 60_000)
                let nowMs = start + max(minute, receivedAt) * 60_000
                known.add(engine.handle(reading, receivedMs: nowMs, rules: BuildingRules(), nowMs: nowMs).pastEnergy)
            }
            known.add(engine.energyBehindPast(floor: 1))
        }
        take(stride(from: 600, through: 630, by: 5), receivedAt: 0)
        take(stride(from: 0, through: 480, by: 15), receivedAt: 631)
        // Two kilowatts from midnight to ten, two hours of it between the two.
        let hours = Consumption.list(known.sorted, by: .hour, fromMs: start, toMs: start + 10 * 3_600_000, zone: .utc)
        #expect(hours.map { (($0.kwh ?? -1) * 1_000).rounded() / 1_000 } == Array(repeating: 2, count: 10))
    }

    @Test func consumptionIsExactAcrossGapsAndDaylightSaving() throws {
        let rome = try zone("Europe/Rome")
        let first = try ms("2024-10-25T22:00:00Z")
        // One kilowatt, a reading every ten minutes, none for five hours on the second day.
        var meter = QuarterMeter(atMs: first, usedKwh: 0)
        var quarters: [QuarterEnergy] = []
        for minute in stride(from: Int64(0), through: 4 * 1_440, by: 10) where !(1_800..<2_100).contains(minute) {
            quarters += meter.pass(atMs: first + minute * 60_000, usedKwh: Double(minute) / 60)
        }
        let days = Consumption.list(
            quarters, by: .day, fromMs: first, toMs: first + 3 * 86_400_000, zone: rome)
        #expect(days.map { ($0.kwh ?? 0).rounded() } == [24, 25, 24])
        #expect(days.map { ($0.toMs - $0.fromMs) / 3_600_000 } == [24, 25, 24])
        #expect(days.map(\.isComplete) == [true, true, true])
        let hours = Consumption.list(
            quarters, by: .hour, fromMs: first + 86_400_000, toMs: first + 2 * 86_400_000, zone: rome)
        #expect(hours.count == 24 && hours.allSatisfy { abs(($0.kwh ?? 0) - 1) < 1e-9 })
        #expect(hours.count { !$0.isComplete } == 6)
        let months = Consumption.list(quarters, by: .month, fromMs: first, toMs: first + 1, zone: rome)
        #expect(
            try months.map(\.fromMs) == [ms("2024-09-30T22:00:00Z")]
                && months.map(\.toMs) == [ms("2024-10-31T23:00:00Z")])
        #expect(months.first?.isComplete == false)
        let weeks = Consumption.list([], by: .week, fromMs: first, toMs: first + 1, zone: rome)
        #expect(
            try weeks == [
                Consumption(
                    fromMs: ms("2024-10-20T22:00:00Z"), toMs: ms("2024-10-27T23:00:00Z"), kwh: nil, isComplete: false)
            ])
    }

    @Test func aRegisterThatIsReadOnceADayGivesExactDays() throws {
        let first = try ms("2026-03-01T00:00:00Z")
        var (meter, month) = (QuarterMeter(atMs: first, usedKwh: 0), ConsumptionQuarters())
        for day in Int64(1)...3 { month.add(meter.pass(atMs: first + day * 86_400_000, usedKwh: Double(day * 12))) }
        let kept = try JSONDecoder().decode(ConsumptionQuarters.self, from: JSONEncoder().encode(month))
        for quarters in [month.sorted, kept.sorted] {
            let days = Consumption.list(quarters, by: .day, fromMs: first, toMs: first + 3 * 86_400_000, zone: .utc)
            #expect(days.map { ($0.kwh ?? 0).rounded() } == [12, 12, 12] && days.allSatisfy(\.isComplete))
            let hours = Consumption.list(quarters, by: .hour, fromMs: first, toMs: first + 3_600_000, zone: .utc)
            #expect(hours.map(\.isComplete) == [false])
        }
    }

    @Test func aTimeOfWhichNothingIsKnownIsNotComplete() throws {
        let first = try ms("2026-01-01T00:00:00Z")
        let march = try ms("2026-03-01T00:00:00Z")
        func months(everyMs: Int64) throws -> [Consumption] {
            var meter = QuarterMeter(atMs: first, usedKwh: 0)
            let quarters = stride(from: first + everyMs, through: march, by: Int64.Stride(everyMs)).flatMap {
                meter.pass(atMs: $0, usedKwh: 0)
            }
            return Consumption.list(quarters, by: .month, fromMs: first, toMs: march, zone: .utc)
        }
        #expect(try months(everyMs: march - first).map(\.isComplete) == [false, false])
        let quiet = try months(everyMs: 900_000)
        #expect(quiet.map(\.isComplete) == [true, true] && quiet.map(\.kwh) == [0, 0])
    }

    @Test func anHourThatIsBroughtInLaterCounts() {
        var known = ConsumptionQuarters()
        known.add([QuarterEnergy(startMs: 0, kwh: 0, quality: .measured)])
        known.add([QuarterEnergy(startMs: 0, kwh: 2, quality: .measured)])
        #expect(known.sorted.map(\.kwh) == [2])
        known.add([QuarterEnergy(startMs: 0, kwh: 0, quality: .measured)])
        #expect(known.sorted.map(\.kwh) == [2])
    }

    @Test func filesMayComeNewestFirst() throws {
        let start = try ms("2024-05-06T00:00:00Z")
        var engine = AlertEngine()
        var known = ConsumptionQuarters()
        for day in [Int64(2), 1, 0] {
            for quarter in day * 96..<(day + 1) * 96 {
                let reading = Reading(
                    piano: 1, kwh: 900 + Double(quarter) / 2, kw: 2, amp: 9, volt: 230,
                    timestampMs: start + quarter * 900_000)
                let nowMs = start + 400 * 86_400_000
                known.add(engine.handle(reading, receivedMs: nowMs, rules: BuildingRules(), nowMs: nowMs).pastEnergy)
            }
            known.add(engine.energyBehindPast(floor: 1))
        }
        // The newest file's own energy is in what is observed; the two before it are joined to it and to each other.
        let days = Consumption.list(
            known.sorted, by: .day, fromMs: start, toMs: start + 2 * 86_400_000, zone: .utc)
        #expect(days.map { (($0.kwh ?? -1) * 1_000).rounded() / 1_000 } == [48, 48])
    }
}
