import CSV
import Tables
import TimeZones
import Wire

/// Reads the order time and the time window of each row.
struct OrderTimes {
    /// A time in milliseconds since 1970.
    struct Instant {
        var ms: Int64
        /// False if only its distance from other such times is known: it has no zone, no date, or counts seconds from any start.
        var isAnchored: Bool
    }

    /// A time as far as its cells state it.
    private struct Stamp {
        var day: Int64?
        var clockMs: Int64?
        var offsetSeconds: Int?
        var isElapsed = false

        static func at(ms: Int64, offsetSeconds: Int?) -> Self {
            let day = CivilTime.floorDivide(ms, CivilTime.dayMs)
            return Self(day: day, clockMs: ms - day * CivilTime.dayMs, offsetSeconds: offsetSeconds)
        }
    }

    /// The days of spreadsheets from 1982 to 2119.
    private static let serialDays = 30_000.0..<80_000

    private let columns: OrderColumns
    private let options: OrderFileOptions
    /// Nil while the file leaves it open.
    private let dateOrder: DateText.Order?
    /// Whether the order times are times of day, as the first one decides, and the last of them.
    private var isOfDay: Bool?
    private var lastOfDayMs: Int64 = 0

    init(_ table: Table, columns: OrderColumns, options: OrderFileOptions) throws(FileProblem) {
        self.columns = columns
        self.options = options
        let dates = OrderField.allCases.filter(\.holdsTimes).flatMap { columns[$0] }.map(\.dates).filter { $0.days > 0 }
        if let given = options.dateOrder {
            dateOrder = given
        } else if let proven = try Self.provenOrder(of: dates) {
            dateOrder = proven
        } else {
            // No locale with decimal commas writes the month first. With one order date, only the times of day matter.
            let hasWindows = [OrderField.earliest, .latest, .window].contains { !columns[$0].isEmpty }
            let isIrrelevant = !hasWindows && dates.allSatisfy { $0.dayChanges == 0 }
            dateOrder = isIrrelevant || table.columns.contains { $0.evidence.proven == .comma } ? .dayFirst : nil
        }
        for column in dates {
            if let problem = column.swapProblem(in: dateOrder ?? .dayFirst) { throw FileProblem(problem) }
        }
    }

    /// The day on which an instant falls in the file's zone.
    func day(ofMs ms: Int64) -> Int64 {
        CivilTime.floorDivide((options.zone ?? .utc).localMs(atMs: ms), CivilTime.dayMs)
    }

    /// The time in a field; nil if its cells are empty. Times of day count from `firstDay`, and go on past midnight.
    mutating func time(_ field: OrderField, in row: TableRow, firstDay: Int64) throws(FileProblem) -> Instant? {
        guard var stamp = try stamps(field, in: row)?.start else { return nil }
        guard isOfDay ?? (stamp.day == nil) == (stamp.day == nil) else {
            throw FileProblem("its time is written otherwise than those above: a time of day, or none")
        }
        isOfDay = stamp.day == nil
        if stamp.day == nil {
            var ms = lastOfDayMs - lastOfDayMs % CivilTime.dayMs + (stamp.clockMs ?? 0)
            // Rows may be in any order within half a day.
            if ms < lastOfDayMs - CivilTime.dayMs / 2 { ms += CivilTime.dayMs }
            lastOfDayMs = ms
            stamp = Stamp.at(ms: firstDay * CivilTime.dayMs + ms, offsetSeconds: stamp.offsetSeconds)
        }
        return try instant(stamp)
    }

    /// The ends of a row's window. A date alone means the whole day. A time of day is on the window's day, or else on `defaultDay`.
    func window(
        in row: TableRow, defaultDay: () throws -> Int64
    ) throws -> (earliest: Instant?, latest: Instant?) {
        let window = try stamps(.window, in: row)
        let ownStart = try stamps(.earliest, in: row)?.start
        var end = try stamps(.latest, in: row)?.start ?? window.map { $0.end ?? $0.start }
        var start = ownStart ?? window?.start
        // A single time in the window's column is a deadline on its day.
        if ownStart == nil, window?.end == nil { start?.clockMs = nil }
        guard start != nil || end != nil else { return (nil, nil) }
        let day = try start?.day ?? window?.start.day ?? end?.day ?? defaultDay()
        start?.day = day
        if let last = end, last.day == nil {
            end?.day = day + (last.clockMs ?? .max < start?.clockMs ?? 0 ? 1 : 0)
        }
        if end?.clockMs == nil { end?.clockMs = CivilTime.dayMs }
        return (try start.map(instant), try end.map(instant))
    }

    private func instant(_ stamp: Stamp) throws(FileProblem) -> Instant {
        let localMs = (stamp.day ?? 0) * CivilTime.dayMs + (stamp.clockMs ?? 0)
        if let offset = stamp.offsetSeconds {
            return Instant(ms: localMs - Int64(offset) * 1_000, isAnchored: !stamp.isElapsed)
        }
        guard let zone = options.zone else { return Instant(ms: localMs, isAnchored: false) }
        let moments = zone.moments(localMs: localMs)
        guard moments.count == 1 else {
            let fault = moments.isEmpty ? "skip" : "repeat"
            throw FileProblem("it has a time that the clocks of \(zone.name) \(fault): write its offset, as in +01:00")
        }
        return Instant(ms: moments[0], isAnchored: true)
    }

