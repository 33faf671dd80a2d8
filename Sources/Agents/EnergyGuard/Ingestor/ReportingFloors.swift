import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Synchronization
import Wire

/// What ingestors know of the floors that report: which are in the list, and which have their history kept.
final class ReportingFloors: Sendable {
    private struct State {
        var kept = KeptFloors()
        /// Floors known to be in the list.
        var listed: Set<Int> = []
    }

    private let store: EnergyStore
    private let configured: KeptFloors?
    private let state = Mutex(State())

    /// Knows none yet.
    /// - Parameter kept: floors whose history is kept; nil for the first ones seen, up to the settings' bound.
    init(store: EnergyStore, kept: [Int]?) {
        self.store = store
        configured = kept.map { KeptFloors($0) }
    }

    private var keptMax: Int { configured == nil ? store.settings.keptFloorsMax : Int.max }

    /// Puts floors that report for the first time into the list, and gives those that this process had not put there yet.
    @discardableResult
    func list(_ floors: [Int]) async throws(ClientError) -> Set<Int> {
        let new = state.withLock { state in floors.filter { !state.listed.contains($0) } }
        guard !new.isEmpty else { return [] }
        _ = try await pipelined(new, inFlightMax: store.settings.inFlightMax) { floor throws(ClientError) in
            try await self.store.listFloor(floor)
        }
        state.withLock { state in
            if state.listed.count > self.store.settings.floorsInMemoryMax { state.listed.removeAll() }
            state.listed.formUnion(new)
        }
        return Set(new)
    }

    /// Notes that a floor was removed: its next reading puts it into the list again.
    func noteRemoved(_ floor: Int) { state.withLock { _ = $0.listed.remove(floor) } }

    /// The floors whose history is kept, after those seen now have been counted in.
    func kept(of seen: [Int]) async throws(ClientError) -> KeptFloors {
        let wanted = configured?.floors ?? seen
        var known = state.withLock { $0.kept }
        guard known.add(wanted, most: keptMax) else { return known }
        var floors = KeptFloors()
        try await store.documents.update(KeptFloors.self, at: EnergyKeys.floors) { stored in
            floors = stored ?? KeptFloors()
            return floors.add(wanted, most: keptMax) ? floors : nil
        }
        let result = configured ?? floors
        let hadRoom = state.withLock { state in
            defer { state.kept = result }
            return state.kept.floors.count < keptMax
        }
        if hadRoom, result.floors.count >= keptMax {
            store.logger.notice(
                "further floors with high numbers have no history of single readings; --kept-floors names those that shall",
                metadata: ["floors": "\(result.floors.count)"])
        }
        return result
    }

    /// The floors whose history is kept, as far as that is known without asking the cluster.
    var knownKept: KeptFloors { configured ?? state.withLock { $0.kept } }

    /// Whether a record is keyed by a floor whose history is not kept, and will not be.
    func isBeyondKept(_ record: PositionedRecord) -> Bool {
        guard let floor = record.floor else { return false }
        let known = knownKept
        return !known.contains(floor) && !hasRoom(known, for: floor)
    }

    /// They only grow, up to a bound.
    private func hasRoom(_ kept: KeptFloors, for floor: Int) -> Bool {
        configured == nil && kept.hasRoom(for: floor, most: keptMax)
    }
}

extension PositionedRecord {
    /// The floor that a reading's record is keyed by; nil when it has another key or none.
    var floor: Int? { record.key.flatMap { Int(String(decoding: $0, as: UTF8.self)) } }

    /// See ``EnergyTopics/importHeader``; nil for a live reading.
    var importRevision: String? {
        record.headers.first { $0.name == EnergyTopics.importHeader }.map { String(decoding: $0.value, as: UTF8.self) }
    }
}

extension [PositionedRecord] {
    /// Time since the last record was received, ms; 0 when its producer's clock is ahead.
    var ageMs: Int64 { Swift.max(0, EnergyTime.nowMs() - Int64(clamping: last?.record.timestampMs ?? 0)) }
}
