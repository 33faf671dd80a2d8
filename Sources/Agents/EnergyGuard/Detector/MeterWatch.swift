import EnergyGuardRules

/// When each floor has to be looked at although it reports nothing: its meter is silent then, or people wait for an alert that a
/// silence holds back.
struct MeterWatch {
    private struct Meter {
        var partition: UInt32
        /// Nil for not at all.
        var nextLook: FloorState.NextLook?
        var hasWaitingAlerts: Bool
    }

    private var meters: [Int: Meter] = [:]

    /// Whether a floor is watched.
    func contains(_ floor: Int) -> Bool { meters[floor] != nil }

    /// Takes in a floor's state after it was evaluated.
    mutating func note(_ state: FloorState?, floor: Int, partition: UInt32, settings: EnergySettings) {
        meters[floor] = state.map {
            Meter(
                partition: partition, nextLook: $0.nextLook(settings: settings), hasWaitingAlerts: $0.hasWaitingAlerts)
        }
    }

    /// The floors to look at now, by partition, when somebody has waited for meters since `watchedSinceMs`. Of meters that
    /// have only returned there are at most `returnedMax`.
    func due(atMs nowMs: Int64, watchedSinceMs: Int64, returnedMax: Int) -> [UInt32: [Int]] {
        var due: [UInt32: [Int]] = [:]
        var returned = 0
        for (floor, meter) in meters
        where meter.hasWaitingAlerts || meter.nextLook?.isDue(atMs: nowMs, watchedSinceMs: watchedSinceMs) == true {
            if meter.nextLook == .returned, !meter.hasWaitingAlerts {
                returned += 1
                if returned > returnedMax { continue }
            }
            due[meter.partition, default: []].append(floor)
        }
        return due
    }
}
