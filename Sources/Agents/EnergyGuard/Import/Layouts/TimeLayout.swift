import ApplicationKit
import CSV
import EnergyGuardRules
import Tables
import Wire

/// Where a table has its times, and how they are read.
struct TimeLayout {
    private(set) var start: StampColumns
    private(set) var end: StampColumns?
    /// Every column that holds a time, used or not.
    let indices: Set<Int>
    /// The columns of a table that has one row for each day.
    private(set) var slots: DaySlots?
    private(set) var order = DateText.Order.dayFirst
    /// The zone of times without an offset.
    private(set) var zone: CivilZone
    /// Whether the file names its zone, or gives each time an offset.
    private(set) var isZoneInFile = false
    private(set) var isNewestFirst = false
    /// Whether an end date is the last day of its interval, and not the day after it.
    private var includesEndDate = false

    /// `own` are the columns that belong together, where tables stand side by side.
    init(_ table: Table, own: [TableColumn]? = nil, options: MeterFileOptions, findings: inout Findings) throws {
        try Self.checkRowsHaveDates(in: table)
        let found = StampColumns.all(in: own ?? table.columns, isNamed: false)
        let named = try options[.time].map { StampColumns.all(in: try table.columns(of: .time, $0), isNamed: true) }
        let candidates = Self.finest(named ?? found)
        guard
            let first = candidates.first(where: { $0.role == .start }) ?? candidates.first(where: Self.isAbsolute)
                ?? candidates.first
        else {
            let numbered = table.columns.filter {
                $0.values.first.flatMap(Double.init).flatMap(RowTime.init(number:)) != nil
            }
            throw MeterFileRefusal(
                "no column holds dates; the columns are \(table.columns.map(\.name).cited)",
                numbered.map { .init(.time, table.uniqueName(of: $0)) })
        }
        (start, zone) = (first, options.zone)
        indices = Set((found + (named ?? [])).flatMap(\.columns).map(\.index))
        if start.clock == nil, !start.date[0].dates.hasTimeOfDay { slots = DaySlots(own ?? table.columns) }
        order = try DateOrderRule(table: table, options: options, hasSlots: slots != nil).order(
            of: start, findings: &findings)
        if let problem = start.date[0].dates.swapProblem(in: order) { throw MeterFileRefusal(problem) }
        let times = table.sample.compactMap {
            start.read($0, dayAbove: nil, order: order).map { $0.localMs + ($0.slot?.elapsedMs ?? 0) }
        }
        isNewestFirst = zip(times, times.dropFirst()).reduce(0) { $0 + ($1.1 - $1.0).signum() } < 0
        if slots == nil { findEnd(among: candidates, sample: table.sample) }
        // A date alone is a day of the building.
        let isDaily =
            start.clock == nil && slots == nil && start.date[0].holdsTimes && !start.date[0].dates.hasTimeOfDay
        let stated = isDaily ? nil : Self.statedZone(of: start, in: table, given: zone)
        zone = stated ?? zone
        isZoneInFile = stated != nil || Self.isAbsolute(start)
        if !isZoneInFile, !isDaily { try options.requireZone() }
        let clock =
            Self.isAbsolute(start) && stated == nil
            ? "with their own offset from UTC" : "in \(zone.name)\(stated == nil ? "" : ", as the file says")"
        let columns =
            end.map { "Intervals run from \(start.name.cited) to \($0.name.cited)" }
            ?? "Times are in \(start.name.cited)"
        findings.understood.append("\(columns), \(clock)\(isNewestFirst ? ", newest first" : "").")
    }

    func read(_ row: TableRow, dayAbove: DateText.Day?) -> RowTime? {
        guard var time = start.read(row, dayAbove: dayAbove, order: order) else { return nil }
        guard let end else { return time }
        guard let last = end.read(row, dayAbove: time.day, order: order) else { return nil }
        time.end = (last.localMs + (includesEndDate ? CivilTime.dayMs : 0), last.offsetSeconds)
        return time
    }

    /// The moment of a time that does not depend on the order of the rows: one with an offset, or a numbered interval.
    func fixedMoment(of time: RowTime) -> Int64? {
        if let offset = time.offsetSeconds { return time.localMs - Int64(offset) * 1_000 }
        return time.slot.flatMap { slot in zone.moments(localMs: time.localMs).first.map { $0 + slot.elapsedMs } }
    }

    /// The length of a row's interval that begins at `startMs`; nil if the row states none.
    func lengthMs(of time: RowTime, startMs: Int64) -> Int64? {
        guard let end = time.end else { return nil }
        let shownMs = end.localMs - time.localMs
        var lengthMs = shownMs
        if let offset = end.offsetSeconds {
            lengthMs = end.localMs - Int64(offset) * 1_000 - startMs
        } else if shownMs <= 0 || zone.offsetSeconds(atMs: startMs) != zone.offsetSeconds(atMs: startMs + shownMs) {
            lengthMs = zone.moments(localMs: end.localMs).first { $0 > startMs }.map { $0 - startMs } ?? shownMs
            // The end may be stamped by the clock from before the change.
            if (1...3_600_000).contains(shownMs) { lengthMs = min(lengthMs, shownMs) }
        }
        // An end without a date of its own may be on the next day, and `00:14` or `00:14:59` is the last moment of a quarter.
        if lengthMs <= 0 { lengthMs += CivilTime.dayMs }
        if lengthMs % 60_000 >= 59_000 { return lengthMs + 60_000 - lengthMs % 60_000 }
        return lengthMs % 300_000 == 240_000 ? lengthMs + 60_000 : lengthMs
    }

