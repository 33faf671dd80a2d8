/// Reads the parts of a ``DateText`` from left to right. A method that fails leaves the position unchanged.
struct DateScanner {
    private typealias Number = (value: Int, digits: Int)

    private let bytes: [UInt8]
    private var position = 0
    /// The last offset read as the end of a range, if it can be one.
    private(set) var offsetAsEnd: DateText.Stamp?
    /// Whether the last stamp said AM or PM.
    private(set) var hasHalfOfDay = false

    init(_ text: String) { bytes = Array(text.utf8) }

    var isAtEnd: Bool { position == bytes.count }

    mutating func stamp() -> DateText.Stamp? {
        var stamp = DateText.Stamp(day: attempt { $0.numericDay() } ?? attempt { $0.namedDay() })
        let hasDay = stamp.day != nil
        if hasDay { _ = attempt { $0.weekday() } }
        var isISO = false
        hasHalfOfDay = false
        stamp.clockMs = attempt { scanner in
            isISO = hasDay && (scanner.skip("T") || scanner.skip("t"))
            scanner.skipAll(" ,_")
            if hasDay, scanner.skip("-") { scanner.skipAll(" ") }
            if hasDay { scanner.skipWord(in: DateWords.beforeClock) }
            return scanner.clock(followsDay: hasDay)
        }
        if stamp.day == nil, stamp.clockMs != nil {
            stamp.day = attempt { $0.skipAll(" ,") ? $0.numericDay() : nil }
        }
        guard stamp.day != nil || stamp.clockMs != nil else { return nil }
        guard stamp.clockMs != nil, !isAtEnd else { return stamp }
        // After a time of day alone, or a date in a local style, a dash begins the end of a range.
        let dashIsOffset = stamp.day.map { !$0.isOrderOpen } ?? false
        stamp.offsetSeconds = attempt { $0.offset(acceptsDash: dashIsOffset) }
        if isISO { offsetAsEnd = nil }
        return stamp
    }

    mutating func skipRangeMark() -> Bool {
        skipAll(" ")
        guard skip("-") || skip("/") || skipWord(in: DateWords.betweenStamps) else { return false }
        skipAll(" ")
        return true
    }

    /// The name of the day after its date, as in `16.11.2026 (Mon)`.
    private mutating func weekday() -> String? {
        guard skipAll(" ,("), let name = word(), DateWords.isWeekday(name), !DateWords.betweenStamps.contains(name)
        else { return nil }
        skipAll(".)")
        return name
    }

    private mutating func numericDay() -> DateText.Day? {
        if peekIsLetter {
            guard let name = word(), DateWords.isWeekday(name) else { return nil }
            _ = attempt { $0.skip("-") && $0.word() == "feira" ? true : nil }
            skipAll(" .,")
        }
        let begin = position
        guard let first = number() else { return nil }
        if [8, 12, 14].contains(first.digits) {
            position = begin
            guard let year = number(digits: 4), (1990...2100).contains(year.value), let month = number(digits: 2),
                let day = number(digits: 2)
            else { return nil }
            return valid(DateText.Day(year: year.value, numbers: [month.value, day.value]))
        }
        if peek == UInt8(ascii: " ") { return spacedDay(after: first) }
        guard let mark = peek, "-/.".utf8.contains(mark) else { return nil }
        position += 1
        let hasPoints = mark == UInt8(ascii: ".")
        if hasPoints { skipAll(" ") }
        guard let second = number() else { return nil }
        guard peek == mark else {
            // With a point it would be a decimal number.
            let (year, month) = first.digits == 4 ? (first, second) : (second, first)
            guard !hasPoints, year.digits == 4, month.digits == 2, (1990...2100).contains(year.value) else {
                return nil
            }
            return valid(DateText.Day(year: year.value, numbers: [month.value, 1]))
        }
        position += 1
        if hasPoints { skipAll(" ") }
        guard let third = number(), second.digits <= 2 else { return nil }
        if hasPoints { skip(".") }
        if first.digits == 4 { return valid(DateText.Day(year: first.value, numbers: [second.value, third.value])) }
        guard first.digits <= 2, let year = Self.year(third) else { return nil }
        return valid(
            DateText.Day(year: year, numbers: [first.value, second.value], isOrderOpen: true, hasPoints: hasPoints))
    }

