import EnergyGuardRules
import Foundation
import JSON
import Testing
import Wire

@testable import EnergyGuard

@Suite struct BaselineTests {
    /// 2024-05-13T00:00:00Z, a Monday.
    private let monday: Int64 = 1_715_558_400_000

    /// A floor's readings: its day, noise of a fixed seed, and a register that is exchanged once.
    private func readings(_ count: Int, everyMs: Int64 = 420_000, seed: UInt64 = 1) -> [Reading] {
        var random = seed
        func noise() -> Double {
            random = random &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Double(random >> 11) / Double(1 << 53)
        }
        var kwh = 1_000.0
        return (0..<count).map { index in
            let kw = 3 + 2 * noise()
            kwh = index == count / 2 ? 0 : kwh + kw * Double(everyMs) / 3_600_000
            return Reading(
                piano: 1, kwh: kwh, kw: kw, amp: kw * 2.7, volt: 230 + noise(),
                timestampMs: monday + Int64(index) * everyMs)
        }
    }

    /// What a detector makes of readings: each with what it says after the ones before.
    private func observations(_ readings: [Reading]) -> [Observation] {
        var before: Reading?
        return readings.map { reading in
            defer { before = reading }
            let step = before.flatMap { before in
                (reading.kwh ?? .nan) >= (before.kwh ?? .nan)
                    ? EnergyRegister.Step(
                        kwh: (reading.kwh ?? .nan) - (before.kwh ?? .nan),
                        elapsedMs: reading.timestampMs - before.timestampMs) : nil
            }
            return Observation(
                reading, atMs: reading.timestampMs, step: step, usualMs: nil, usedKwh: reading.kwh ?? .nan)
        }
    }

    private func learned(_ observations: [Observation], utcOffsetMinutes: Int = 0) -> Baseline {
        let zone = zone(utcOffsetMinutes)
        var baseline = Baseline(zoneName: zone.name)
        for observation in observations { baseline.learn(observation, zone: zone) }
        return baseline
    }

    private func zone(_ utcOffsetMinutes: Int) -> CivilZone {
        utcOffsetMinutes == 0 ? .utc : CivilZone(name: "UTC\(utcOffsetMinutes)", utcOffsetMinutes: utcOffsetMinutes)
    }

    // MARK: The rule

