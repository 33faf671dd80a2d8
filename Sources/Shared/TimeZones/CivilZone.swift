import Wire

/// A time zone: what its clocks show at a moment, daylight saving included.
///
/// Read from the system's zone files (RFC 8536, versions 2 and later). Behind the last change that a file lists, the rule in its
/// last line holds.
package struct CivilZone: Equatable, Sendable {
    /// Coordinated Universal Time.
    package static let utc = CivilZone(name: "UTC", utcOffsetMinutes: 0)

    /// The offsets from UTC that RFC 8536 expects, in seconds: more than -25 hours and less than 26 hours.
    private static let offsetRange: ClosedRange<Int64> = -89_999...93_599

    /// The zone's name, as in `Europe/Rome`.
    package let name: String

    /// When clocks change, seconds since 1970, ascending, and the offset from UTC in seconds from then on.
    private var changes: [(atSeconds: Int64, offset: Int)] = []
    /// The offset before the first change.
    private var firstOffset: Int
    private var rule: SavingRule?

    /// A clock that never changes.
    package init(name: String, utcOffsetMinutes: Int) {
        self.name = name
        firstOffset = utcOffsetMinutes * 60
    }

    /// A zone from the bytes of its file; nil when they are none.
    package init?(name: String, file: [UInt8]) {
        func number(_ place: Int, _ length: Int) -> Int64? {
            guard place >= 0, place + length <= file.count else { return nil }
            let bits = file[place..<place + length].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            return length == 8 ? Int64(bitPattern: bits) : Int64(Int32(truncatingIfNeeded: bits))
        }
        /// The counts of a header: UTC marks, standard marks, leap seconds, changes, types, characters.
        func counts(_ place: Int) -> [Int]? {
            guard place + 44 <= file.count, file[place..<place + 4].elementsEqual("TZif".utf8) else { return nil }
            let counts = (0..<6).compactMap { number(place + 20 + 4 * $0, 4).map { Int($0) } }
            return counts.allSatisfy { (0...100_000).contains($0) } ? counts : nil
        }
        guard let short = counts(0), file[4] >= UInt8(ascii: "2") else { return nil }
        let second = 44 + short[3] * 5 + short[4] * 6 + short[5] + short[2] * 8 + short[1] + short[0]
        guard let long = counts(second) else { return nil }
        let times = second + 44
        let kinds = times + long[3] * 8
        let types = kinds + long[3]
        var offsets: [Int] = []
        for type in 0..<long[4] {
            guard let offset = number(types + type * 6, 4), Self.offsetRange.contains(offset) else { return nil }
            offsets.append(Int(offset))
        }
        guard let first = offsets.first else { return nil }
        self.name = name
        firstOffset = first
        for index in 0..<long[3] {
            guard let at = number(times + index * 8, 8), kinds + index < file.count,
                Int(file[kinds + index]) < offsets.count, at >= changes.last?.atSeconds ?? .min
            else { return nil }
            changes.append((at, offsets[Int(file[kinds + index])]))
        }
        let footer = types + long[4] * 6 + long[5] + long[2] * 12 + long[1] + long[0]
        if footer < file.count {
            rule = SavingRule(String(decoding: file[footer...].filter { $0 > UInt8(ascii: " ") }, as: UTF8.self))
        }
    }

    /// Zones of one name are the same while the system's files are.
    package static func == (one: CivilZone, other: CivilZone) -> Bool {
        one.name == other.name && one.firstOffset == other.firstOffset
    }

    /// The offset from UTC at a moment (ms since 1970), in seconds.
    package func offsetSeconds(atMs ms: Int64) -> Int {
        let seconds = CivilTime.floorDivide(ms, 1_000)
        guard let last = changes.last, seconds >= last.atSeconds else {
            var low = 0
            var high = changes.count
            while low < high {
                let middle = (low + high) / 2
                if changes[middle].atSeconds <= seconds { low = middle + 1 } else { high = middle }
            }
            if low > 0 { return changes[low - 1].offset }
            return changes.isEmpty ? rule?.offset(atSeconds: seconds) ?? firstOffset : firstOffset
        }
        return rule?.offset(atSeconds: seconds) ?? last.offset
    }

    /// The moments (ms since 1970) at which clocks show a local time, given as if it were UTC: none in the hour that is skipped in
    /// spring, two in the hour that comes twice in autumn, earlier first.
    package func moments(localMs: Int64) -> [Int64] {
        let near = Set([-86_400_000, 0, 86_400_000].map { offsetSeconds(atMs: localMs + $0) })
        return near.map { localMs - Int64($0) * 1_000 }.filter {
            $0 + Int64(offsetSeconds(atMs: $0)) * 1_000 == localMs
        }
        .sorted()
    }

    /// The moment at which clocks show a local time; in the hour that comes twice the first one behind `earlierMs`, the moment of the line
    /// before. Nil in the hour that is skipped.
    package func moment(localMs: Int64, after earlierMs: Int64?) -> Int64? {
        let moments = moments(localMs: localMs)
        return moments.first { $0 > earlierMs ?? .min } ?? moments.first
    }

    /// What the clocks show at a moment, as ms since 1970 as if it were UTC.
    package func localMs(atMs ms: Int64) -> Int64 { ms + Int64(offsetSeconds(atMs: ms)) * 1_000 }
}

