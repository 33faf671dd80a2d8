import EnergyGuardRules

/// The rows of a price file as quarters of an hour. A time for which the rows give no price, or different ones, has none.
struct PriceSeries {
    typealias Row = (ms: Int64, lengthMs: Int64?, price: Double, line: Int)
    typealias Quarter = (ms: Int64, price: Double)

    /// Twenty years.
    static let quartersMax = 20 * 366 * 96
    private static let hourMs: Int64 = 3_600_000

    /// Ascending.
    private(set) var quarters: [Quarter] = []
    /// The quarters with different prices, and the first two lines that disagree.
    private(set) var conflicts = 0
    private(set) var conflictingLines: (Int, Int)?
    /// Whether hourly prices stood in rows of shorter intervals.
    private(set) var hasStretchedRows = false

    /// The times without a price between the first and the last one.
    var gaps: [Range<Int64>] {
        zip(quarters, quarters.dropFirst()).map { $0.ms + QuarterEnergy.lengthMs..<$1.ms }.filter { !$0.isEmpty }
    }

    init(_ rows: [Row], stampsEnds: Bool) throws {
        let steps = Self.steps(between: Set(rows.map(\.ms)).sorted())
        guard rows.first?.lengthMs != nil || steps.values.contains(where: { $0 <= Self.hourMs }) else {
            throw MeterFileRefusal("expected at least two prices that are at most an hour apart, or the end of each")
        }
        var all: [(ms: Int64, price: Double, line: Int)] = []
        for row in rows {
            let stepMs = steps[row.ms] ?? .max
            var lengthMs = row.lengthMs ?? min(stepMs, Self.hourMs)
            if lengthMs < Self.hourMs, stepMs == Self.hourMs { (lengthMs, hasStretchedRows) = (stepMs, true) }
            guard lengthMs > 0, lengthMs.isMultiple(of: QuarterEnergy.lengthMs) else {
                throw MeterFileRefusal("line \(row.line): a price lasts whole quarters of an hour")
            }
            guard all.count + Int(lengthMs / QuarterEnergy.lengthMs) <= Self.quartersMax else {
                throw MeterFileRefusal("the file has more than twenty years of prices: split it, or give area=NAME")
            }
            let startMs = row.ms - (stampsEnds && row.lengthMs == nil ? lengthMs : 0)
            for ms in stride(from: startMs, to: startMs + lengthMs, by: Int(QuarterEnergy.lengthMs)) {
                all.append((ms, row.price, row.line))
            }
        }
        var rest = all.sorted { $0.ms < $1.ms }[...]
        if let first = rest.first, let last = rest.last,
            (last.ms - first.ms) / QuarterEnergy.lengthMs > Self.quartersMax
        {
            throw MeterFileRefusal("lines \(first.line) and \(last.line) are over twenty years apart: split the file")
        }
        while let first = rest.first {
            let same = rest.prefix { $0.ms == first.ms }
            rest = rest[same.endIndex...]
            if let other = same.first(where: { $0.price != first.price }) {
                (conflicts, conflictingLines) = (conflicts + 1, conflictingLines ?? (first.line, other.line))
            } else {
                quarters.append((first.ms, first.price))
            }
        }
    }

    /// The market's interval at each time: the shortest of three steps up to the next time. So a gap lengthens no price, and a
    /// market may move from hours to quarters.
    private static func steps(between times: [Int64]) -> [Int64: Int64] {
        let steps = zip(times, times.dropFirst()).map { $1 - $0 }
        return Dictionary(
            uniqueKeysWithValues: times.enumerated().map {
                ($1, steps.prefix(max(2, $0 + 1)).suffix(3).min() ?? .max)
            })
    }
}
