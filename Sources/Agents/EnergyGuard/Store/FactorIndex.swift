import ApplicationKit
import EnergyGuardRules
import StormoClient
import Wire

/// The transformer ratios of all floors in one key, which detectors read with their limits. It changes in the same transaction as
/// a ``CorrectionLog``.
struct FactorIndex: Equatable, Codable, StoredDocument {
    private struct Entry: Equatable, Codable {
        let floor: Int
        let factors: TransformerFactors
    }

    static let key = Key("energy:factors")
    /// This many ratios take about 300 kB.
    static let stepsMax = 4_000

    private var version = 1
    private var entries: [Entry] = []

    var byFloor: [Int: TransformerFactors] { Dictionary(entries.map { ($0.floor, $0.factors) }) { first, _ in first } }

    /// Replaces a floor's ratios as part of a change, and writes nothing if they are the same.
    static func set(_ factors: TransformerFactors, floor: Int, in change: inout DocumentChange)
        async throws(ClientError)
    {
        var index = try await change.read(Self.self, at: key) ?? Self()
        guard index.byFloor[floor]?.steps ?? [] != factors.steps else { return }
        index.entries.removeAll { $0.floor == floor }
        if !factors.steps.isEmpty { index.entries.append(Entry(floor: floor, factors: factors)) }
        guard index.entries.reduce(0, { $0 + $1.factors.steps.count }) <= stepsMax else {
            throw .refused(
                .invalid, "at most \(stepsMax) factors can be in force: undo some, or set the ratio in the meter")
        }
        try change.set(index, at: key)
    }
}