/// The rule for the years behind a zone file's last change, as in `CET-1CEST,M3.5.0,M10.5.0/3` (POSIX `TZ`).
private struct SavingRule: Sendable {
    /// The weekday of a month's week at which clocks change.
    private struct Day {
        var month: Int
        var week: Int
        var weekday: Int
        var second: Int

        /// The change in a year, seconds since 1970 by the clock before it.
        func seconds(year: Int) -> Int64? {
            guard let first = CivilTime.days(year: year, month: month, day: 1) else { return nil }
            // 1970-01-01 was a Thursday, weekday 4 from Sunday.
            let weekdayOfFirst = Int(((first + 4) % 7 + 7) % 7)
            var day = 1 + (weekday - weekdayOfFirst + 7) % 7 + (week - 1) * 7
            while CivilTime.days(year: year, month: month, day: day) == nil, day > 7 { day -= 7 }
            return (first + Int64(day) - 1) * 86_400 + Int64(second)
        }
    }

    private let standard: Int
    private var saving: (offset: Int, from: Day, to: Day)?

    init?(_ text: String) {
        var rest = Substring(text)
        guard Self.name(&rest), let standard = Self.offset(&rest) else { return nil }
        self.standard = -standard
        guard !rest.isEmpty else { return }
        guard Self.name(&rest) else { return nil }
        guard let offset = rest.first == "," ? self.standard + 3_600 : Self.offset(&rest).map(-) else { return nil }
        let days = rest.split(separator: ",").compactMap { Self.day($0) }
        guard days.count == 2 else { return nil }
        saving = (offset, days[0], days[1])
    }

    func offset(atSeconds seconds: Int64) -> Int {
        guard let saving else { return standard }
        let day = CivilTime.floorDivide(seconds + Int64(standard), 86_400)
        // A day of the year that the moment is in; a year has 365.2425 days.
        var year = 1970 + Int(Double(day) / 365.2425)
        while let next = CivilTime.days(year: year + 1, month: 1, day: 1), next <= day { year += 1 }
        while let first = CivilTime.days(year: year, month: 1, day: 1), first > day { year -= 1 }
        guard let from = saving.from.seconds(year: year), let to = saving.to.seconds(year: year) else {
            return standard
        }
        let begins = from - Int64(standard)
        let ends = to - Int64(saving.offset)
        let isSaving = begins < ends ? seconds >= begins && seconds < ends : seconds >= begins || seconds < ends
        return isSaving ? saving.offset : standard
    }

    private static func name(_ rest: inout Substring) -> Bool {
        if rest.first == "<" {
            guard let end = rest.firstIndex(of: ">") else { return false }
            rest = rest[rest.index(after: end)...]
            return true
        }
        let name = rest.prefix { $0.isLetter }
        rest = rest.dropFirst(name.count)
        return name.count >= 3
    }

    /// `[+-]hh[:mm[:ss]]` in seconds.
    private static func offset(_ rest: inout Substring) -> Int? {
        let text = rest.prefix { $0.isNumber || $0 == ":" || $0 == "+" || $0 == "-" }
        rest = rest.dropFirst(text.count)
        return seconds(text, hoursMax: 24)
    }

    private static func seconds(_ text: Substring, hoursMax: Int) -> Int? {
        let isNegative = text.first == "-"
        let parts = text.drop { $0 == "-" || $0 == "+" }.split(separator: ":").map { Int($0) }
        guard let hours = parts.first.flatMap({ $0 }), (0...hoursMax).contains(hours), parts.count <= 3,
            parts.dropFirst().allSatisfy({ (0...59).contains($0 ?? -1) })
        else { return nil }
        let rest = parts.dropFirst().enumerated().reduce(0) { $0 + ($1.element ?? 0) * ($1.offset == 0 ? 60 : 1) }
        return (hours * 3_600 + rest) * (isNegative ? -1 : 1)
    }

    private static func day(_ text: Substring) -> Day? {
        let parts = text.split(separator: "/")
        guard let date = parts.first, date.first == "M" else { return nil }
        let numbers = date.dropFirst().split(separator: ".").compactMap { Int($0) }
        guard numbers.count == 3, (1...12).contains(numbers[0]), (1...5).contains(numbers[1]),
            (0...6).contains(numbers[2]), let second = parts.count > 1 ? seconds(parts[1], hoursMax: 167) : 7_200
        else { return nil }
        return Day(month: numbers[0], week: numbers[1], weekday: numbers[2], second: second)
    }
}
