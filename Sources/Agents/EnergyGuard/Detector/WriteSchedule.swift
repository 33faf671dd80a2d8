import DequeModule

/// Orders the writes of one partition's floors, and knows the first reading whose effects are not yet durable.
///
/// A floor with unsaved readings is either deferred or due. It has at most one write in flight, and may become unsaved again
/// during it.
struct WriteSchedule: Sendable {
    /// Each of the three maps a floor to the first offset that the entry covers.
    private var deferred: [Int: UInt64] = [:]
    private var due: [Int: UInt64] = [:]
    private var inFlight: [Int: UInt64] = [:]
    /// Deferred floors by ascending offset. An entry that no longer matches `deferred` is stale, and the first one never is.
    private var oldest: Deque<(floor: Int, offset: UInt64)> = []
    /// Due floors without a write in flight.
    private var ready: Deque<Int> = []

    var hasDeferred: Bool { !deferred.isEmpty }
    var inFlightCount: Int { inFlight.count }
    var isIdle: Bool { deferred.isEmpty && due.isEmpty && inFlight.isEmpty }
    /// Whether due floors wait because too many writes are in flight.
    var isCongested: Bool { !ready.isEmpty }

    /// The first offset whose effects are unsaved or in flight.
    var firstOffset: UInt64? {
        [oldest.first?.offset, due.values.min(), inFlight.values.min()].compactMap(\.self).min()
    }

    /// Records that a floor has changed in memory at `offset`. Offsets never decrease from call to call.
    mutating func markUnsaved(_ floor: Int, offset: UInt64, isUrgent: Bool) {
        guard due[floor] == nil else { return }
        if deferred[floor] == nil {
            deferred[floor] = offset
            oldest.append((floor, offset))
        }
        if isUrgent { promote(floor) }
    }

    /// Makes the floor that has been deferred longest due. Returns false if there is none.
    mutating func promoteOldest() -> Bool {
        guard let floor = oldest.first?.floor else { return false }
        promote(floor)
        return true
    }

    private mutating func promote(_ floor: Int) {
        due[floor] = deferred.removeValue(forKey: floor)
        if inFlight[floor] == nil { ready.append(floor) }
        while let first = oldest.first, deferred[first.floor] != first.offset { oldest.removeFirst() }
    }

    /// Returns the next floor to write, unless `inFlightMax` writes are in flight.
    mutating func startWrite(inFlightMax: Int) -> Int? {
        guard inFlight.count < inFlightMax, let floor = ready.popFirst() else { return nil }
        inFlight[floor] = due.removeValue(forKey: floor)
        return floor
    }

    mutating func finishWrite(_ floor: Int) {
        inFlight[floor] = nil
        if due[floor] != nil { ready.append(floor) }
    }
}
