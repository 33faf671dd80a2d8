import ApplicationKit
import EnergyGuardRules
import JSON
import Wire

/// Consecutive imported readings of one floor in one value, as release 0.4.0 stored them. ``BatchMigration`` takes it apart.
struct ReadingBatch: Sendable, Codable, StoredDocument {
    /// The parts of a batch's key, `energy:p{n}:batch:{last time}/{first time}/{revision}`.
    struct Name: Sendable {
        let floor: Int
        /// The times of the first and the last reading, in milliseconds since 1970.
        let span: ClosedRange<Int64>
        let revision: String

        static func prefix(floor: Int) -> String { EnergyKeys.floorPrefix(floor) + "batch:" }

        var key: Key {
            Key(
                Self.prefix(floor: floor)
                    + "\(EnergyTime.text(span.upperBound))/\(EnergyTime.text(span.lowerBound))/\(revision)")
        }
    }

    /// The time, both registers, power, current, voltage and the number of phases. Three series follow for each phase.
    private static let totalsCount = 7

    private var version = 1
    private let values: PackedSeries

    init(_ readings: [Reading]) {
        var columns: [(Reading) -> Double?] = [
            { Double($0.timestampMs) }, { $0.kwh }, { $0.exportedKwh }, { $0.kw }, { $0.amp }, { $0.volt },
            { Double($0.phases.count) },
        ]
        for phase in 0..<(readings.map(\.phases.count).max() ?? 0) {
            for value in [\Reading.Phase.kw, \.amp, \.volt] {
                columns.append { $0.phases.dropFirst(phase).first?[keyPath: value] }
            }
        }
        values = PackedSeries(columns.map { column in readings.map { column($0) ?? .nan } })
    }

    /// The readings within a span of milliseconds since 1970.
    func readings(floor: Int, in span: ClosedRange<Int64>) -> [Reading] {
        let series = values.series
        return (series.first ?? []).enumerated().compactMap { row, time in
            func value(_ column: Int) -> Double? {
                column < series.count && series[column][row].isFinite ? series[column][row] : nil
            }
            guard let atMs = Int64(exactly: time), span.contains(atMs) else { return nil }
            let phases = (0..<Reading.phasesMax).filter { Double($0) < value(6) ?? 0 }.map { phase in
                let first = Self.totalsCount + 3 * phase
                return Reading.Phase(kw: value(first), amp: value(first + 1), volt: value(first + 2))
            }
            return Reading(
                piano: floor, kwh: value(1), exportedKwh: value(2), kw: value(3), amp: value(4), volt: value(5),
                phases: phases, timestampMs: atMs)
        }
    }
}

extension ReadingBatch.Name {
    /// Returns nil for the key of anything else.
    init?(_ key: Key, floor: Int) {
        let parts = key.description.dropFirst(Self.prefix(floor: floor).count).split(separator: "/")
        guard parts.count == 3, let lastMs = EnergyTime.milliseconds(parts[0]),
            let firstMs = EnergyTime.milliseconds(parts[1]), firstMs <= lastMs
        else { return nil }
        self.init(floor: floor, span: firstMs...lastMs, revision: String(parts[2]))
    }
}
