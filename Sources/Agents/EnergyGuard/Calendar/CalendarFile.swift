import EnergyGuardRules
import JSON
import Tables
import Wire

/// Why a calendar file cannot be used.
struct CalendarError: Error, Equatable, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }

    init(line: Int, _ problem: String) { description = "line \(line): \(problem)" }

    /// A piece of the file as a message quotes it.
    static func quoted(_ text: some StringProtocol) -> String {
        "\"\(String(String(text).unicodeScalars.prefix(60)))\""
    }
}

/// The holidays of a file: iCalendar, a list of dates, or such a list in JSON.
struct CalendarFile: Equatable {
    /// Collects the days of a file within the limits.
    struct Days {
        private(set) var holidays: [HolidayCalendar.Holiday] = []
        private(set) var hasDaysOutOfRange = false

        mutating func add(_ days: ClosedRange<Int64>, name: String, line: Int) throws(CalendarError) {
            guard days.count <= CalendarFile.spanDaysMax else {
                throw CalendarError(line: line, "\(days.count) days in a row are more than a year; check the dates")
            }
            guard days.overlaps(HolidayCalendar.days) else {
                hasDaysOutOfRange = true
                return
            }
            guard holidays.count + days.count <= CalendarFile.daysMax else {
                throw CalendarError(line: line, "the file marks more than \(CalendarFile.daysMax) days")
            }
            let words = String(name.unicodeScalars.prefix(CalendarFile.nameLengthMax)).split(
                whereSeparator: \.isWhitespace)
            let name = words.joined(separator: " ")
            holidays += days.map { HolidayCalendar.Holiday(day: $0, name: name) }
        }
    }

    static let bytesMax = 2 << 20
    /// Days that a file may mark, repetitions included.
    static let daysMax = 200_000
    static let spanDaysMax = 366
    /// Longer names are cut, in Unicode scalars.
    static let nameLengthMax = 100

    let calendar: HolidayCalendar
    /// What was left out, as sentences.
    let notes: [String]

    /// Reads a file. `zone` is the building's, which only events with times in UTC need.
    init(_ bytes: [UInt8], zone: CivilZone?, encoding: TextEncoding = .unnamed) throws(CalendarError) {
        if bytes.starts(with: [0x1F, 0x8B]) || bytes.starts(with: FileFormat.zipSignature) {
            throw CalendarError("the file is an archive or a workbook; unpack it, or save it as CSV")
        }
        let text: [UInt8]
        do { text = try encoding.decode(encoding.name == nil ? ICalendar.joiningCharacters(in: bytes) : bytes) } catch {
            throw CalendarError("\(error)")
        }
        let start = String(decoding: text.drop { $0 <= 0x20 }.prefix(6), as: UTF8.self).uppercased()
        var (days, notes) = (Days(), [String]())
        if start == "BEGIN:" {
            notes = try ICalendar(text).mark(&days, zone: zone)
        } else if start.hasPrefix("[") || start.hasPrefix("{") {
            try DateList(json: text).mark(&days)
        } else {
            try DateList(text: text).mark(&days)
        }
        calendar = HolidayCalendar(days.holidays)
        guard !calendar.holidays.isEmpty else {
            throw CalendarError((["the file marks no whole day between 2000 and 2099"] + notes).joined(separator: ". "))
        }
        self.notes = notes + (days.hasDaysOutOfRange ? ["Days before 2000 and after 2099 are left out."] : [])
    }
}
