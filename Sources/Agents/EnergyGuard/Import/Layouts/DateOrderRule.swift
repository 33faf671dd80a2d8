import CSV
import Tables
import Wire

/// Decides whether `11/03/2026` is in March or in November.
struct DateOrderRule {
    let table: Table
    let options: MeterFileOptions
    /// Whether each row holds the intervals of one day.
    let hasSlots: Bool

    func order(of stamp: StampColumns, findings: inout Findings) throws(MeterFileRefusal) -> DateText.Order {
        let given: DateText.Order? = options.isMonthFirst.map { $0 ? .monthFirst : .dayFirst }
        let column = stamp.date[0]
        switch column.dates.order {
        case .irrelevant: return given ?? .dayFirst
        case .contradictory(let day, let month):
            throw MeterFileRefusal(
                "line \(day.line): \(day.text.cited) has the day first, but line \(month.line): \(month.text.cited) has the month first"
            )
        case .proven(let order, let example):
            guard let given, given != order else { return order }
            // Points only suggest the order.
            if DateText(example.text)?.start.localMs(given) != nil { return given }
            throw MeterFileRefusal(
                "line \(example.line): \(example.text.cited) has the \(Self.first(order)) first: leave out --\(Self.first(given))-first"
            )
        case .consecutive(let order, let example):
            // One value a day in one order is one value a month in the other.
            guard hasSlots || column.dates.hasTimeOfDay || stamp.clock != nil else {
                return try decide(example, given)
            }
            if let given, given != order {
                findings.warnings.append(
                    "With --\(Self.first(given))-first the dates leap by months; in the other order they are consecutive days."
                )
                return given
            }
            findings.understood.append(
                "\(example.text.cited) is \(Self.date(example, order)), because then the days are consecutive.")
            return order
        case .open(let example): return try decide(example, given)
        }
    }

    private func decide(_ example: DateEvidence.Example, _ given: DateText.Order?) throws(MeterFileRefusal)
        -> DateText.Order
    {
        if let given { return given }
        // No locale with decimal commas writes the month first.
        if table.columns.contains(where: { $0.evidence.proven == .comma }) { return .dayFirst }
        throw MeterFileRefusal(
            "line \(example.line): nothing shows whether \(example.text.cited) has the day or the month first",
            [
                .init(.dayFirst, "true", Self.date(example, .dayFirst)),
                .init(.monthFirst, "true", Self.date(example, .monthFirst)),
            ])
    }

    private static func first(_ order: DateText.Order) -> String { order == .dayFirst ? "day" : "month" }

    private static func date(_ example: DateEvidence.Example, _ order: DateText.Order) -> String {
        let names = "January February March April May June July August September October November December".split(
            separator: " ")
        let date = CivilTime.date(day: DateText(example.text)?.start.day?.number(order) ?? 0)
        return "\(date.day) \(names[date.month - 1]) \(date.year)"
    }
}