    /// `1 01 2021` or `2021 01 01`. A whole year tells it from other numbers that stand side by side.
    private mutating func spacedDay(after first: Number) -> DateText.Day? {
        guard skipAll(" "), let second = number(), second.digits <= 2, skipAll(" "), let third = number(),
            case (let year, let other) = first.digits == 4 ? (first, third) : (third, first),
            (1990...2100).contains(year.value), other.digits <= 2
        else { return nil }
        let numbers: SIMD2<Int> = first.digits == 4 ? [second.value, third.value] : [first.value, second.value]
        return valid(DateText.Day(year: year.value, numbers: numbers, isOrderOpen: first.digits != 4))
    }

    /// `16 Nov 2026`, `16-nov-26`, `Monday, November 16, 2026` or `November 2026`.
    private mutating func namedDay() -> DateText.Day? {
        var (month, numbers): (Int?, [Number]) = (nil, [])
        while numbers.count < 2, numbers.first?.digits != 4 || month == nil || !isAtEnd {
            if let name = word() {
                // A weekday such as "mar" may look like a month, and the later name wins.
                guard DateWords.month(name) != nil || DateWords.isWeekday(name) || DateWords.inDay.contains(name) else {
                    return nil
                }
                month = DateWords.month(name) ?? month
            } else if let next = number() {
                numbers.append(next)
            } else if !skipAll(" .,-/") {
                return nil
            }
        }
        guard let month else { return nil }
        if numbers.count == 1 { return valid(DateText.Day(year: numbers[0].value, numbers: [month, 1])) }
        if numbers[0].digits == 4 { numbers.reverse() }
        return Self.year(numbers[1]).flatMap { valid(DateText.Day(year: $0, numbers: [month, numbers[0].value])) }
    }

    private mutating func clock(followsDay: Bool) -> Int64? {
        let begin = position
        guard var hour = number() else { return nil }
        var (minute, second, fraction) = (0, 0, 0)
        var hasMinutes = true
        if followsDay, hour.digits == 4 || hour.digits == 6 {
            position = begin
            hour = number(digits: 2) ?? hour
            (minute, second) = (number(digits: 2)?.value ?? 0, number(digits: 2)?.value ?? 0)
        } else if let mark = peek, (followsDay ? ":h." : ":h").utf8.contains(mark), let minutes = twoDigits(after: mark)
        {
            minute = minutes
            second = twoDigits(after: mark) ?? 0
        } else {
            hasMinutes = false
        }
        if hasMinutes, let ms = attempt({ $0.skip(".") || $0.skip(",") ? $0.milliseconds() : nil }) { fraction = ms }
        if let isAfternoon = attempt({ $0.halfOfDay() }) {
            guard (1...12).contains(hour.value) else { return nil }
            hour.value = hour.value % 12 + (isAfternoon ? 12 : 0)
            hasHalfOfDay = true
        } else if !skipWord(in: DateWords.afterClock), !hasMinutes {
            return nil
        }
        guard hour.digits <= 2, minute < 60, second < 60 else { return nil }
        let ms = Int64(((hour.value * 60 + minute) * 60 + second) * 1_000 + fraction)
        return ms <= 86_400_000 ? ms : nil
    }

    private mutating func halfOfDay() -> Bool? {
        skipAll(" ")
        guard var name = word() else { return nil }
        if name.count == 1, skip(".") {
            skipAll(" ")
            name += word() ?? ""
            skip(".")
        }
        return name == "am" ? false : name == "pm" ? true : nil
    }

    private mutating func offset(acceptsDash: Bool) -> Int? {
        let hasSpace = skipAll(" (")
        defer { skip(")") }
        if let name = word() {
            guard let minutes = DateWords.zoneOffsetMinutes[name] else { return nil }
            return attempt { $0.signedOffset() } ?? minutes * 60
        }
        let isDash = peek == UInt8(ascii: "-")
        let begin = position
        guard let seconds = signedOffset() else { return nil }
        let hasColon = position - begin == 6
        guard !isDash || acceptsDash || !hasColon, peek != UInt8(ascii: ":") else { return nil }
        if isDash, hasColon, !hasSpace { offsetAsEnd = DateText.Stamp(clockMs: Int64(-seconds) * 1_000) }
        return seconds
    }

