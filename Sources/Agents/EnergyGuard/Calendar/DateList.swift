import CSV
import JSON
import Tables

/// Holidays as people list them: a date or a range on each line, with an optional name, below optional titles and a header.
struct DateList {
    private struct Row {
        let line: Int
        var dates: [(date: DateText, text: String)] = []
        var words: [String] = []
        /// The first cell that is shaped like a date and is none.
        var invalid: String?
    }

    private static let startWords: Words.Vocabulary = "from start begin first von beginn dal inizio du debut desde van"
    private static let endWords: Words.Vocabulary = "to end until last bis ende al fine au fin hasta tot"
    private static let fix =
        "write one date such as 2026-12-25, or a range such as 2026-12-24..2027-01-06, on each line"

    private let rows: [Row]

    /// Reads UTF-8, with the separator that yields the most dates. `#` begins a line of comment.
    init(text: [UInt8]) {
        let separators = CSVRecords.separators.filter { $0 == CSVRecords.separators[0] || text.contains($0) }
        let readings = separators.map { separator in
            let records = CSVRecords(text, separator: separator).filter { $0.fields.first?.hasPrefix("#") != true }
            return (
                rows: records.map { Self.row($0.fields, line: $0.line) },
                divided: records.count { $0.fields.count > 1 }
            )
        }
        let ranks = readings.map { ($0.rows.count { !$0.dates.isEmpty }, $0.divided) }
        rows = ranks.indices.max { ranks[$0] < ranks[$1] }.map { readings[$0].rows } ?? []
    }

    /// Reads an array of dates or of objects with `date` and `name`, alone or as the member `holidays`. An item counts as a line.
    init(json: [UInt8]) throws(CalendarError) {
        let value: JSONValue
        do { value = try JSONValue(parsing: json) } catch { throw CalendarError("the file is not JSON: \(error)") }
        guard case .array(let items) = value["holidays"] ?? value else {
            throw CalendarError("expected a JSON array of dates, or an object with such an array as \"holidays\"")
        }
        rows = try items.enumerated().map { index, item throws(CalendarError) in
            guard case .string(let text) = item["date"] ?? item, let date = Self.date(text) else {
                throw CalendarError("item \(index + 1) has no date such as \"2026-12-25\"")
            }
            var row = Row(line: index + 1, dates: [(date, text)])
            if case .string(let name) = item["name"] { row.words = [name] }
            return row
        }
    }

    func mark(_ days: inout CalendarFile.Days) throws(CalendarError) {
        let filled = rows.filter { !$0.dates.isEmpty || !$0.words.isEmpty }
        let first = filled.firstIndex { !$0.dates.isEmpty || $0.invalid != nil } ?? filled.count
        guard first < filled.count else {
            throw CalendarError("the file is not iCalendar and has no date; \(Self.fix)")
        }
        let header = filled[..<first].last?.words.map(Words.init) ?? []
        let hasRanges = header.contains { $0.has(Self.startWords) } && header.contains { $0.has(Self.endWords) }
        let order = try order()
        for row in filled[first...] {
            if let text = row.invalid ?? (row.dates.isEmpty ? row.words.first : nil) {
                throw CalendarError(line: row.line, "\(CalendarError.quoted(text)) is not a date; \(Self.fix)")
            }
            for range in try Self.ranges(of: row, order: order, hasRanges: hasRanges) {
                try days.add(range, name: row.words.joined(separator: ", "), line: row.line)
            }
        }
    }