    /// Refuses a table that has each date alone in a row. Nothing shows to which day the 00:00 beside such a row belongs.
    private static func checkRowsHaveDates(in table: Table) throws(MeterFileRefusal) {
        func stamps(_ row: TableRow) -> [DateText.Stamp] { row.record.fields.compactMap { DateText($0)?.start } }
        for (row, next) in zip(table.sample, table.sample.dropFirst())
        where row.record.fields.count(where: { !$0.isEmpty }) == 1 && stamps(row).first?.day != nil {
            guard stamps(next).first != nil, stamps(next).allSatisfy({ $0.day == nil }) else { continue }
            throw MeterFileRefusal(
                "line \(row.record.line) has only a date, and the rows below it only a time of day; "
                    + "that layout is not read, so write the date into each row")
        }
    }

    /// Leaves out times of bookkeeping, and those that change far less often than others, such as a billing period.
    private static func finest(_ stamps: [StampColumns]) -> [StampColumns] {
        let measured = stamps.filter { !Words($0.name).has(MeterVocabulary.bookkeeping) }
        let pool = measured.isEmpty ? stamps : measured
        let most = pool.map(\.changes).max() ?? 0
        return pool.filter { 2 * $0.changes >= most }
    }

    private static func isAbsolute(_ stamp: StampColumns) -> Bool {
        stamp.columns.contains { $0.dates.hasOffsets }
            || stamp.date.count == 1 && stamp.date[0].values.contains { Double($0) ?? 0 > 1e8 && DateText($0) == nil }
    }

    /// The end is a column that says so, or one whose times are the starts of neighbouring rows.
    private mutating func findEnd(among candidates: [StampColumns], sample: [TableRow]) {
        let order = order
        func times(_ stamp: StampColumns) -> [Int64] {
            sample.compactMap { stamp.read($0, dayAbove: nil, order: order)?.localMs }
        }
        func meets(_ first: StampColumns, _ second: StampColumns) -> Bool {
            let (starts, ends) = (times(first), times(second))
            let distinct = Set(starts).sorted()
            let next = Dictionary(uniqueKeysWithValues: zip(distinct, distinct.dropFirst()))
            return 2 * zip(starts, ends).count { next[$0] == $1 } >= max(1, starts.count)
        }
        let ends = candidates.filter { $0.role == .end }
        if start.role == .end, let other = candidates.first(where: { $0.role == nil && meets($0, start) }) {
            start = other
        }
        let (first, others) = (start, candidates.filter { $0.name != start.name })
        guard first.role != .end else { return }
        end =
            ends.first { Self.isAbsolute($0) == Self.isAbsolute(first) }
            ?? others.first {
                $0.role == nil && Self.isAbsolute($0) == Self.isAbsolute(first)
                    && !Words($0.name + " " + first.name).has("utc gmt") && meets(first, $0)
            }
        guard let end, end.clock == nil, !end.date[0].dates.hasTimeOfDay, end.date[0].dates.days > 0 else { return }
        includesEndDate =
            !meets(first, end) && !times(end).allSatisfy { CivilTime.date(day: $0 / CivilTime.dayMs).day == 1 }
            || times(first) == times(end)
    }

    /// A zone that the header of the time, a line above the table or a column names.
    private static func statedZone(of stamp: StampColumns, in table: Table, given: CivilZone) -> CivilZone? {
        let lines =
            table.preamble.map { $0.joined(separator: " ") }
            + table.columns.filter { $0.values.count == 1 }.map { "\($0.name) \($0.values[0])" }
        for text in stamp.columns.map(\.name) + lines.filter({ Words($0).has(MeterVocabulary.zone) }) {
            let pieces = text.split { $0.isWhitespace || "()[],;".contains($0) }.map(String.init)
            if let named = pieces.lazy.filter({ $0.contains("/") }).compactMap({ try? ZoneFile.zone(named: $0) }).first
            {
                return named
            }
            if let abbreviated = ZoneAbbreviation.zone(in: text, given: given) { return abbreviated }
            // `(UTC+01:00) Amsterdam` names a zone with summer time.
            guard Words(text).has("utc gmt zulu"), !text.contains(":00) ") else { continue }
            let offset = pieces.lazy.compactMap { DateText("00:00 " + $0)?.start.offsetSeconds }.first { $0 != 0 }
            return offset.map {
                CivilZone(name: "UTC\($0 < 0 ? "" : "+")\(Double($0) / 3_600)", utcOffsetMinutes: $0 / 60)
            } ?? .utc
        }
        return nil
    }
}
