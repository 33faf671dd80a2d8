import EnergyGuardRules

/// Knows which floors of a partition must be evaluated without a reading: a meter has fallen silent, or an alert waits for a
/// silence to end.
struct MeterWatch: Sendable {
    private struct Meter {
        var nextLook: FloorState.NextLook?
        var hasWaitingAlerts: Bool
    }

    private var meters: [Int: Meter] = [:]

    var floors: some Collection<Int> { meters.keys }

    /// Replaces what is known of a floor.
    mutating func update(floor: Int, _ state: FloorState?, settings: EnergySettings) {
        meters[floor] = state.map {
            Meter(nextLook: $0.nextLook(settings: settings), hasWaitingAlerts: $0.hasWaitingAlerts)
        }
    }

    /// Adds a floor that is not watched yet. No reading will load the floor of a silent meter, so one whose document holds
    /// alerts is due at once: the previous detector may have died before it reported them.
    mutating func adopt(_ stored: StoredFloor, settings: EnergySettings) {
        guard meters[stored.floor] == nil, let document = stored.document else { return }
        update(floor: stored.floor, document.state, settings: settings)
        if document.alerts != nil { meters[stored.floor]?.hasWaitingAlerts = true }
    }

    /// Returns the floors that are due, with at most `returnedMax` whose meters have only reported again.
    func dueFloors(atMs nowMs: Int64, watchedSinceMs: Int64, returnedMax: Int) -> [Int] {
        var (due, returned) = ([Int](), [Int]())
        for (floor, meter) in meters {
            if meter.nextLook == .returned, !meter.hasWaitingAlerts {
                returned.append(floor)
            } else if meter.hasWaitingAlerts
                || meter.nextLook?.isDue(atMs: nowMs, watchedSinceMs: watchedSinceMs) == true
            {
                due.append(floor)
            }
        }
        return due.sorted() + returned.sorted().prefix(returnedMax)
    }
}
