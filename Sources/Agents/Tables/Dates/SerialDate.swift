import Wire

/// Dates as spreadsheets store them: days since 30 December 1899.
package enum SerialDate {
    /// What a cell's number format shows.
    enum Format {
        case day
        case dayAndClock
        case clock

        /// The formats that ECMA-376 defines by number.
        init?(builtIn id: Int) {
            switch id {
            case 14...17, 27...31, 36, 50...58: self = .day
            case 22: self = .dayAndClock
            case 18...21, 32...35, 45...47: self = .clock
            default: return nil
            }
        }

        /// A format code such as `dd/mm/yyyy hh:mm`. Quoted text, escaped characters and colours do not count.
        init?(code: String) {
            var (letters, closing, isEscaped): (Set<Character>, Character?, Bool) = ([], nil, false)
            for character in code.lowercased() {
                if isEscaped {
                    isEscaped = false
                } else if closing != nil {
                    if character == closing { closing = nil }
                } else {
                    isEscaped = "\\_*".contains(character)
                    closing = character == "[" ? "]" : character == "\"" ? "\"" : nil
                    letters.insert(character)
                }
            }
            if !letters.isDisjoint(with: "dy") {
                self = letters.contains("h") ? .dayAndClock : .day
            } else if !letters.isDisjoint(with: "hms") {
                self = .clock
            } else {
                return nil
            }
        }
    }

    /// The local time of a serial number, in milliseconds since 1970. It is rounded to the second, because sums of fractions drift.
    package static func localMs(_ days: Double) -> Int64? {
        (0..<2_958_466).contains(days) ? Int64((days * 86_400).rounded()) * 1_000 - 25_569 * CivilTime.dayMs : nil
    }

    /// `2026-11-16 00:15:00`, or `00:15:00` for a time of day. A time of exactly one day is `24:00:00`.
    /// A date that neither shows nor stores a time is `2026-11-16`.
    static func text(_ days: Double, format: Format, countsFrom1904: Bool) -> String? {
        guard let ms = localMs(days + (countsFrom1904 ? 1_462 : 0)) else { return nil }
        func digits(_ number: some BinaryInteger) -> String { number < 10 ? "0\(number)" : "\(number)" }
        let day = CivilTime.floorDivide(ms, CivilTime.dayMs)
        let isClock = days < 1 || format == .clock && days < 1.5
        let seconds = isClock ? Int64((days * 86_400).rounded()) : (ms - day * CivilTime.dayMs) / 1_000
        let clock = "\(digits(seconds / 3_600)):\(digits(seconds / 60 % 60)):\(digits(seconds % 60))"
        let date = CivilTime.date(day: day)
        let dateText = "\(date.year)-\(digits(date.month))-\(digits(date.day))"
        return isClock ? clock : format == .day && seconds == 0 ? dateText : "\(dateText) \(clock)"
    }
}
