/// Floors whose stored states lack readings, in the order in which they began to.
struct UnsavedStates: Sendable {
    private struct Entry {
        let floor: Int
        let offset: UInt64
    }

    /// The first reading that each floor's stored state lacks.
    private var firstLacking: [Int: UInt64] = [:]
    /// The same of those that are being stored.
    private var beingStored: [Int: UInt64] = [:]
    /// Those entries count whose offset is still that of their floor.
    private var queue: [Entry] = []
    private var head = 0

    /// The floors, without those whose states are being stored.
    var floors: [Int] { firstLacking.keys.sorted() }

    /// The first reading that a stored state lacks; nil when none lacks any.
    var firstOffset: UInt64? {
        let waiting = queue[head...].first { isCurrent($0) }?.offset
        return [waiting, beingStored.values.min()].compactMap(\.self).min()
    }

    /// Notes that a floor's state has taken in readings from `offset` on.
    mutating func note(floor: Int, offset: UInt64) {
        guard firstLacking[floor] == nil else { return }
        firstLacking[floor] = offset
        queue.append(Entry(floor: floor, offset: offset))
    }

    /// Notes that a floor's state was stored, or is not known any more.
    mutating func forget(floor: Int) { firstLacking[floor] = nil }

    /// Notes that floors' states are being stored as they are now. Readings that they take in meanwhile are lacking again.
    mutating func beginStoring(_ floors: [Int]) {
        for floor in floors { beingStored[floor] = firstLacking.removeValue(forKey: floor) }
    }

    /// Notes that a state that was being stored is stored.
    mutating func endStoring(floor: Int) { beingStored[floor] = nil }

    /// Whether any state is being stored.
    var isAnyBeingStored: Bool { !beingStored.isEmpty }

    /// Whether a floor's state is being stored.
    func isBeingStored(floor: Int) -> Bool { beingStored[floor] != nil }

    /// Those floors whose stored states have lacked readings for longest, `most` at most.
    mutating func longest(_ most: Int) -> [Int] {
        while head < queue.count, !isCurrent(queue[head]) { head += 1 }
        if head > queue.count / 2 {
            queue.removeFirst(head)
            head = 0
        }
        var floors: [Int] = []
        for entry in queue[head...] where isCurrent(entry) {
            guard floors.count < most else { break }
            floors.append(entry.floor)
        }
        return floors
    }

    private func isCurrent(_ entry: Entry) -> Bool { firstLacking[entry.floor] == entry.offset }
}

/// Where the evaluation of a partition must begin again when its detector's memory is lost: the stored states of its floors have
/// everything before. It is there once a state was stored later than its reading was evaluated.
struct DetectorCheckpoint: Equatable, Sendable, Codable {
    /// An offset in the topic of readings.
    var offset: UInt64
}
