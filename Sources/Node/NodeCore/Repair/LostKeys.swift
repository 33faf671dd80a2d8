package import Wire

/// The local registers that a node must not lose unnoticed. A store may drop its other local keys, such as hints, with a damaged block.
package enum VitalKeys {
    /// Returns them for the value of `NodeFact.ring`. That ring may not be durable yet, so the votes on recent epochs count too.
    package static func all(ring: [UInt8]?) -> [Key] {
        let epoch = ring.flatMap { Ring(encoded: $0) }?.epoch.rawValue ?? 0
        return [MarkLedger.key] + (epoch - min(epoch, 2)...epoch + 1).map { RingRegister.key(Epoch($0)) }
            + (0..<CoreLimits.Transactions().storedVotesMax).map(StoredVote.key)
    }
}

extension RegisterReplica {
    /// Queues the keys of damaged ranges for recovery, whether or not a client reads them.
    mutating func queueLostKeys(_ context: inout NodeContext) {
        guard context.nowMs >= damaged.nextListingMs else { return }
        damaged.nextListingMs = context.nowMs + limits.lostKeysIntervalMs
        guard context.store.hasDamagedRanges, context.hasRoomForBackgroundWrites else { return }
        for key in context.store.lostKeys(limit: limits.damagedRegistersMax) where !damaged.holds(key) {
            if key == MarkLedger.key {
                // Any entry makes `RollbackDetector` store its marks again, and this one is due after damage anyway.
                _ = context.store.apply(ScrubRecord().entry)
            } else if let number = StoredVote.number(of: key) {
                restoreVote(number, &context)
            } else if Mutation.lostKeyIsForgotten.isOn {
                _ = context.store.apply(.forget(key))
            } else if damaged.count < limits.damagedRegistersMax {
                context.counters[.registersDamagedTotal] += 1
                damaged.add(key)
            }
        }
    }
}