    @Test(arguments: [0, 60, -210])
    func itIsWhatTwoPassesOverTheReadingsGive(offset: Int) throws {
        let readings = readings(4_000)
        let baseline = learned(observations(readings), utcOffsetMinutes: offset)
        // Weekdays and times of day by the calendar, increases by subtraction.
        var calendar = Calendar(identifier: .gregorian)
        calendar.timeZone = try #require(TimeZone(secondsFromGMT: offset * 60))
        var groups: [Int: [Metric: [Double]]] = [:]
        for (index, reading) in readings.enumerated() {
            let date = Date(timeIntervalSince1970: Double(reading.timestampMs) / 1_000)
            let parts = calendar.dateComponents([.weekday, .hour, .minute], from: date)
            let weekday = (try #require(parts.weekday) + 5) % 7
            let slot = try #require(parts.hour) * 2 + (try #require(parts.minute) >= 30 ? 1 : 0)
            var values: [(Metric, Double)] = [
                (.kw, reading.kw ?? .nan), (.amp, reading.amp ?? .nan), (.volt, reading.volt ?? .nan),
            ]
            if index > 0, index != readings.count / 2 {
                // To a microwatt-hour.
                values.append(
                    (.dkwh, (((reading.kwh ?? .nan) - (readings[index - 1].kwh ?? .nan)) * 1e9).rounded() / 1e9))
            }
            for (metric, value) in values {
                groups[weekday * 48 + slot, default: [:]][metric, default: []].append(value)
            }
        }
        #expect(baseline.places.map { $0.weekday * 48 + $0.slot } == groups.keys.sorted())
        #expect(baseline.places.count == 336)
        for place in baseline.places {
            let group = try #require(groups[place.index])
            let bucket = try #require(baseline[place])
            for metric in Metric.allCases {
                let values = group[metric] ?? []
                let mean = values.reduce(0, +) / Double(values.count)
                let squares = values.map { ($0 - mean) * ($0 - mean) }.reduce(0, +)
                let deviation = (squares / Double(values.count - 1)).squareRoot()
                #expect(bucket[metric].count == values.count)
                #expect(abs(bucket[metric].mean - mean) <= 1e-12 * abs(mean))
                #expect(abs(bucket[metric].standardDeviation - deviation) <= 1e-9 * deviation)
            }
        }
    }

    @Test func aSmallSpreadOfLargeValuesIsNotLost() {
        var statistics = RunningStatistics()
        for value in [4.0, 7, 13, 16] { statistics.add(1e9 + value) }
        #expect(statistics.mean == 1e9 + 10)
        // 36 + 9 + 9 + 36 = 90, over 3.
        #expect(statistics.standardDeviation == 30.0.squareRoot())
        var constant = RunningStatistics()
        for _ in 0..<100_000 { constant.add(231.7) }
        #expect(constant.mean == 231.7)
        #expect(constant.standardDeviation == 0)
    }

    @Test func fewerThanTwoValuesHaveNoSpread() {
        var statistics = RunningStatistics()
        #expect(statistics.standardDeviation == 0 && statistics.mean == 0 && statistics.count == 0)
        statistics.add(-3)
        #expect(statistics.standardDeviation == 0 && statistics.mean == -3 && statistics.count == 1)
    }

    @Test func halfHoursBeginOnTheHalfHourAndWeeksOnMonday() {
        func place(_ ms: Int64, _ offset: Int = 0) -> [Int] {
            let place = Baseline.Place(ms: ms, zone: zone(offset))
            return [place.weekday, place.slot]
        }
        #expect(place(monday) == [0, 0])
        #expect(place(monday - 1) == [6, 47])
        #expect(place(monday + 1_799_999) == [0, 0])
        #expect(place(monday + 1_800_000) == [0, 1])
        #expect(place(monday + 7 * 86_400_000) == [0, 0])
        #expect(place(monday, 60) == [0, 2])
        #expect(place(monday, -30) == [6, 47])
        // 1970-01-01 was a Thursday; 1969-12-31T23:59:59.999Z a Wednesday.
        #expect(place(0) == [3, 0])
        #expect(place(-1) == [2, 47])
        #expect(Baseline.Place(index: 336) == nil && Baseline.Place(index: -1) == nil)
    }

    @Test func theIncreaseIsUnknownAtFirstAndWhenTheRegisterWentBack() {
        let readings = [100.0, 100.5, 3, 3.25].enumerated().map { index, kwh in
            Reading(piano: 1, kwh: kwh, kw: 5, amp: 10, volt: 230, timestampMs: monday + Int64(index) * 1_000)
        }
        #expect(observations(readings).map(\.dkwh) == [nil, 0.5, nil, 0.25])
    }

    @Test func whatComesAgainIsNotLearnedAgain() {
        let all = observations(readings(500))
        var baseline = learned(all)
        let once = baseline
        for observation in all.reversed() + all {
            let isNew = baseline.learn(observation)
            #expect(!isNew)
        }
        #expect(baseline == once)
        #expect(once.throughMs == all.last?.timestampMs)
    }

    // MARK: Documents

    @Test func aStoredBaselineComesBackToTheLastBit() throws {
        let stored = LearnedBaseline(baseline: learned(observations(readings(2_000))))
        let days = stored.days(changedSince: nil)
        #expect(days.map(\.weekday) == Array(0..<7) && stored.days(changedSince: stored).isEmpty)
        let read = LearnedBaseline.joined(
            try JSONDocument.decode(LearnedBaseline.self, from: JSONDocument.encode(stored)),
            try days.map { try JSONDocument.decode(LearnedDay.self, from: JSONDocument.encode($0)) })
        #expect(read == stored)
        let empty = LearnedBaseline(baseline: Baseline())
        #expect(try JSONDocument.decode(LearnedBaseline.self, from: JSONDocument.encode(empty)) == empty)
        #expect(empty.days(changedSince: nil).isEmpty && LearnedBaseline.joined(nil, []) == nil)
    }

    @Test func aFullBaselineIsBounded() throws {
        // Values with as many digits as there can be, for three weeks: every bucket is there.
        let stored = try #require(
            LearnedBaseline.adding(
                observations(readings(3 * 336 * 6, everyMs: 300_000)), to: nil, EnergySettings()))
        #expect(stored.baseline.places.count == 336)
        let parts =
            try [JSONDocument.encode(stored)] + stored.days(changedSince: nil).map { try JSONDocument.encode($0) }
        #expect(parts.count == 8 && parts.allSatisfy { $0.count < 12 << 10 }, "\(parts.map(\.count))")
    }

