import EnergyGuardRules
import Wire

/// A calendar as the routes and the command return it.
struct CalendarReport: Encodable, Sendable {
    struct Holiday: Encodable, Sendable {
        /// `2026-12-25`.
        let date: String
        let name: String
    }

    let holidays: [Holiday]
    /// See ``CalendarFile/notes``.
    let notes: [String]

    init(_ calendar: HolidayCalendar, notes: [String] = []) {
        holidays = calendar.holidays.map {
            Holiday(date: String(EnergyTime.text($0.day * CivilTime.dayMs).prefix(10)), name: $0.name)
        }
        self.notes = notes
    }
}
