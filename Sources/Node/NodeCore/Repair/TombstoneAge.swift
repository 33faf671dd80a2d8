package import Wire

/// When a deleted or expired cell is old enough to be forgotten.
extension NodeContext {
    /// The time by which ages are judged, in milliseconds: the physical clock, but nothing that is not below the ballot
    /// ceiling on disk.
    ///
    /// A clock that leaps ahead makes nothing old before its ceiling follows, and then no ballot of this node is ever made
    /// below a time by which something was dropped, though the clock is set back before a restart. A clock that is behind
    /// only keeps cells longer. (One that leads by more than the drift allowed is not heard: its word does not count.)
    private var ageClockMs: UInt64 { min(wallMs, ceiling.persisted.milliseconds) }

    /// Forgets the registers of a page that hold only an old promise, as a refused write of an absent key may leave. No other replica has
    /// to agree, because the floor of unstored promises takes their place.
    mutating func dropOldPromises(in page: RegisterPage) {
        let beforeMs = ageClockMs - min(ageClockMs, limits.graceMs)
        let old = page.items.filter { $0.state.accepted == nil && $0.state.promised.time.milliseconds < beforeMs }
        guard let highest = old.map(\.state.promised.time).max(), hasRoomForBackgroundWrites, ring?.next == nil,
            isReplicaReady
        else { return }
        if !Mutation.droppedPromiseUncovered.isOn { _ = promises.storeFloor(atLeast: highest, in: store) }
        for item in old { gate.wrote(item.key, store.apply(.forget(item.key))) }
    }

    /// Whether a register could be forgotten, as far as this replica knows.
    func isDroppable(_ state: RegisterState) -> Bool {
        let beforeMs = ageClockMs - min(ageClockMs, limits.graceMs)
        guard let cell = state.accepted?.cell, state.isDead(beforeMs: beforeMs) else { return false }
        return cell.content == .tombstone || steps.endMs(of: cell) ?? 0 < beforeMs
    }
}

extension RegisterState {
    /// Whether its cell was deleted or has expired before a time, and no round has touched it since.
    package func isDead(beforeMs: UInt64) -> Bool {
        accepted?.isDead(beforeMs: beforeMs) == true
            && (promised.time.milliseconds < beforeMs || Mutation.tombstoneWithFreshPromise.isOn)
    }
}

extension AcceptedCell {
    func isDead(beforeMs: UInt64) -> Bool {
        guard ballot.time.milliseconds < beforeMs, cell.intent == nil
        else { return false }
        return switch cell.content {
        case .tombstone: true
        case .value: cell.expiryMs.map { $0 < beforeMs } ?? false
        }
    }
}
