/// Keeps a backfill's readings out of the time for which floors have readings already.
package struct BackfillFilter: Sendable {
    private let firstMs: [Int: Int64]
    private let newest: [Int: Reading]
    /// What is added to a floor's register so that it goes on from its newest reading.
    private var offsetsKwh: [Int: Double] = [:]

    /// Lets readings pass that are before a floor's `firstMs` (ms since 1970) or after its reading in `newest`, and all of other floors.
    package init(firstMs: [Int: Int64], resumingAfter newest: [Reading]) {
        self.firstMs = firstMs
        self.newest = Dictionary(newest.map { ($0.piano, $0) }) { first, _ in first }
    }

    /// The readings to publish of the next batch. Batches come in the order of time.
    package mutating func missing(of readings: [Reading]) -> [Reading] {
        readings.compactMap { reading in
            let floor = reading.piano
            guard let newest = newest[floor] else {
                return reading.timestampMs < firstMs[floor] ?? .max ? reading : nil
            }
            let isKnown = reading.timestampMs <= newest.timestampMs
            if isKnown || offsetsKwh[floor] == nil, let newestKwh = newest.kwh, let kwh = reading.kwh {
                offsetsKwh[floor] = newestKwh - kwh
            }
            if isKnown { return reading.timestampMs < firstMs[floor] ?? .min ? reading : nil }
            var resumed = reading
            resumed.kwh = reading.kwh.map { $0 + (offsetsKwh[floor] ?? 0) }
            return resumed
        }
    }
}
