/// What the dates and times of one column show about their form.
package struct DateEvidence: Sendable {
    /// A cell and its line.
    package struct Example: Sendable {
        package let text: String
        package let line: Int
    }

    /// What shows the order of day and month.
    package enum OrderVerdict: Sendable {
        /// Both orders read every date alike.
        case irrelevant
        /// This date exists in one order only.
        case proven(DateText.Order, by: Example)
        /// Each of these dates exists in one order only, and the orders differ.
        case contradictory(dayFirst: Example, monthFirst: Example)
        /// In this order one day follows another, and in the other the dates leap by months.
        case consecutive(DateText.Order, Example)
        /// Nothing shows it.
        case open(Example)
    }

    /// The cells with a date.
    package private(set) var days = 0
    /// The cells with a time of day.
    package private(set) var clocks = 0
    /// Whether a time of day other than 00:00 occurs.
    package private(set) var hasTimeOfDay = false
    /// How often the date differs from that of the row before.
    package private(set) var dayChanges = 0
    private var offsets = 0
    private var ranges = 0
    private var plausibleRanges = 0
    private var onlyDayFirst: Example?
    private var onlyMonthFirst: Example?
    private var open: Example?
    private var hasPoints = false
    private var stepsOfOneDay = (dayFirst: 0, monthFirst: 0)
    private var swaps = (dayFirst: SwappedDates(), monthFirst: SwappedDates())
    private var previous: DateText.Day?

    /// Whether the cells are ranges such as `00:00-00:15`. An offset such as `-05:00` does not stay just after the time before it.
    package var hasRanges: Bool { 10 * plausibleRanges > 9 * max(days, clocks) }
    /// Whether the cells say their offset from UTC.
    package var hasOffsets: Bool { offsets > 0 && !(hasRanges && offsets < ranges) }

    /// The order of day and month.
    package var order: OrderVerdict {
        switch (onlyDayFirst, onlyMonthFirst) {
        case (let day?, let month?): return .contradictory(dayFirst: day, monthFirst: month)
        case (let day?, nil): return .proven(.dayFirst, by: day)
        case (nil, let month?): return .proven(.monthFirst, by: month)
        case (nil, nil):
            guard let open else { return .irrelevant }
            if hasPoints { return .proven(.dayFirst, by: open) }
            guard 2 * max(stepsOfOneDay.dayFirst, stepsOfOneDay.monthFirst) >= dayChanges,
                stepsOfOneDay.dayFirst != stepsOfOneDay.monthFirst
            else { return .open(open) }
            return .consecutive(stepsOfOneDay.dayFirst > stepsOfOneDay.monthFirst ? .dayFirst : .monthFirst, open)
        }
    }

    /// The problem of a column in which, read in this order, day and month are swapped wherever they can be; otherwise nil.
    package func swapProblem(in order: DateText.Order) -> String? {
        (order == .dayFirst ? swaps.dayFirst : swaps.monthFirst).example.map {
            "line \($0.line): day and month seem swapped in the first twelve days of each month, as a spreadsheet "
                + "of another locale saves them: use the original file"
        }
    }

    mutating func add(_ date: DateText, writtenAs text: String, line: Int) {
        if let clockMs = date.start.clockMs {
            clocks += 1
            hasTimeOfDay = hasTimeOfDay || clockMs != 0
        }
        if date.start.offsetSeconds != nil { offsets += 1 }
        if let end = date.end {
            ranges += 1
            let lengthMs = (end.clockMs ?? 0) - (date.start.clockMs ?? 0)
            if date.start.offsetSeconds == nil || end.day != nil || (1...3_600_000).contains(lengthMs) {
                plausibleRanges += 1
            }
        }
        guard let day = date.start.day else { return }
        days += 1
        guard day != previous else { return }
        defer { previous = day }
        if previous != nil { dayChanges += 1 }
        let example = Example(text: text, line: line)
        let (asDayFirst, asMonthFirst) = (day.number(.dayFirst), day.number(.monthFirst))
        swaps.dayFirst.add(asDayFirst, example)
        swaps.monthFirst.add(asMonthFirst, example)
        guard day.isOrderOpen else { return }
        if asMonthFirst == nil { onlyDayFirst = onlyDayFirst ?? example }
        if asDayFirst == nil { onlyMonthFirst = onlyMonthFirst ?? example }
        if asDayFirst != asMonthFirst { open = open ?? example }
        hasPoints = day.hasPoints
        if let asDayFirst, let before = previous?.number(.dayFirst), abs(asDayFirst - before) == 1 {
            stepsOfOneDay.dayFirst += 1
        }
        if let asMonthFirst, let before = previous?.number(.monthFirst), abs(asMonthFirst - before) == 1 {
            stepsOfOneDay.monthFirst += 1
        }
    }
}
