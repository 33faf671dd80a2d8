import EnergyGuardRules
import Wire

/// What one floor used in quarters of an hour: those of a month (UTC) are kept under `energy:p{n}:kwh:{yyyy-mm}`, the last ones with the
/// floor's baseline.
///
/// In JSON `kwh` has a value for every quarter of an hour from the first known one on, null where there is none; the other lists have the
/// places of those of another quality than `measured`.
struct ConsumptionQuarters: Equatable, Sendable {
    private var quarters: [Int64: QuarterEnergy] = [:]

    /// Nothing is known.
    init() {}

    /// The quarters in the order of time.
    var sorted: [QuarterEnergy] { quarters.values.sorted { $0.startMs < $1.startMs } }

    /// Whether it reaches from one day into the next, when days begin `shift` quarters before midnight (UTC).
    func spansDays(shiftedBy shift: Int) -> Bool {
        func day(_ startMs: Int64) -> Int64 {
            CivilTime.floorDivide(startMs + Int64(shift) * QuarterEnergy.lengthMs, CivilTime.dayMs)
        }
        return quarters.keys.min().map(day) != quarters.keys.max().map(day)
    }

    /// Takes quarters in; of two the one stays that was measured better.
    mutating func add(_ new: some Sequence<QuarterEnergy>) {
        for quarter in new where quarters[quarter.startMs].map(quarter.isBetter) ?? true {
            quarters[quarter.startMs] = quarter
        }
    }

    /// Takes in quarters of readings that came in order. They fit each other, so they also replace what late readings have measured
    /// just as well.
    mutating func add(inOrder new: [QuarterEnergy]) {
        add(new)
        for quarter in new where quarter.quality == .measured {
            if quarters[quarter.startMs]?.isBetter(than: quarter) == false { quarters[quarter.startMs] = quarter }
        }
    }
}

extension ConsumptionQuarters: Codable {
    private enum CodingKeys: String, CodingKey {
        case kwh, estimated, partial, corrected
        case measuredBegin = "measured_begin"
        case measuredEnd = "measured_end"
        case fromMs = "from_ms"
    }

    private static let lists: [(CodingKeys, QuarterEnergy.Quality)] = [
        (.estimated, .estimated), (.partial, .partial), (.measuredBegin, .measuredBegin), (.measuredEnd, .measuredEnd),
        (.corrected, .corrected),
    ]

    func encode(to encoder: any Encoder) throws {
        let sorted = sorted
        guard let first = sorted.first, let last = sorted.last else { return }
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(first.startMs, forKey: .fromMs)
        let count = (last.startMs - first.startMs) / QuarterEnergy.lengthMs + 1
        let all = (0..<count).map { quarters[first.startMs + $0 * QuarterEnergy.lengthMs] }
        // A hundredth of a watt-hour, so that a month stays below 30 KiB.
        try container.encode(all.map { $0.map { ($0.kwh * 1e5).rounded() / 1e5 } }, forKey: .kwh)
        for (key, quality) in Self.lists {
            try container.encode(all.indices.filter { all[$0]?.quality == quality }, forKey: key)
        }
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        guard let fromMs = try container.decodeIfPresent(Int64.self, forKey: .fromMs) else { return }
        var qualities: [Int: QuarterEnergy.Quality] = [:]
        for (key, quality) in Self.lists {
            for index in try container.decodeIfPresent([Int].self, forKey: key) ?? [] { qualities[index] = quality }
        }
        for (index, kwh) in try container.decode([Double?].self, forKey: .kwh).enumerated() {
            guard let kwh else { continue }
            let startMs = fromMs + Int64(index) * QuarterEnergy.lengthMs
            quarters[startMs] = QuarterEnergy(startMs: startMs, kwh: kwh, quality: qualities[index] ?? .measured)
        }
    }
}
