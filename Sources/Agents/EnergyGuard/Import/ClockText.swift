import Wire

/// Times as clocks show them, without an offset.
package enum ClockText {
    /// What a text says, as ms since 1970 as if it were UTC: `2026-12-31 08:15`, `2026-12-31T08:15:30.250`, `31/12/2026 08:15:30`,
    /// `31.12.2026 8:15`, `31/12/2026 8:15 PM` or `20261231 0815`; `24:00` ends a day, and a date alone begins it. Nil for anything else.
    /// - Parameter isMonthFirst: whether the month is before the day where the year is last.
    package static func milliseconds(_ text: some StringProtocol, isMonthFirst: Bool = false) -> Int64? {
        var parts = String(text).split { $0 == " " || $0 == "T" || $0 == "\t" }
        if parts.count == 1, [12, 14].contains(parts[0].count), parts[0].allSatisfy(\.isNumber) {
            parts = [parts[0].prefix(8), parts[0].dropFirst(8)]
        }
        guard (1...3).contains(parts.count) else { return nil }
        let date =
            parts[0].count == 8 && parts[0].allSatisfy(\.isNumber)
            ? pairs(parts[0], first: 4) : parts[0].split(omittingEmptySubsequences: false) { "-/.".contains($0) }
        let shown = parts.count == 1 ? "00:00" : parts[1]
        let clock =
            [4, 6].contains(shown.count) && shown.allSatisfy(\.isNumber)
            ? pairs(shown, first: 2) : shown.split(separator: ":", omittingEmptySubsequences: false)
        let numbers = (date + clock.prefix(2)).compactMap { Int($0) }
        guard date.count == 3, (2...3).contains(clock.count), numbers.count == 5,
            let hour = hour(numbers[3], half: parts.count == 3 ? parts[2].lowercased() : nil),
            let second = clock.count == 3 ? Double(clock[2]) : 0, (0..<60).contains(second)
        else { return nil }
        let isYearFirst = date[0].count == 4
        guard date[isYearFirst ? 0 : 2].count == 4 else { return nil }
        let month = !isYearFirst && isMonthFirst ? 0 : 1
        let endsDay = hour == 24 && numbers[4] == 0 && second == 0
        return CivilTime.milliseconds(
            year: numbers[isYearFirst ? 0 : 2], month: numbers[month], day: numbers[isYearFirst ? 2 : 1 - month],
            hour: endsDay ? 0 : hour, minute: numbers[4], second: Int(second)
        ).map { $0 + Int64((second - second.rounded(.down)) * 1_000) + (endsDay ? CivilTime.dayMs : 0) }
    }

    /// Digits without marks between them, as in `20261231` and `0815`: the first so many, and the others two by two.
    private static func pairs(_ digits: Substring, first: Int) -> [Substring] {
        var (pairs, rest) = ([digits.prefix(first)], digits.dropFirst(first))
        while !rest.isEmpty {
            pairs.append(rest.prefix(2))
            rest = rest.dropFirst(2)
        }
        return pairs
    }

    /// The hour of the day; `half` is `am` or `pm` where clocks go to 12.
    private static func hour(_ shown: Int, half: String?) -> Int? {
        guard let half else { return shown }
        guard (1...12).contains(shown), half == "am" || half == "pm" else { return nil }
        return shown % 12 + (half == "pm" ? 12 : 0)
    }
}
