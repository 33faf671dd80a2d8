import EnergyGuardRules
import Wire

/// Consumption as release 0.1.0 stored it: energy per quarter of an hour, without the samples. It is read, and never added to.
struct ReleasedConsumption {
    /// The quarters of a month under `energy:p{n}:kwh:{yyyy-mm}`, or of the last day in the floor's baseline.
    struct Quarters: Equatable, Sendable, Codable {
        private enum CodingKeys: String, CodingKey {
            case kwh, estimated, partial, corrected
            case measuredBegin = "measured_begin"
            case measuredEnd = "measured_end"
            case fromMs = "from_ms"
        }

        private let fromMs: Int64?
        /// One value per quarter from `fromMs` on. The lists hold the indices of those that were not simply measured.
        private let kwh: [Double?]?
        private let estimated, partial, corrected, measuredBegin, measuredEnd: [Int]?

        fileprivate var entries: [Entry] {
            guard let fromMs, (0..<1 << 50).contains(fromMs) else { return [] }
            var entries = (kwh ?? []).enumerated().map { index, kwh in
                let startMs = fromMs + Int64(index) * QuarterEnergy.lengthMs
                return kwh.map { Entry(QuarterEnergy(startMs: startMs, kwh: $0, start: .measured, end: .measured)) }
            }
            func change(_ indices: [Int]?, _ change: (inout Entry) -> Void) {
                for index in indices ?? [] where entries.indices.contains(index) {
                    guard var entry = entries[index] else { continue }
                    change(&entry)
                    entries[index] = entry
                }
            }
            change(partial) { ($0.quarter.start, $0.quarter.end) = (.unknown, .unknown) }
            change(estimated) { ($0.quarter.start, $0.quarter.end) = (.estimated, .estimated) }
            change(measuredBegin) { $0.quarter.end = .estimated }
            change(measuredEnd) { $0.quarter.start = .estimated }
            change(corrected) { $0.isCorrected = true }
            return entries.compactMap(\.self)
        }
    }

    fileprivate struct Entry {
        var quarter: QuarterEnergy
        /// Late readings have replaced an even spread.
        var isCorrected = false

        init(_ quarter: QuarterEnergy) { self.quarter = quarter }

        /// From 0 for a partial quarter, over one more for each measured border, to 4 for a corrected one.
        var rank: Int {
            if quarter.isPartial { return 0 }
            return isCorrected ? 4 : 1 + [quarter.start, quarter.end].count { $0 == .measured }
        }
    }

    private var entries: [Int64: Entry] = [:]
    /// The time of the last reading that the release counted.
    private var endMs: Int64?

    /// Combines the stored months, the baseline's last day, and the cumulative values that were `waiting` to be counted.
    init(months: [Quarters], baseline: LearnedBaseline?, waiting: RegisterSamples?) {
        for quarters in months + [baseline?.releasedQuarters].compactMap(\.self) {
            for entry in quarters.entries { add(entry) }
        }
        var counted: [RegisterSamples.Sample] = []
        var firstBorder: QuarterEnergy.Border?
        // The meter is [time, energy by then, energy at its quarter's start, 0 if that is partial and 1 if estimated].
        if let meter = baseline?.releasedMeter, meter.count == 4, (0..<1e15).contains(meter[0]) {
            let atMs = Int64(meter[0])
            counted = [
                .init(atMs: atMs - atMs % QuarterEnergy.lengthMs, kwh: min(meter[1], meter[2])),
                .init(atMs: atMs, kwh: meter[1]),
            ]
            firstBorder = meter[3] == 0 ? .unknown : meter[3] == 1 ? .estimated : .measured
        }
        let countedMs = counted.last?.atMs ?? .min
        counted += (waiting?.samples ?? []).filter { $0.atMs > countedMs }
        endMs = counted.last?.atMs
        for var quarter in EnergyCurve(cumulative: counted).quarters() {
            quarter.start = firstBorder.take() ?? quarter.start
            add(Entry(quarter))
        }
    }

    /// The first and last moment of its quarters, in milliseconds since 1970; nil without any.
    var span: ClosedRange<Int64>? {
        ClosedRange(enclosing: [entries.keys.min(), entries.keys.max().map { $0 + QuarterEnergy.lengthMs }])
    }

    /// Keeps the better known of two versions of a quarter, by the release's rules.
    private mutating func add(_ new: Entry) {
        if let old = entries[new.quarter.startMs] {
            let prefersMore = new.rank == 0 || old.quarter.kwh == 0 || new.quarter.kwh == 0
            let winsTie = prefersMore ? new.quarter.kwh >= old.quarter.kwh : new.rank >= 3
            guard new.rank > old.rank || new.rank == old.rank && winsTie else { return }
        }
        entries[new.quarter.startMs] = new
    }

    /// Returns the quarters within `range` in order. A quarter comes from `curve` where the release knew it less well, and the
    /// quarter in which the release stopped counting is the sum of both.
    func quarters(continuedBy curve: EnergyCurve, in range: Range<Int64>) -> [QuarterEnergy] {
        guard !entries.isEmpty else { return curve.quarters(in: range) }
        var entries = entries
        if let endMs, let rest = curve.quarters(in: endMs..<endMs + QuarterEnergy.lengthMs).first,
            rest.start == .unknown, entries[rest.startMs]?.quarter.end == .unknown
        {
            entries[rest.startMs]?.quarter.kwh += rest.kwh
            entries[rest.startMs]?.quarter.end = rest.end
        }
        for quarter in curve.quarters(in: range) where Entry(quarter).rank > entries[quarter.startMs]?.rank ?? -1 {
            entries[quarter.startMs] = Entry(quarter)
        }
        return entries.values.map(\.quarter).filter { range.contains($0.startMs) }.sorted { $0.startMs < $1.startMs }
    }
}