    private static func ranges(of row: Row, order: DateText.Order, hasRanges: Bool) throws(CalendarError)
        -> [ClosedRange<Int64>]
    {
        var bounds = try row.dates.map { date, text throws(CalendarError) in
            guard let first = date.start.day?.number(order), let last = (date.end?.day ?? date.start.day)?.number(order)
            else { throw CalendarError(line: row.line, "the date \(CalendarError.quoted(text)) does not exist") }
            // A local midnight that is written in UTC may lie in the day before.
            if date.start.offsetSeconds == 0, date.start.clockMs ?? 0 != 0 {
                throw CalendarError(line: row.line, "the local day of \(CalendarError.quoted(text)) is unknown; \(fix)")
            }
            return (first: first, last: last)
        }
        if bounds.count == 2, hasRanges {
            bounds = [(bounds[0].first, bounds[1].last)]
        } else if bounds.count == 2, abs(bounds[1].first - bounds[0].last) > 1 {
            throw CalendarError(
                line: row.line, "two dates may be two days or a range; name the columns from and to, or \(fix)")
        }
        guard bounds.allSatisfy({ $0.first <= $0.last }) else {
            throw CalendarError(line: row.line, "the range ends before it begins")
        }
        return bounds.map { $0.first...$0.last }
    }

    /// The order of day and month in which all dates exist. Dates with points have the day first in every locale.
    private func order() throws(CalendarError) -> DateText.Order {
        let days = rows.flatMap { row in
            row.dates.flatMap { date, text in
                [date.start.day, date.end?.day].compactMap { $0.map { (day: $0, text: text, line: row.line) } }
            }
        }
        let open = days.filter { $0.day.number(.dayFirst) != $0.day.number(.monthFirst) }
        guard let example = open.first else { return .dayFirst }
        let possible = [DateText.Order.dayFirst, .monthFirst].filter { order in
            open.allSatisfy { $0.day.number(order) != nil }
        }
        if possible.count == 1 { return possible[0] }
        if possible.count == 2, open.allSatisfy({ $0.text.drop { !$0.isNumber }.first { !$0.isNumber } == "." }) {
            return .dayFirst
        }
        throw CalendarError(
            line: example.line,
            "the order of day and month in \(CalendarError.quoted(example.text)) is unclear; \(Self.fix)")
    }

    private static func row(_ cells: [String], line: Int) -> Row {
        var row = Row(line: line)
        for cell in cells where !cell.isEmpty {
            // A name may follow the date after a space. The longest date wins, and no date has more than twelve words.
            let words = cell.split(maxSplits: 12, whereSeparator: \.isWhitespace)
            let found = words.indices.reversed().lazy.compactMap { last -> (DateText, String, Int)? in
                let text = words[...last].joined(separator: " ")
                return date(text).map { ($0, text, last) }
            }.first
            let rest = words.dropFirst(found.map { $0.2 + 1 } ?? 0).joined(separator: " ").drop { "-–:# ".contains($0) }
            if let (date, text, _) = found { row.dates.append((date, text)) }
            if !rest.isEmpty { row.words.append(String(rest)) }
            if row.invalid == nil, resemblesDate(rest, followsDate: found != nil) { row.invalid = cell }
        }
        if row.invalid == nil, row.dates.isEmpty, let cell = row.words.first, cell.first?.isNumber == true,
            cell.count(where: \.isNumber) > 4
        {
            row.invalid = cell
        }
        return row
    }

    /// Whether the rest of a cell has a numeric date that would silently become part of a name.
    private static func resemblesDate(_ text: Substring, followsDate: Bool) -> Bool {
        text.split { !$0.isNumber && !"-./".contains($0) }.prefix(followsDate ? .max : 1).contains { word in
            (followsDate || text.hasPrefix(word)) && word.split { !$0.isNumber }.count >= 3
        }
    }

    /// A day or a range of days. A month such as `2026-12`, which `DateText` takes for its first day, is none.
    private static func date(_ text: String) -> DateText? {
        // After a dash, `DateText` would take the next year or day for a time.
        let range = ["..", " - ", "–"].reduce(text) { $0.replacing($1, with: " to ") }
        let numbers = text.split { !$0.isNumber }
        guard numbers.count >= (text.contains(where: \.isLetter) ? 2 : 3) || numbers.first?.count == 8,
            let date = DateText(range), date.start.day != nil
        else { return nil }
        return date
    }
}
