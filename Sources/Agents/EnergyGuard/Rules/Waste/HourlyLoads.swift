import JSON
import Wire

/// A meter's mean power in each hour of its last four weeks. Hours and days are local, and counted from 1970. The names are stored.
struct HourlyLoads: Equatable, Codable, Sendable {
    static let hourMs: Int64 = 3_600_000
    static let weeks: Int64 = 4
    private static let hoursMax = (weeks * 7 + 1) * 24
    /// Unlike NaN it equals itself.
    private static let unknown = Float.infinity

    private var firstHour: Int64 = 0
    private var kw = PackedNumbers<Float>([])
    /// The days with waste, and holidays.
    private var unusualDays: [Int64] = []

    static func hour(atMs ms: Int64, zone: CivilZone) -> Int64 { CivilTime.floorDivide(zone.localMs(atMs: ms), hourMs) }

    /// An hour that the clocks skipped starts with the next one.
    static func startMs(ofHour hour: Int64, zone: CivilZone) -> Int64 {
        let localMs = hour * hourMs
        return zone.moments(localMs: localMs).first
            ?? localMs - Int64(zone.offsetSeconds(atMs: localMs - CivilTime.dayMs)) * 1_000
    }

    subscript(hour: Int64) -> Double? {
        let index = Int(hour - firstHour)
        return index >= 0 && index < kw.values.count && kw.values[index].isFinite ? Double(kw.values[index]) : nil
    }

    /// Stores an hour unless it is known or too old, and forgets the hours that it makes too old.
    mutating func insert(_ value: Double, hour: Int64) {
        let endHour = firstHour + Int64(kw.values.count)
        guard self[hour] == nil, hour >= endHour - Self.hoursMax else { return }
        var values = kw.values
        if values.isEmpty || hour >= endHour + Self.hoursMax { (values, firstHour) = ([], hour) }
        if hour < firstHour {
            (values, firstHour) = (Array(repeating: Self.unknown, count: Int(firstHour - hour)) + values, hour)
        }
        while values.count <= hour - firstHour { values.append(Self.unknown) }
        values[Int(hour - firstHour)] = Float(value)
        let surplus = max(0, values.count - Int(Self.hoursMax))
        values.removeFirst(surplus)
        (kw, firstHour) = (PackedNumbers(values), firstHour + Int64(surplus))
    }

    /// The mean of some hours of a day without the highest and the lowest one; nil unless most of them are known.
    func level(day: Int64, hours: Range<Int64>) -> Double? {
        let known = hours.compactMap { self[day * 24 + $0] }
        guard known.count > max(2, hours.count / 2) else { return nil }
        return known.sorted().dropFirst().dropLast().reduce(0, +) / Double(known.count - 2)
    }

    func isUsual(day: Int64) -> Bool { !unusualDays.contains(day) }

    mutating func markUnusual(day: Int64) {
        if isUsual(day: day) { unusualDays = unusualDays.filter { $0 > day - Self.hoursMax / 24 } + [day] }
    }

    /// The median of the same hour of the week on the usual days before `day`.
    func usual(hour: Int64, before day: Int64) -> Double? {
        (1...Self.weeks).map { hour - $0 * 7 * 24 }.filter { $0 / 24 < day && isUsual(day: $0 / 24) }
            .compactMap { self[$0] }.median
    }
}
