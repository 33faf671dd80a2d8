import EnergyGuardRules
import Tables
import Wire

/// The columns of a table that has one row for each day and one column for each interval.
struct DaySlots {
    let columns: [TableColumn]
    let stepMs: Int64
    /// The words that all the headers share, such as a unit.
    let label: String

    /// Finds headers that are the times of a day in order, or that number its intervals.
    init?(_ all: [TableColumn]) {
        var groups: [String: [(column: TableColumn, position: Int64, isClock: Bool)]] = [:]
        for column in all where all.count > 23 {
            let parts = column.name.split { $0.isWhitespace || "()[]_".contains($0) }.map(String.init)
            let withHalfOfDay = zip(parts, parts.dropFirst()).filter { ["am", "pm"].contains($1.lowercased()) }
            let pieces = [column.name] + withHalfOfDay.map { "\($0) \($1)" } + parts
            let words = Words(column.name).list
            let label = words.filter { Int($0) == nil && $0 != "am" && $0 != "pm" }.joined(separator: " ")
            if let clockMs = pieces.lazy.compactMap({ DateText($0)?.start.clockMs }).first {
                groups[label, default: []].append((column, clockMs, true))
            } else if let number = words.lazy.compactMap({ Int64($0) }).first, Self.mayNumberIntervals(label) {
                groups[label, default: []].append((column, number, false))
            }
        }
        let days = groups.filter { $0.value.contains { $0.column.numbers > 0 } }.compactMap { label, group in
            Self.count(of: group.map(\.position), areClocks: group[0].isClock).map { (label, group, $0) }
        }
        // Two such groups are two series, and the ordinary choice among columns refuses them.
        guard days.count == 1, let (label, group, count) = days.first else { return nil }
        (columns, stepMs, self.label) = (group.map(\.column), CivilTime.dayMs / Int64(count), label)
    }

    /// The start of each value's interval; nil for one that the day does not have. On a day on which clocks change, a row has either
    /// as many values as the day has intervals, or its values under the times that clocks show.
    func starts(of values: [Double?], midnightLocalMs: Int64, zone: CivilZone) -> [Int64?] {
        let startMs = ConsumptionPeriod.day.start(
            of: zone.moments(localMs: midnightLocalMs + CivilTime.dayMs / 2).first ?? 0, zone: zone)
        let count = Int((ConsumptionPeriod.day.next(after: startMs, zone: zone) - startMs) / stepMs)
        let usual = Int(CivilTime.dayMs / stepMs)
        let counted = values.indices.map { $0 < count ? startMs + Int64($0) * stepMs : nil }
        guard count != usual, (values.lastIndex { $0 != nil } ?? 0) + 1 != count else { return counted }
        let shown = values.indices.map {
            $0 < usual ? zone.moments(localMs: midnightLocalMs + Int64($0) * stepMs).first : nil
        }
        return zip(values, shown).allSatisfy { $1 != nil || $0 ?? 0 == 0 } ? shown : counted
    }

    private static func mayNumberIntervals(_ label: String) -> Bool {
        label.isEmpty || label == "column" || Words(label).has(MeterVocabulary.slot)
            || Words(label).has(MeterVocabulary.value)
            || MeterUnit(symbol: label) != nil
    }

    /// The intervals of an ordinary day, if the positions step evenly through one from its start or from the end of its first interval.
    private static func count(of positions: [Int64], areClocks: Bool) -> Int? {
        guard let count = [24, 48, 96, 144, 288].first(where: { ($0...$0 + $0 / 24).contains(positions.count) }) else {
            return nil
        }
        let step = areClocks ? CivilTime.dayMs / Int64(count) : 1
        let isEven = (0..<count).allSatisfy { (positions[$0] - positions[0] - Int64($0) * step) % CivilTime.dayMs == 0 }
        return isEven && (!areClocks || positions[0] == 0 || positions[0] == step) ? count : nil
    }
}
