package import EnergyGuardRules
import Wire

/// Turns what a file says was used in each interval into readings of a register: one at the end of each, and one at the beginning of those
/// that follow no other.
package struct UsageIntervals: Sendable {
    /// What the time of a row is.
    package enum Stamps: String, CaseIterable, Sendable {
        /// The beginning of its interval.
        case start
        /// Its end.
        case end
    }

    /// What came of rows.
    package struct Outcome: Sendable {
        /// Readings of the register, in the order of time for each floor.
        package var readings: [Reading] = []
        /// Intervals that the rows leave out: they count as if nothing had been used.
        package var missing = 0
        /// Why rows are no readings.
        package var problems: [String] = []
    }

    private struct Interval {
        var startMs: Int64
        var endMs: Int64
        var row: Reading

        var kwh: Double { row.kwh ?? 0 }
    }

    private enum Length {
        case fixed(Int64)
        /// By the clocks of the zone: such days may have 23 hours, and months 28 days.
        case calendar(ConsumptionPeriod)
    }

    private struct Floor {
        var kwh = 0.0
        var endMs: Int64?
        var kind: (length: Length, stamps: Stamps)?
    }

    private let everyMs: Int64?
    private let stamps: Stamps?
    private let fillsPower: Bool
    private let zone: CivilZone
    private var tableStartMs: Int64?
    private var floors: [Int: Floor] = [:]

    /// - Parameters:
    ///   - everyMs: how long intervals are; nil to go by the rows' distance.
    ///   - stamps: nil to go by the first row: where a day begins with one that is an interval late, times are ends.
    ///   - fillsPower: whether rows have no power, so that it is worked out.
    package init(everyMs: Int64?, stamps: Stamps?, fillsPower: Bool, zone: CivilZone) {
        (self.everyMs, self.stamps, self.fillsPower, self.zone) = (everyMs, stamps, fillsPower, zone)
    }

    /// Notes the earliest time in the table, ms since 1970: its row may have no value, and still says what times are.
    package mutating func begin(tableAtMs startMs: Int64) { tableStartMs = startMs }

    /// Whether something is known of a floor.
    package func knows(_ floor: Int) -> Bool { floors[floor] != nil }

    /// Goes on from a floor's newest reading in the cluster; nil for a floor without any.
    package mutating func begin(_ floor: Int, after newest: Reading?) {
        floors[floor] = Floor(kwh: newest?.kwh ?? 0, endMs: newest?.timestampMs)
    }

    /// Where each floor's last interval ended, ms since 1970.
    package var endsMs: [Int: Int64] { floors.compactMapValues(\.endMs) }

    /// Adds rows in the order of time; the energy of a row is what was used in its interval.
    package mutating func readings(of rows: [Reading], nowMs: Int64) -> Outcome {
        var outcome = Outcome()
        for (number, rows) in Dictionary(grouping: rows, by: \.piano).sorted(by: { $0.key < $1.key }) {
            var floor = floors[number] ?? Floor()
            floor.kind = floor.kind ?? kind(of: rows)
            guard let kind = floor.kind else {
                outcome.problems.append("floor \(number) has a single row: say with --every how long its interval is")
                continue
            }
            let intervals = rows.compactMap { row in
                checked(interval(of: row, kind.length, kind.stamps), nowMs, &outcome.problems)
            }
            count(intervals, &floor, &outcome)
            floors[number] = floor
        }
        return outcome
    }

    /// Adds intervals up. A file may repeat what is known already: then the register is where it was at that time.
    private func count(_ intervals: [Interval], _ floor: inout Floor, _ outcome: inout Outcome) {
        let known = floor
        let repeated = intervals.prefix { interval in known.endMs.map { interval.endMs <= $0 } ?? false }
        if let last = repeated.last {
            // What ends before is a past of its own.
            let meets = last.endMs == known.endMs || repeated.count < intervals.count
            let used = repeated.reduce(0) { $0 + $1.kwh }
            var past = Floor(kwh: meets ? max(0, known.kwh - used) : 0)
            for interval in repeated { add(interval, to: &past, &outcome) }
        }
        for interval in intervals.dropFirst(repeated.count) { add(interval, to: &floor, &outcome) }
    }

    private func add(_ interval: Interval, to floor: inout Floor, _ outcome: inout Outcome) {
        var reading = interval.row
        if floor.endMs.map({ $0 < interval.startMs }) ?? true {
            if let endMs = floor.endMs {
                outcome.missing += Int((interval.startMs - endMs) / max(1, interval.endMs - interval.startMs))
            }
            (reading.kwh, reading.timestampMs) = (floor.kwh, interval.startMs)
            outcome.readings.append(reading)
        }
        // To a tenth of a watt-hour, so that sums have no more digits than what they are made of.
        floor.kwh = ((floor.kwh + interval.kwh) * 1e4).rounded() / 1e4
        floor.endMs = interval.endMs
        (reading.kwh, reading.timestampMs) = (floor.kwh, interval.endMs)
        outcome.readings.append(reading)
    }

    /// An interval with its power; nil for one that cannot be, which would spoil all that follow.
    private func checked(_ interval: Interval, _ nowMs: Int64, _ problems: inout [String]) -> Interval? {
        var interval = interval
        let hours = Double(interval.endMs - interval.startMs) / 3_600_000
        if fillsPower { interval.row.fill(kw: interval.kwh / hours) }
        var end = interval.row
        end.timestampMs = interval.endMs
        let found = end.problems(nowMs: nowMs, limits: ReadingLimits())
        guard found.isEmpty else {
            let why = found.map(\.description).joined(separator: "; ")
            problems.append("\(interval.kwh) kWh from \(EnergyTime.text(interval.startMs)) on: \(why)")
            return nil
        }
        return interval
    }

    private func interval(of row: Reading, _ length: Length, _ stamps: Stamps) -> Interval {
        let ms = row.timestampMs
        return switch (length, stamps) {
        case (.fixed(let lengthMs), .start): Interval(startMs: ms, endMs: ms + lengthMs, row: row)
        case (.fixed(let lengthMs), .end): Interval(startMs: ms - lengthMs, endMs: ms, row: row)
        case (.calendar(let period), .start): Interval(startMs: ms, endMs: period.next(after: ms, zone: zone), row: row)
        case (.calendar(let period), .end): Interval(startMs: period.start(of: ms - 1, zone: zone), endMs: ms, row: row)
        }
    }

    private func kind(of rows: [Reading]) -> (length: Length, stamps: Stamps)? {
        guard let first = rows.first, let usualMs = everyMs ?? Self.usualStepMs(rows) else { return nil }
        func areStarts(of period: ConsumptionPeriod) -> Bool {
            rows.allSatisfy { period.start(of: $0.timestampMs, zone: zone) == $0.timestampMs }
        }
        let (hourMs, dayMs) = (Int64(3_600_000), CivilTime.dayMs)
        if (28 * dayMs - hourMs...31 * dayMs + hourMs).contains(usualMs), areStarts(of: .month) {
            return (.calendar(.month), stamps ?? .start)
        }
        if (23 * hourMs...25 * hourMs).contains(usualMs), areStarts(of: .day) {
            return (.calendar(.day), stamps ?? .start)
        }
        let startMs = min(first.timestampMs, tableStartMs ?? .max)
        let intoDayMs = startMs - ConsumptionPeriod.day.start(of: startMs, zone: zone)
        let coversDay = Int64(rows.count) * usualMs >= dayMs
        return (.fixed(usualMs), stamps ?? (coversDay && intoDayMs == usualMs ? .end : .start))
    }

    /// The most frequent distance of two rows, ms.
    private static func usualStepMs(_ rows: [Reading]) -> Int64? {
        var counts: [Int64: Int] = [:]
        for (row, next) in zip(rows, rows.dropFirst()) where next.timestampMs > row.timestampMs {
            counts[next.timestampMs - row.timestampMs, default: 0] += 1
        }
        return counts.max { ($0.value, $1.key) < ($1.value, $0.key) }?.key
    }
}
