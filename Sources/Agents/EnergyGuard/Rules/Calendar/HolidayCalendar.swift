import Wire

/// The days on which a building is closed, by the clocks of its time zone.
package struct HolidayCalendar: Equatable, Sendable {
    /// One closed day.
    package struct Holiday: Equatable, Sendable {
        /// Days since 1970-01-01.
        package let day: Int64
        /// Empty if the day has no name.
        package let name: String

        /// Creates a holiday.
        package init(day: Int64, name: String) { (self.day, self.name) = (day, name) }
    }

    /// The days that a calendar can hold: 2000-01-01, before which no reading is valid, to 2099-12-31.
    package static let days: ClosedRange<Int64> = 10_957...47_481

    /// In ascending order, each day once.
    package let holidays: [Holiday]

    /// Creates a calendar of the holidays within ``days``. A day that occurs twice keeps its first name.
    package init(_ holidays: [Holiday] = []) {
        var seen: Set<Int64> = []
        self.holidays = holidays.filter { Self.days.contains($0.day) && seen.insert($0.day).inserted }
            .sorted { $0.day < $1.day }
    }

    /// Whether a moment, ms since 1970, lies in a holiday.
    package func isHoliday(atMs: Int64, zone: CivilZone) -> Bool {
        guard !holidays.isEmpty else { return false }
        let day = CivilTime.floorDivide(zone.localMs(atMs: atMs), CivilTime.dayMs)
        var (low, high) = (0, holidays.count - 1)
        while low < high {
            let middle = (low + high) / 2
            if holidays[middle].day < day { low = middle + 1 } else { high = middle }
        }
        return holidays[low].day == day
    }
}