    @Test func aDamagedBaselineIsRefused() {
        func read(_ numbers: [Double], weekday: Int = 0) -> Bool {
            let buckets = String(decoding: (try? JSONDocument.encode(PackedNumbers(numbers))) ?? [], as: UTF8.self)
            let text = #"{"weekday":\#(weekday),"through_ms":5,"time_zone":"UTC","buckets":\#(buckets)}"#
            return (try? JSONDocument.decode(LearnedDay.self, from: Array(text.utf8))) != nil
        }
        let good = [1, 5.5, 0, 1, 2, 0, 1, 230, 0, 0, 0, 0]
        #expect(read([0] + good + [47] + good) && read([]))
        #expect(!read([], weekday: 7) && !read([], weekday: -1))
        #expect(!read([48] + good) && !read([-1] + good) && !read([0.5] + good))
        #expect(!read([4] + good + [4] + good))
        #expect(!read([4, 1, 5.5, -1, 1, 2, 0, 1, 230, 0, 0, 0, 0]))
        #expect(!read([4, -1, 5.5, 0, 1, 2, 0, 1, 230, 0, 0, 0, 0]))
        #expect(!read([4, 0, 5.5, 0, 1, 2, 0, 1, 230, 0, 0, 0, 0]))
        #expect(!read([4, 1, 5.5]))
        #expect((try? JSONDocument.decode(PackedNumbers<Double>.self, from: Array(#""AAAA""#.utf8))) == nil)
        #expect(!read([4, 1, .nan, 0, 1, 2, 0, 1, 230, 0, 0, 0, 0]))
    }

    @Test func theContractsDocumentHasOnlyWhatIsKnown() throws {
        let first = Reading(piano: 1, kwh: 10, kw: 4, amp: 11, volt: 230, timestampMs: monday + 1_800_000)
        var second = first
        second.timestampMs += 60_000
        second.kw = 6
        second.kwh = 10.5
        let one = BaselineDocument(piano: 4, baseline: learned(observations([first])))
        #expect(
            String(decoding: try one.encoded(), as: UTF8.self)
                == #"{"buckets":[{"metrics":{"amp":{"count":1,"mean":11,"sd":0},"kw":{"count":1,"mean":4,"sd":0},"#
                + #""volt":{"count":1,"mean":230,"sd":0}},"slot":1,"weekday":0}],"piano":4,"timezone":"UTC"}"#)
        let two = BaselineDocument(piano: 4, baseline: learned(observations([first, second]), utcOffsetMinutes: -90))
        let json = try #require(try JSONSerialization.jsonObject(with: Data(two.encoded())) as? [String: Any])
        #expect(json["timezone"] as? String == "UTC-90")
        let bucket = try #require((json["buckets"] as? [[String: Any]])?.first)
        #expect(bucket["weekday"] as? Int == 6 && bucket["slot"] as? Int == 46)
        let metrics = try #require(bucket["metrics"] as? [String: [String: Double]])
        #expect(metrics["kw"] == ["mean": 5, "sd": 2.0.squareRoot(), "count": 2])
        #expect(metrics["dkwh"] == ["mean": 0.5, "sd": 0, "count": 1])
        #expect(try BaselineDocument(piano: 1, baseline: Baseline()).encoded().count > 0)
    }

    @Test func anotherClockStartsAgainAndRelearnsNothing() throws {
        let all = observations(readings(100))
        let stored = LearnedBaseline.adding(
            Array(all[..<50]), to: nil, EnergySettings())
        var settings = EnergySettings()
        settings.baseline.zone = zone(60)
        let again = try #require(
            LearnedBaseline.adding(all, to: stored, settings))
        #expect(again.baseline.places == learned(Array(all[50...]), utcOffsetMinutes: 60).places)
        #expect(
            LearnedBaseline.adding(all, to: again, settings) == again)
    }

    @Test func observationsThatWaitComeBackWithTheState() throws {
        let waiting = observations(readings(7))
        var document = DetectorDocument(partition: 1, offset: 7, state: FloorState())
        document.waiting = ObservationList(waiting)
        let bytes = try JSONDocument.encode(document)
        #expect(try JSONDocument.decode(DetectorDocument.self, from: bytes) == document)
        let before = DetectorDocument(partition: 1, offset: 7, state: FloorState())
        #expect(try !String(decoding: JSONDocument.encode(before), as: UTF8.self).contains("waiting"))
        func read(_ numbers: [Double]) -> Bool {
            let bytes = (try? JSONDocument.encode(PackedNumbers(numbers))) ?? []
            return (try? JSONDocument.decode(ObservationList.self, from: bytes)) != nil
        }
        #expect(read([1, .nan, .nan, .nan, .nan, 1]) && !read([1, 1, 1, 1, 1, .nan]) && !read([1, 1, 1, 1, 1]))
        #expect(!read([1e18, 1, 1, 1, 1, 1]) && !read([1, 1, 1, 1, 1, .infinity]))
        for count in [5, 6, 7] {
            let bytes = try JSONDocument.encode(["series": PackedSeries(Array(repeating: [1, 2], count: count))])
            #expect(((try? JSONDocument.decode(ObservationList.self, from: bytes)) != nil) == (count == 6))
        }
    }
}
