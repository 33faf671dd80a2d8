import EnergyGuardRules
import Testing
import Wire

@testable import EnergyGuard

/// What is unusual in an office that is evaluated and learned over three months, as a detector does it.
@Suite struct PatternTests {
    /// 2024-02-12T00:00:00Z, a Monday. Clocks in Europe change on day 48.
    private static let monday: Int64 = 1_707_696_000_000
    private static let intervals = [5, 15, 60]

    /// The changes of alerts about patterns. The office draws 6 kW from eight to six on weekdays and 1 kW otherwise, with noise; `change`
    /// gets the day, with its fraction, and that power.
    private func alerts(
        everyMinutes: Int, batchMax: Int = 1, zone: CivilZone = .utc, _ change: (_ day: Double, _ kw: Double) -> Double
    ) throws -> [AlertDocument] {
        var settings = EnergyAgentSettings()
        settings.rules.baseline.zone = zone
        var memory = DetectorMemory(partition: 0, settings: settings)
        memory.load(StoredFloor(floor: 1, version: nil))
        var learned: LearnedBaseline?
        var batch: [ReceivedReading] = []
        var random = SplitMix64(seed: 1)
        var (alerts, kwh) = ([AlertDocument](), 0.0)
        for minute in stride(from: 0, to: 90 * 1_440, by: everyMinutes) {
            let atMs = Self.monday + Int64(minute) * 60_000
            let place = Baseline.Place(ms: atMs, zone: zone)
            let isOpen = place.weekday < 5 && (16..<36).contains(place.slot)
            let kw = change(Double(minute) / 1_440, (isOpen ? 6 : 1) * Double.random(in: 0.92...1.08, using: &random))
            kwh += kw * Double(everyMinutes) / 60
            if minute.isMultiple(of: 1_440), let series = learned?.series {
                #expect(try EnergyJSON.decode(LearnedSeries.self, EnergyJSON.encode(series)) == series)
            }
            let reading = Reading(piano: 1, kwh: kwh, kw: kw, amp: kw * 3, volt: 230, timestampMs: atMs)
            batch.append(ReceivedReading(reading: reading, receivedMs: atMs, isHistory: false, offset: 0))
            guard batch.count == batchMax else { continue }
            var baselines = memory.missingBaselines(for: batch[...]).mapValues { _ in learned }
            for received in batch {
                memory.evaluate(received, rules: BuildingRules(), baselines: &baselines, nowMs: atMs)
            }
            batch = []
            _ = memory.beginStore(1)
            for delivery in memory.finishStore(1, version: .zero) {
                if case .report(let changes, _) = delivery { alerts += changes }
                if case .learn(let observations, _, _) = delivery {
                    learned = LearnedBaseline.adding(observations, to: learned, settings.rules)
                }
                _ = memory.finishDelivery(delivery, floor: 1, baseline: learned)
            }
        }
        return alerts.filter { $0.score != nil && [.began, .resolved].contains($0.cause) }
    }

    private func day(of alert: AlertDocument) -> Int { Int((alert.timestampMs - Self.monday) / 86_400_000) }

    @Test(arguments: intervals) func usualWeeksAreQuietAcrossDaylightSaving(minutes: Int) throws {
        #expect(try alerts(everyMinutes: minutes, zone: ZoneFile.zone(named: "Europe/Rome")) { $1 }.map(\.id) == [])
    }

    @Test(arguments: intervals, [44.0..<45, 42..<56, 42..<63])
    func holidaysAndTheReturnFromThemAreUsual(minutes: Int, days: Range<Double>) throws {
        #expect(try alerts(everyMinutes: minutes) { days.contains($0) && $1 > 3 ? $1 / 6 : $1 }.map(\.id) == [])
    }

    @Test func anOutlierInTheFifthWeekDoesNotHideTheNextOne() throws {
        let nights = try alerts(everyMinutes: 30) { day, kw in
            (29.1..<29.15).contains(day) || (36.1..<36.15).contains(day) ? kw + 4.5 : kw
        }
        #expect(nights.filter { $0.cause == .began }.map(\.anomaly) == [.outlier, .outlier])
    }

    @Test func whatRunsAtNightIsUnusualAndSaysWhy() throws {
        let night = try alerts(everyMinutes: 10) { (43.1..<43.2).contains($0) ? $1 + 4.5 : $1 }
        #expect(night.map(\.cause) == [.began, .resolved] && night.allSatisfy { $0.type == "pattern_outlier_kw" })
        let finding = try #require(night.first)
        let expected = try #require(finding.expected)
        #expect(expected.low < 1 && (1..<finding.value).contains(expected.high) && finding.anomaly == .outlier)
        #expect(try #require(finding.score) > PatternSettings().alertScore)
        #expect(finding.readings?.count == 5 && finding.readings?.last?.value == finding.value)
    }

    @Test(arguments: [5, 15]) func anOutlierDoesNotHideThatOfTheNextWeek(minutes: Int) throws {
        let found = try alerts(everyMinutes: minutes) {
            (43.1..<43.2).contains($0) || (50.1..<50.2).contains($0) ? $1 * 4 : $1
        }
        #expect(found.map(day) == [43, 43, 50, 50])
    }

    @Test(arguments: intervals, [0.7, 1.3]) func aLevelShiftIsFoundOnItsFirstDay(minutes: Int, factor: Double) throws {
        let found = try alerts(everyMinutes: minutes) { $0 >= 44 ? $1 * factor : $1 }
        #expect(found.first.map(day) == 44 && found.first?.anomaly == .levelShift)
        #expect(found.count { $0.cause == .began } <= 6 && found.allSatisfy { day(of: $0) < 58 })
    }

    @Test(arguments: intervals) func aMeterThatIsStuckAtAUsualValueIsFound(minutes: Int) throws {
        let found = try alerts(everyMinutes: minutes) { (47..<49).contains($0) ? 1 : $1 }
        #expect(found.map(day) == [47, 47] && found.first?.anomaly == .flatLine)
    }

    @Test(arguments: intervals) func aDriftOfOnePercentADayIsFound(minutes: Int) throws {
        let found = try alerts(everyMinutes: minutes) { $1 * (1 + max(0, $0 - 42) / 100) }
        let drift = try #require(found.first { $0.anomaly == .drift })
        #expect(day(of: drift) < 70 && drift.value > drift.expected?.high ?? .infinity)
        #expect(found.count { $0.cause == .began } <= 6)
    }

    @Test(arguments: intervals) func readingsInBulkGiveTheSameAlertsAsSingleOnes(minutes: Int) throws {
        func night(day: Double, kw: Double) -> Double { (43.1..<43.2).contains(day) ? kw * 4 : kw }
        let single = try alerts(everyMinutes: minutes, night)
        #expect(try single.count == 2 && alerts(everyMinutes: minutes, batchMax: 100, night) == single)
    }

    @Test func anAlertFarBeyondTheRangeEndsWithinADay() throws {
        let found = try alerts(everyMinutes: 15) { (43.4..<43.5).contains($0) ? $1 * 4 : $1 }
        let end = try #require(found.last)
        #expect(day(of: end) == 43 && (end.resolvedMs ?? .max) - end.timestampMs < 86_400_000)
    }

    @Test func aFloorThatIsNotKnownIsNotJudged() throws {
        #expect(try alerts(everyMinutes: 5) { (12..<13).contains($0) ? $1 * 9 : $1 }.allSatisfy { day(of: $0) >= 14 })
    }
}