    private mutating func signedOffset() -> Int? {
        let isNegative = skip("-")
        guard isNegative || skip("+"), let first = number(), first.digits != 3, first.digits <= 4 else { return nil }
        let (hours, minutes) =
            first.digits == 4
            ? (first.value / 100, first.value % 100) : (first.value, twoDigits(after: UInt8(ascii: ":")) ?? 0)
        guard hours <= 14, minutes < 60 else { return nil }
        return (hours * 3_600 + minutes * 60) * (isNegative ? -1 : 1)
    }

    private func valid(_ day: DateText.Day) -> DateText.Day? {
        day.number(.dayFirst) ?? day.number(.monthFirst) == nil ? nil : day
    }

    private static func year(_ number: Number) -> Int? {
        number.digits == 4
            ? number.value : number.digits == 2 ? number.value + (number.value < 70 ? 2_000 : 1_900) : nil
    }

    private var peek: UInt8? { position < bytes.count ? bytes[position] : nil }

    private var peekIsLetter: Bool { peek.map { $0 >= 0x80 || (0x61...0x7A).contains($0 | 0x20) } ?? false }

    /// Typographic spaces and dashes count as their plain forms.
    private static let typographic: [(bytes: [UInt8], plain: UInt8)] = [
        ([0xC2, 0xA0], 0x20), ([0xE2, 0x80, 0xAF], 0x20), ([0xE2, 0x80, 0x93], 0x2D), ([0xE2, 0x80, 0x94], 0x2D),
    ]

    private var peekPlain: (byte: UInt8, length: Int)? {
        guard let byte = peek else { return nil }
        guard byte >= 0x80, let form = Self.typographic.first(where: { bytes[position...].starts(with: $0.bytes) })
        else {
            return (byte, 1)
        }
        return (form.plain, form.bytes.count)
    }

    private mutating func attempt<Value>(_ read: (inout Self) -> Value?) -> Value? {
        let begin = position
        let value = read(&self)
        if value == nil { position = begin }
        return value
    }

    @discardableResult private mutating func skip(_ character: Unicode.Scalar) -> Bool {
        guard let next = peekPlain, next.byte == character.value else { return false }
        position += next.length
        return true
    }

    @discardableResult private mutating func skipAll(_ characters: String) -> Bool {
        let begin = position
        while let next = peekPlain, characters.utf8.contains(next.byte) { position += next.length }
        return position > begin
    }

    @discardableResult private mutating func skipWord(in words: Set<String>) -> Bool {
        let found: Bool? = attempt { scanner in
            scanner.skipAll(" ")
            guard let name = scanner.word(), words.contains(name) else { return nil }
            scanner.skipAll(" .")
            return true
        }
        return found != nil
    }

    private mutating func word() -> String? {
        let begin = position
        while peekIsLetter, peekPlain?.length == 1 { position += 1 }
        return position > begin ? Words.folded(String(decoding: bytes[begin..<position], as: UTF8.self)) : nil
    }

    private mutating func number(digits most: Int = 15) -> Number? {
        var number: Number = (0, 0)
        while number.digits < most, let byte = peek, (0x30...0x39).contains(byte) {
            number = (number.value * 10 + Int(byte - 0x30), number.digits + 1)
            position += 1
        }
        return number.digits > 0 ? number : nil
    }

    private mutating func twoDigits(after mark: UInt8) -> Int? {
        attempt {
            $0.skip(Unicode.Scalar(mark))
                ? $0.number().flatMap { $0.digits == 2 || $0.digits == 1 && mark == UInt8(ascii: ":") ? $0.value : nil }
                : nil
        }
    }

    private mutating func milliseconds() -> Int? {
        guard let head = number(digits: 3) else { return nil }
        _ = number()
        return head.value * [100, 10, 1][head.digits - 1]
    }
}
