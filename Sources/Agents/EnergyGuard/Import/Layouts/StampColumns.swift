import Tables
import Wire

/// The columns that together give one time in each row.
struct StampColumns {
    enum Clock {
        case column(TableColumn)
        /// The hours or settlement periods of a day, counted from `first`.
        case numbered(TableColumn, first: Int, stepMs: Int64)
    }

    /// One column, or those of year, month and day.
    let date: [TableColumn]
    var clock: Clock?

    var columns: [TableColumn] {
        switch clock {
        case .column(let column), .numbered(let column, _, _): date + [column]
        case nil: date
        }
    }

    var name: String { columns.map(\.name).joined(separator: "+") }
    var changes: Int { columns.map(\.changes).max() ?? 0 }

    /// What the headers say that the time marks.
    var role: MeterFileOptions.Stamps? {
        for words in columns.reversed().map({ Words($0.name) })
        where words.has(MeterVocabulary.start) != words.has(MeterVocabulary.end) {
            return words.has(MeterVocabulary.start) ? .start : .end
        }
        return nil
    }

    /// All the ways in which columns form a time. `isNamed` trusts that each column is part of one.
    static func all(in columns: [TableColumn], isNamed: Bool) -> [Self] {
        let clocks = columns.filter { holdsClocks($0, isNamed: isNamed && $0.index != columns[0].index) }
        var dates = columns.filter { column in holdsDates(column) && !clocks.contains { $0.index == column.index } }.map
        { [$0] }
        let parts = [MeterVocabulary.year, MeterVocabulary.month, MeterVocabulary.day].compactMap { list in
            columns.first { $0.wholeRange != nil && Words($0.name).has(list) }
        }
        if dates.isEmpty, parts.count == 3 { dates = [parts] }
        if dates.isEmpty, let first = columns.first,
            isNamed || first.wholeRange.map({ $0.lowerBound > 9e8 }) == true && first.changes > 0
        {
            dates = [[first]]
        }
        var stamps = dates.map { Self(date: $0) }
        guard !dates.isEmpty else { return [] }
        // A time of day does not belong to the date on which its row was last revised.
        let owners = dates.indices.filter { isNamed || !Words(dates[$0][0].name).has(MeterVocabulary.bookkeeping) }
        for clock in clocks
        where clock.changes > 0 || clocks.count == 1 && !dates[0][0].dates.hasTimeOfDay || clock.filled == 1 {
            let owner = owners.last { dates[$0][0].index < clock.index } ?? owners.first ?? 0
            if stamps[owner].clock == nil, !dates[owner][0].dates.hasTimeOfDay {
                stamps[owner].clock = .column(clock)
            } else {
                stamps.append(Self(date: dates[owner], clock: .column(clock)))
            }
        }
        if clocks.isEmpty,
            let daily = stamps.firstIndex(where: {
                !$0.date[0].dates.hasTimeOfDay && $0.date[0].changes * 2 < $0.date[0].filled
            })
        {
            stamps[daily].clock =
                columns.lazy.compactMap { numbering(of: $0, isNamed: isNamed && parts.count < 3) }.first
        }
        return stamps
    }

    /// The time in a row; nil if a cell is not one. An empty date is taken from `dayAbove`, as in merged cells.
    func read(_ row: TableRow, dayAbove: DateText.Day?, order: DateText.Order) -> RowTime? {
        let text = date.count == 1 ? row[date[0].index] : date.map { row[$0.index] }.joined(separator: "-")
        var shown = DateText(text)
        if shown?.start.day == nil, let number = date[0].measurement(in: row)?.value, date.count == 1 {
            return clock == nil ? RowTime(number: number) : nil
        }
        let day = text.isEmpty && clock != nil ? dayAbove : shown?.start.day
        guard let midnightMs = day?.number(order).map({ $0 * CivilTime.dayMs }) else { return nil }
        var hasRanges = date[0].dates.hasRanges
        switch clock {
        case .numbered(let column, let first, let stepMs):
            guard let number = Int(row[column.index]) else { return nil }
            return RowTime(day: day, localMs: midnightMs, slot: (Int64(number - first) * stepMs, stepMs))
        case .column(let column):
            shown = Self.clock(row[column.index])
            hasRanges = column.dates.hasRanges
        case nil: break
        }
        guard let shown else { return nil }
        var time = RowTime(
            day: day, localMs: midnightMs + (shown.start.clockMs ?? 0), offsetSeconds: shown.start.offsetSeconds)
        if hasRanges, let end = shown.end {
            time.end = (end.localMs(order) ?? midnightMs + (end.clockMs ?? 0), end.offsetSeconds)
            time.offsetSeconds = end.offsetSeconds == nil ? nil : time.offsetSeconds
        }
        return time
    }

