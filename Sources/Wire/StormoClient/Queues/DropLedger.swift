import Logging
import QueueCore
import Wire

/// Reads and changes a queue's `QueueDrops`. A removal is stored as unknown before it begins, so an interrupted one never passes for
/// an acknowledgement.
struct DropLedger: Sendable {
    /// What a purge or a seek is about to remove from a partition.
    private struct Removal: Sendable {
        let partition: UInt32
        let offsets: [Range<Offset>]
        /// The removal was planned for the messages before this offset.
        let end: Offset
    }

    let client: StormoClient
    let name: String
    let definition: QueueDefinition

    private var key: Key { QueueKey.drops(queue: name, id: definition.id).key }

    /// Returns nil if an earlier release has created the queue, and nothing has adopted it yet.
    func read() async throws(ClientError) -> QueueDrops? {
        try await client.get(key).flatMap { try? QueueDrops($0.value) }
    }

    /// Begins the ledger of a queue whose definition is not stored yet.
    func create() async throws(ClientError) {
        _ = try await client.compareAndSet(key, QueueDrops().encoded, if: .absent)
    }

    /// Begins the ledger of an existing queue, unless it has one.
    func adopt() async throws(ClientError) {
        if try await read() == nil { try await forgetOutcomes() }
    }

    /// Declares that any message which the queue has seen may have been dropped.
    func forgetOutcomes() async throws(ClientError) {
        let found = try await QueueListing(client: client).all(under: QueueKey.prefix(of: name))
        guard let queue = found.first, queue.definition.id == definition.id else { return }
        let nowMs = client.timeOfDayMs
        try await update(creating: true) { drops in
            drops.recordDiscard(atMs: nowMs)
            for (index, state) in queue.states { drops.record([0..<state.next], in: index, as: .unknown, atMs: nowMs) }
        }
    }

    /// Declares that the dead letters which exist now may be discarded.
    func recordDiscard() async throws(QueueError) {
        try await announce { [nowMs = client.timeOfDayMs] in $0.recordDiscard(atMs: nowMs) }
    }

    /// Runs a purge or a seek to the `ends`, and records the messages that it removes. `remove` returns the partitions' new states.
    func record(
        _ cause: QueueDrops.Cause, before ends: [RecordPosition], _ remove: () async throws(QueueError) -> [QueueState]
    ) async throws(QueueError) {
        let atMs = client.timeOfDayMs
        let removals = try await ends.mapConcurrently { end throws(QueueError) in
            try await inCluster { () throws(ClientError) in try await plan(cause, before: end) }
        }
        try await announce { drops in
            for removal in removals { drops.record(removal.offsets, in: removal.partition, as: .unknown, atMs: atMs) }
        }
        let states = try await remove()
        // The removal has succeeded, and a failure here only leaves its cause unknown.
        try? await update { drops in
            for (removal, state) in zip(removals, states) {
                // A seek keeps the messages that only their copies hold.
                let removed = 0..<(cause == .seek ? state.settledEnd : Offset.max)
                drops.record(
                    removal.offsets.map { $0.clamped(to: removed) }, in: removal.partition, as: cause, atMs: atMs)
                if cause == .seek {
                    drops.rewind(removal.partition, to: state.next)
                } else if state.next > removal.end {
                    // A purge also drops the messages that workers have taken since its plan.
                    drops.record([removal.end..<state.next], in: removal.partition, as: .unknown, atMs: atMs)
                }
            }
        }
    }

    private func plan(_ cause: QueueDrops.Cause, before place: RecordPosition) async throws(ClientError) -> Removal {
        let partition = QueuePartition(client: client, name: name, definition: definition, index: place.partition)
        let state = try await partition.state()
        // An unreadable shelf must not keep an operator from removing it.
        let shelves = (try? await partition.shelves(of: state).shelves) ?? QueueShelves()
        let end = cause == .purge ? max(place.offset, state.next) : place.offset
        return Removal(
            partition: place.partition, offsets: state.unsettledOffsets(before: end, loaded: shelves), end: end)
    }

    /// A full disk must not keep an operator from removing messages. It takes the ledger's deletion, which makes all outcomes unknown.
    private func announce(_ change: @Sendable (inout QueueDrops) -> Void) async throws(QueueError) {
        do throws(ClientError) {
            try await adopt()
            try await update(change)
        } catch {
            client.router.engine.logger.warning("queue '\(name)' forgets the outcomes of its messages: \(error)")
            _ = try await inCluster { () throws(ClientError) in try await client.delete(key) }
        }
    }

    private func update(creating: Bool = false, _ change: @Sendable (inout QueueDrops) -> Void)
        async throws(ClientError)
    {
        _ = try await client.update(key) { stored in
            let found = stored.flatMap { try? QueueDrops($0.value) }
            guard found != nil || creating else { return .keep }
            var drops = found ?? QueueDrops()
            change(&drops)
            return drops == found ? .keep : .set(drops.encoded)
        }
    }
}
