import ApplicationKit
import EnergyGuardRules
import JSON
import RealData
import Testing
import Wire

@testable import EnergyGuard

@Suite struct IdleDayTests {
    private static let mondayDay = LiveFloor.monday / CivilTime.dayMs

    private func calendar(_ days: some Sequence<Int>) -> HolidayCalendar {
        HolidayCalendar(days.map { .init(day: Self.mondayDay + Int64($0), name: "") })
    }

    /// An office of which the working load is missing in `closed`, in days since the first Monday.
    private func office(
        days: Int = 25, everyMinutes: Int = 30, closed: Range<Double>, holidays: [Int] = [], weekend: [Int] = [5, 6]
    ) -> LiveFloor {
        var floor = LiveFloor()
        floor.rules.calendar = calendar(holidays)
        let readings = LiveFloor.office(days: 0..<days, everyMinutes: everyMinutes, weekend: weekend) {
            closed.contains($0) && $1 > 3 ? $1 / 6 : $1
        }
        for first in stride(from: 0, to: readings.count, by: 7) { floor.evaluate(readings[first...].prefix(7)) }
        return floor
    }

    private func idleDays(_ floor: LiveFloor) -> [Int] {
        floor.alerts.filter { $0.type == "idle_day" && $0.cause == .began }.map(LiveFloor.day)
    }

    @Test(arguments: [5, 15, 60, 120]) func `a working day at the weekend's load is one info alert`(minutes: Int) throws
    {
        let alerts = office(everyMinutes: minutes, closed: 23..<24).alerts.filter { $0.type != "dkwh_over" }
        #expect(alerts.map(\.type) == ["idle_day", "idle_day"] && alerts.map(\.cause) == [.began, .resolved])
        let alert = try #require(alerts.first)
        let hour = Double(alert.timestampMs - LiveFloor.monday) / 3_600_000 - 23 * 24
        #expect(alert.severity == .info && (12...14).contains(hour) && abs(alert.value - 1) < 0.1)
        #expect(alert.expected.map { $0.low > alert.value && $0.high > 6 } == true)
    }

    @Test func `a closure has one alert, the next one has its own, and the weekend has none`() {
        var twice = LiveFloor()
        twice.evaluate(
            LiveFloor.office(days: 0..<25, everyMinutes: 60) { [22, 24].contains(Int($0)) && $1 > 3 ? $1 / 6 : $1 })
        #expect(idleDays(twice) == [22, 24])
        #expect(idleDays(office(days: 30, closed: 24..<29)) == [24])
        #expect(idleDays(office(closed: 23..<24, weekend: [4, 5])) == [23])
        #expect(idleDays(office(days: 29, closed: 27..<28, weekend: [4, 5])) == [27])
    }

    @Test func `a late start ends the alert, and a load without a weekend has none`() {
        let late = office(closed: 23..<23.6).alerts.filter { $0.type == "idle_day" }
        #expect(late.map(\.cause) == [.began, .resolved])
        #expect(late.last?.resolvedMs == LiveFloor.monday + (23 * 48 + 29) * 1_800_000)
        #expect(idleDays(office(closed: 23..<23.45)) == [])
        #expect(idleDays(office(closed: 23..<24, weekend: [])) == [])
    }

    @Test func `holidays raise nothing and leave the baseline of working days alone`() throws {
        let floor = office(days: 45, closed: 16..<44, holidays: Array(16..<42))
        #expect(floor.alerts.filter { $0.cause == .began }.map(\.type) == ["idle_day"])
        #expect(idleDays(floor) == [42])
        let wednesdayNoon = try #require(Baseline.Place(index: 2 * 48 + 24))
        let power = try #require(floor.learned?.baseline[wednesdayNoon])[.kw]
        #expect(power.count <= 3 && power.mean > 5.5)
    }

    @Test func `a past that is imported behind the first reading teaches the working days`() {
        var floor = LiveFloor()
        let readings = LiveFloor.office(days: 0..<24, everyMinutes: 30) { $0 >= 23 && $1 > 3 ? $1 / 6 : $1 }
        let (past, present) = (readings[..<(22 * 48)], readings[(22 * 48)...])
        floor.evaluate(present.prefix(1))
        floor.evaluate(past)
        for reading in present.dropFirst() { floor.evaluate([reading]) }
        #expect(idleDays(floor) == [23])
    }

    @Test func `a holiday is a local day, and its mark survives the floor's document`() throws {
        let zone = CivilZone(name: "east", utcOffsetMinutes: 600)
        let marked = (-11...15).filter { calendar([0]).isHoliday(atMs: LiveFloor.monday + $0 * 3_600_000, zone: zone) }
        #expect(marked == Array(-10..<14))
        var observations = LiveFloor.office(days: 0..<1, everyMinutes: 480).map {
            Observation($0, atMs: $0.timestampMs, step: nil, usualMs: nil, usedKwh: 0)
        }
        observations[1].isHoliday = true
        let stored = try JSONDocument.encode(ObservationList(observations))
        #expect(try JSONDocument.decode(ObservationList.self, from: stored).observations == observations)
    }

    @Test(.enabled(if: RealData.has("vic-electricity"), Comment(rawValue: RealData.hint)))
    func `the idle days of a state's demand are its public holidays`() throws {
        let rows = try RealData.rows("vic-electricity/vic_2012_2013.csv.gz").prefix(366 * 48)
        var settings = EnergySettings()
        settings.baseline.zone = try ZoneFile.zone(named: "Australia/Melbourne")
        let holidays = rows.filter { $0["Holiday"] == "TRUE" }.compactMap { $0["Date"] }
        let calendar = try CalendarFile(Array(holidays.joined(separator: "\n").utf8), zone: nil).calendar
        func idleDates(_ calendar: HolidayCalendar) throws -> [String] {
            var replay = PatternReplay(settings: settings, calendar: calendar)
            return try rows.filter { row in
                let atMs = try #require(row["Time"].flatMap(EnergyTime.milliseconds))
                return replay.handle(try #require(row["Demand"].flatMap(Double.init)), atMs: atMs).contains {
                    $0.type == .idleDay
                }
            }.compactMap { $0["Date"] }
        }
        let (without, with) = (try idleDates(HolidayCalendar()), try idleDates(calendar))
        // Easter and Christmas are one closure each.
        #expect(without.count >= 5 && without.allSatisfy(holidays.contains), "\(without)")
        #expect(with.count <= 4 && !with.contains(where: holidays.contains), "\(with)")
    }
}