    /// Joins the cells of a field, of which one may have the date and one the time of day.
    private func stamps(_ field: OrderField, in row: TableRow) throws(FileProblem) -> (start: Stamp, end: Stamp?)? {
        var joined: (start: Stamp, end: Stamp?)?
        for column in columns[field] where !row[column.index].isEmpty {
            var found = try stamps(field, column, in: row)
            if let other = joined {
                let day = other.start.day ?? found.start.day
                if other.start.clockMs != nil { found = other }
                found.start.day = day
            }
            joined = found
        }
        return joined
    }

    private func stamps(
        _ field: OrderField, _ column: TableColumn, in row: TableRow
    ) throws(FileProblem) -> (start: Stamp, end: Stamp?) {
        let text = row[column.index]
        let number = column.number(in: row)
        // Eight digits are a date such as 20260318 only if the whole column is.
        let isCount = number != nil && (columns.units[field] != nil || column.dates.days < column.numbers)
        guard !isCount, let date = DateText(text) else {
            guard let number, let stamp = stamp(number, unit: columns.units[field]) else {
                let isUnrelated = field != .time && !column.holdsTimes
                let offer = isUnrelated ? "; ignore the column with \(options.offer("\(field.rawValue)=none"))" : ""
                throw FileProblem("\(column.name) is not a date or a time: \(text.quoted)\(offer)")
            }
            return (stamp, nil)
        }
        var start = try stamp(date.start, text)
        // A workbook gives midnight to dates without a time.
        if start.day != nil, start.offsetSeconds == nil, !column.dates.hasTimeOfDay { start.clockMs = nil }
        if start.offsetSeconds == nil, Words(column.name).has("utc gmt") { start.offsetSeconds = 0 }
        guard let writtenEnd = date.end else { return (start, nil) }
        var end = try stamp(writtenEnd, text)
        // The end of `2026-03-18 08:00-10:00` reads as an offset too.
        let isOffset = end.day == nil && end.clockMs == date.start.offsetSeconds.map { Int64($0) * -1_000 }
        guard field == .window else {
            if isOffset { return (start, nil) }
            throw FileProblem("\(column.name) is a range: give \(options.offer("window=\(column.name)"))")
        }
        if isOffset { start.offsetSeconds = nil }
        end.offsetSeconds = end.offsetSeconds ?? start.offsetSeconds
        return (start, end)
    }

    private func stamp(_ written: DateText.Stamp, _ text: String) throws(FileProblem) -> Stamp {
        guard let date = written.day else {
            return Stamp(clockMs: written.clockMs, offsetSeconds: written.offsetSeconds)
        }
        guard dateOrder != nil || date.number(.dayFirst) == date.number(.monthFirst) else {
            let flag = options.flag(.dates)
            throw FileProblem(
                "\(text.quoted) may have the day or the month first: give \(flag) day-first or \(flag) month-first")
        }
        guard let day = date.number(dateOrder ?? .dayFirst) else {
            throw FileProblem("\(text.quoted) is not a date with the \(dateOrder == .dayFirst ? "day" : "month") first")
        }
        return Stamp(day: day, clockMs: written.clockMs, offsetSeconds: written.offsetSeconds)
    }

    /// Seconds from any start or since 1970, milliseconds since 1970, or a spreadsheet's days.
    private func stamp(_ number: Double, unit: String?) -> Stamp? {
        if unit == "days" { return SerialDate.localMs(number).map { Stamp.at(ms: $0, offsetSeconds: nil) } }
        guard abs(number) < 1e13 else { return nil }
        var stamp = Stamp.at(ms: Int64((abs(number) < 1e12 ? number * 1_000 : number).rounded()), offsetSeconds: 0)
        stamp.isElapsed = number < 1e9
        return stamp
    }

    /// Why the numbers of a time column may not be the seconds that they are read as; nil if nothing suggests that.
    static func doubt(about field: OrderField, _ columns: OrderColumns, options: OrderFileOptions) -> String? {
        guard let column = columns[field].first, columns.units[field] == nil, column.wholeRange == nil,
            let example = column.values.first,
            column.values.allSatisfy({ Double($0.replacing(",", with: ".")).map(serialDays.contains) == true })
        else { return nil }
        let offers = ["s", "days"].map { options.offer("\(field.rawValue)=\(column.name):\($0)") }
        return "\(example.quoted) may be seconds or a spreadsheet's date: give \(offers[0]) or \(offers[1])"
    }

    private static func provenOrder(of columns: [DateEvidence]) throws(FileProblem) -> DateText.Order? {
        var (dayFirst, monthFirst): (DateEvidence.Example?, DateEvidence.Example?)
        for column in columns {
            switch column.order {
            case .proven(.dayFirst, let example): dayFirst = example
            case .proven(.monthFirst, let example): monthFirst = example
            case .contradictory(let day, let month): (dayFirst, monthFirst) = (day, month)
            // Unlike a meter's days, those of orders need not be consecutive.
            case .irrelevant, .consecutive, .open: break
            }
        }
        guard let dayFirst, let monthFirst else {
            return dayFirst != nil ? .dayFirst : monthFirst.map { _ in .monthFirst }
        }
        throw FileProblem(
            "line \(dayFirst.line): \(dayFirst.text.quoted) has the day first, but line \(monthFirst.line): "
                + "\(monthFirst.text.quoted) has the month first")
    }
}
