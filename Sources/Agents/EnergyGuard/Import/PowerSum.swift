package import EnergyGuardRules

/// The register that a meter without one would have: its power, summed up over time. It goes on from what the cluster knows of the floor, so
/// that files may follow each other and overlap.
package struct PowerSum: Sendable {
    /// Nothing is known about the inside of a longer time without readings, ms.
    private static let gapMs: Int64 = 3_600_000
    // Nil for a floor that has no reading yet.
    private var newest: [Int: Reading?] = [:]

    /// Knows no floor yet.
    package init() {}

    /// Whether something is known of a floor.
    package func knows(_ floor: Int) -> Bool { newest[floor] != nil }

    /// Goes on from a floor's newest reading in the cluster; nil for a floor without any, whose register begins at 0.
    package mutating func begin(_ floor: Int, after reading: Reading?) { newest[floor] = .some(reading) }

    /// Where each floor's readings end, ms since 1970.
    package var endsMs: [Int: Int64] { newest.compactMapValues { $0?.timestampMs } }

    /// The readings with the register's values. They come in the order of time.
    package mutating func filled(_ readings: [Reading]) -> [Reading] {
        let known = newest.compactMapValues { $0 }
        var filled = readings
        var past: [Int: [Int]] = [:]
        for (index, reading) in readings.enumerated() {
            if let last = known[reading.piano], reading.timestampMs <= last.timestampMs {
                past[reading.piano, default: []].append(index)
                continue
            }
            if let before = newest[reading.piano] ?? nil {
                filled[index].kwh = (before.kwh ?? 0) + Self.energy(from: before, to: reading)
            }
            newest[reading.piano] = filled[index]
        }
        for (floor, indices) in past {
            if let last = known[floor] { Self.fill(&filled, indices, upTo: last) }
        }
        return filled
    }

    /// Readings that are not newer than what is known: the register has to come to the known value. Those that end long before it, or
    /// have more energy than that, are a past of their own.
    private static func fill(_ readings: inout [Reading], _ indices: [Int], upTo known: Reading) {
        guard let first = indices.first, let last = indices.last else { return }
        readings[first].kwh = 0
        for (before, index) in zip(indices, indices.dropFirst()) {
            readings[index].kwh = (readings[before].kwh ?? 0) + energy(from: readings[before], to: readings[index])
        }
        let beginKwh = (known.kwh ?? 0) - (readings[last].kwh ?? 0) - energy(from: readings[last], to: known)
        guard known.timestampMs - readings[last].timestampMs <= gapMs, beginKwh > 0 else { return }
        for index in indices { readings[index].kwh? += beginKwh }
    }

    /// What was used between two readings, kWh.
    private static func energy(from before: Reading, to next: Reading) -> Double {
        let elapsedMs = next.timestampMs - before.timestampMs
        guard (1...gapMs).contains(elapsedMs), let beforeKw = before.kw, let nextKw = next.kw else { return 0 }
        return max(0, (beforeKw + nextKw) / 2) * Double(elapsedMs) / 3_600_000
    }
}
