import ApplicationKit
import EnergyGuardRules
import JSON
import StormoClient
import Wire

extension EnergyKeys {
    /// The building's holidays.
    static let calendar = Key("energy:calendar")
}

/// The holidays as they are stored. Detectors read the key with every batch of readings, so each name and each day is short.
struct CalendarDocument: Equatable, Sendable, Codable {
    private struct Series: Equatable, Codable {
        let name: String
        /// The first day since 1970, and then the days from each one to the next.
        var steps: [Int32]
    }

    static let bytesMax = 128 << 10

    private var version = 1
    private var holidays: [Series] = []

    init(_ calendar: HolidayCalendar) {
        var known: [String: (index: Int, day: Int64)] = [:]
        for holiday in calendar.holidays {
            let (index, previous) = known[holiday.name] ?? (holidays.count, 0)
            if index == holidays.count { holidays.append(Series(name: holiday.name, steps: [])) }
            holidays[index].steps.append(Int32(holiday.day - previous))
            known[holiday.name] = (index, holiday.day)
        }
    }

    var calendar: HolidayCalendar {
        HolidayCalendar(
            holidays.flatMap { series in
                var day: Int64 = 0
                return series.steps.map { step in
                    day += Int64(step)
                    return HolidayCalendar.Holiday(day: day, name: series.name)
                }
            })
    }

    /// The value of the key. Throws if it would exceed ``bytesMax``.
    func encoded() throws -> [UInt8] {
        let value = try JSONDocument.encode(self)
        guard value.count <= Self.bytesMax else {
            throw CalendarError(
                "the holidays and their names need more than \(Self.bytesMax >> 10) KiB; export fewer years")
        }
        return value
    }
}

extension EnergyStore {
    func calendar() async throws(ClientError) -> HolidayCalendar {
        try calendar(from: await documents.value(at: EnergyKeys.calendar)?.value)
    }

    /// Parses the key's value. The calendar is empty if that is absent or damaged.
    func calendar(from value: [UInt8]?) throws(ClientError) -> HolidayCalendar {
        try documents.decode(CalendarDocument.self, value, EnergyKeys.calendar)?.calendar ?? HolidayCalendar()
    }

    /// Replaces the calendar. It applies from the next reading.
    func setCalendar(_ calendar: HolidayCalendar) async throws {
        try await documents.replace(
            EnergyKeys.calendar, with: CalendarDocument(calendar).encoded(),
            formatVersion: CalendarDocument.formatVersion)
    }
}