    /// A time of day, also in the forms that are one only after a date: `0815`, `8.15`, `08 - 09`.
    private static func clock(_ text: String) -> DateText? {
        (DateText(text) ?? startOfHourRange(text) ?? DateText("20000101 " + text)).flatMap {
            $0.start.clockMs == nil ? nil : $0
        }
    }

    private static func startOfHourRange(_ text: String) -> DateText? {
        let hours = text.filter { !$0.isWhitespace }.split { "-–".contains($0) }
        guard hours.count == 2, let from = Int(hours[0]), let to = Int(hours[1]), from < 24, to % 24 == (from + 1) % 24
        else { return nil }
        return DateText("\(from):00")
    }

    private static func holdsDates(_ column: TableColumn) -> Bool {
        if column.holdsTimes { return 2 * column.dates.days > column.filled }
        return Words(column.name).has(MeterVocabulary.time) && 2 * column.numbers > column.filled
            && column.values.prefix(5).contains {
                Double($0.split(separator: ",").joined(separator: ".")).flatMap(RowTime.init(number:)) != nil
            }
    }

    private static func holdsClocks(_ column: TableColumn, isNamed: Bool) -> Bool {
        let words = Words(column.name)
        if column.holdsTimes {
            return 2 * column.dates.days <= column.filled && (isNamed || !words.has(MeterVocabulary.bookkeeping))
        }
        return (isNamed || words.has(MeterVocabulary.time) && ChannelMeaning([column.name]).quantity == nil)
            && column.filled > 0
            && column.values.allSatisfy { clock($0) != nil }
    }

    private static func numbering(of column: TableColumn, isNamed: Bool) -> Clock? {
        guard let range = column.wholeRange, range.lowerBound >= 0, range.upperBound <= 300, column.changes > 0,
            isNamed || Words(column.name).has(MeterVocabulary.slot) && ChannelMeaning([column.name]).unit == nil
        else { return nil }
        // The day on which clocks go back has one hour more.
        guard
            let count = [24, 48, 96, 288].first(where: {
                (Double($0 - 1)...Double($0 + $0 / 24)).contains(range.upperBound)
            })
        else { return nil }
        return .numbered(column, first: range.lowerBound == 0 ? 0 : 1, stepMs: CivilTime.dayMs / Int64(count))
    }
}

/// The time of a row as it is written.
struct RowTime {
    var day: DateText.Day?
    /// Milliseconds since 1970 as if the clock showed UTC.
    var localMs: Int64
    var offsetSeconds: Int?
    var end: (localMs: Int64, offsetSeconds: Int?)?
    /// For a numbered interval, the time that has passed since the midnight in `localMs`, and its length.
    var slot: (elapsedMs: Int64, lengthMs: Int64)?
}

extension RowTime {
    /// Seconds, milliseconds, microseconds or nanoseconds since 1970, or a spreadsheet's serial number.
    init?(number: Double) {
        if (30_000..<80_000).contains(number), let localMs = SerialDate.localMs(number) {
            self.init(localMs: localMs)
        } else if let ms = [1e3, 1, 1e-3, 1e-6].lazy.map({ number * $0 }).first(where: (1e11..<1e13).contains) {
            self.init(localMs: Int64(ms.rounded()), offsetSeconds: 0)
        } else {
            return nil
        }
    }
}
