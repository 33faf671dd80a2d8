import EnergyGuardRules

/// Decides what an interval without a number means. Its energy is unknown, unless the file writes no zeros there.
struct BlankRule: Sendable {
    /// The channels without which the sum of their direction is unknown. A tariff that is empty outside its hours is none.
    let requiredChannels: Set<Int>
    /// The times in which an empty cell is 0 kWh if the other direction has energy, in milliseconds since 1970.
    private(set) var zeroTimes: [EnergyFlow: Range<Int64>] = [:]

    init(drawn: [Candidate], exported: [Candidate], zone: CivilZone) {
        requiredChannels = Set(Self.required(drawn) + (Self.omitsZeros(exported) ? [] : Self.required(exported)))
        for (flow, parts) in [(EnergyFlow.drawn, drawn), (.exported, exported)]
        where !exported.isEmpty && Self.omitsZeros(parts) {
            // The days before the first number and after the last may not have been published.
            guard let span = ClosedRange(enclosing: parts.map(\.traits.span)) else { continue }
            let (day, lastMs) = (ConsumptionPeriod.day, max(span.lowerBound, span.upperBound - 1))
            zeroTimes[flow] =
                day.start(of: span.lowerBound, zone: zone)..<day.next(
                    after: day.start(of: lastMs, zone: zone), zone: zone) + 1
        }
    }

    private static func omitsZeros(_ parts: [Candidate]) -> Bool {
        parts.allSatisfy {
            $0.traits.positives + $0.traits.negatives == $0.traits.count && $0.channel.blanks?.text ?? "" == ""
        }
    }

    private static func required(_ parts: [Candidate]) -> [Int] {
        guard parts.count > 1, Set(parts.map(\.channel.meter)).count == 1 else { return [] }
        let cells = parts.reduce(0) { $0 + $1.traits.count }
        return parts.filter { part in
            guard part.meaning.phase == nil else { return true }
            guard let blanks = part.channel.blanks, Set(parts.map(\.channel.column)).count == parts.count else {
                return false
            }
            // Most rows fill all the columns.
            return 2 * cells >= (2 * parts.count - 1) * (part.traits.count + blanks.count)
        }.map(\.index)
    }
}
