import Wire

/// The registers of this node that are damaged, and how far each is on its way to being whole again.
struct DamagedRegisters {
    /// A register that is not answered for.
    struct Recovery {
        /// Whether the others are being asked.
        var isWaiting = false
        /// Attempts that have failed.
        var failures: UInt64 = 0
        /// When the next attempt is due.
        var nextMs: UInt64 = 0
        /// Whether the operator has heard that there are too few others.
        var isNotedAsImpossible = false
    }

    private var recoveries: [Key: Recovery] = [:]
    /// In the order in which they were noticed.
    private(set) var keys: [Key] = []
    /// When the operator may hear again of damage that is no single register's.
    var nextNoteMs: UInt64 = 0
    /// When the store is next asked for its lost keys.
    var nextListingMs: UInt64 = 0

    var isEmpty: Bool { keys.isEmpty }

    var count: Int { keys.count }

    var inFlight: Int { keys.count { recoveries[$0]?.isWaiting == true } }

    /// Whether a key is not answered for until it is repaired.
    func holds(_ key: Key) -> Bool { recoveries[key] != nil }

    mutating func add(_ key: Key) {
        guard recoveries.updateValue(Recovery(), forKey: key) == nil else { return }
        keys.append(key)
    }

    mutating func remove(_ key: Key) {
        recoveries[key] = nil
        keys.removeAll { $0 == key }
    }

    subscript(key: Key) -> Recovery? {
        get { recoveries[key] }
        set { if recoveries[key] != nil { recoveries[key] = newValue } }
    }
}

/// The repair of damaged registers. A replica that has lost what it accepted and promised for a key must not vote on it
/// as if it had not: it answers nothing for the key until it knows what a majority of *others* knows, and its promise is
/// above all that it may have given.
///
/// The others are asked by a prepare under a fresh ballot. A plain read would not do. Were this replica to take over a
/// cell that only one of them has accepted, it could make a majority for it, though it had promised a proposer a later
/// ballot before, and that proposer, which never saw the cell, may still win with the others. Those who have promised the
/// fresh ballot refuse that proposer; this replica does so by its floor. For the same reason nothing that was accepted
/// here before the damage can be completed later behind the back of what was read.
extension RegisterReplica {
    /// Takes note that the store found damage, where it is asked for a key or (nil) for a page. Says whether it was damage.
    mutating func noticeDamage(_ asked: Key?, _ error: StoreError, _ context: inout NodeContext) -> Bool {
        guard case .corrupt(_, let named) = error else { return false }
        guard let key = asked ?? named else {
            if context.nowMs >= damaged.nextNoteMs {
                damaged.nextNoteMs = context.nowMs + limits.damageNoteMs
                context.note(
                    .error,
                    "\(context.identity.name) cannot scan a range of keys until it is repaired: \(error)"
                )
            }
            return true
        }
        guard !damaged.holds(key) else { return true }
        guard damaged.count < limits.damagedRegistersMax else {
            context.counters[.recoveriesPostponed] += 1
            return true
        }
        context.counters[.registersDamagedTotal] += 1
        damaged.add(key)
        context.note(.warning, "\(context.identity.name) recovers a damaged key from the other replicas: \(error)")
        return true
    }

    mutating func tickDamaged(_ context: inout NodeContext) {
        queueLostKeys(&context)
        guard !damaged.isEmpty, context.ring != nil, context.hasRoomForBackgroundWrites else { return }
        var inFlight = damaged.inFlight
        for key in damaged.keys where inFlight < limits.recoveriesInFlightMax {
            guard let recovery = damaged[key], !recovery.isWaiting, context.nowMs >= recovery.nextMs else { continue }
            recover(key, &context)
            inFlight += 1
        }
    }

    private mutating func recover(_ key: Key, _ context: inout NodeContext) {
        guard let ring = context.ring, let others = others(of: key, ring, context) else {
            // It is not this node's to answer for any more.
            damaged.remove(key)
            return context.gate.wrote(key, context.store.apply(.forget(key)))
        }
        guard others.isQuorum(others.all) else {
            let nextMs = context.nowMs + limits.recoveryRetryPauseMaxMs
            damaged[key]?.nextMs = nextMs
            guard damaged[key]?.isNotedAsImpossible == false else { return }
            damaged[key]?.isNotedAsImpossible = true
            return context.note(
                .error,
                "\(context.identity.name) cannot repair key \"\(key)\": a majority of its replicas is needed besides \(context.identity.name), and there are only \(others.nodes.count) others; add a node, or restore a backup into a new cluster"
            )
        }
        // The key has got no promise since the first attempt, and a rising floor holds up the writes of all other keys.
        if damaged[key]?.failures == 0 { raisePromiseFloor(&context) }
        // The next tick tries again.
        guard let ballot = context.freshBallot() else { return }
        damaged[key]?.isWaiting = true
        context.start(
            .fanOut(.prepare(Prepare(key: key, ballot: ballot)), others), key: key, for: .recover(key, ballot))
    }

    /// The other replicas of a key, of whom as many are a majority as of all of them; nil when this node is none.
    private func others(of key: Key, _ ring: Ring, _ context: NodeContext) -> ReplicaSet? {
        if RingRegister.isOne(key), key != RingRegister.key(Epoch(ring.epoch.rawValue + 1)) { return nil }
        let set = context.replicaSet(of: key)
        return set.nodes.contains(context.identity.id) ? set.without(context.identity.id) : nil
    }

    /// The others have answered, or cannot be heard.
    mutating func recoveryAnswered(
        _ key: Key, _ ballot: Ballot, _ result: OperationResult, _ context: inout NodeContext
    ) {
        guard damaged.holds(key) else { return }
        damaged[key]?.isWaiting = false
        guard let ring = context.ring, let others = others(of: key, ring, context), case .answers(let answers) = result
        else {
            return recoveryFailed(key, &context)
        }
        var promised: UInt64 = 0
        var newest: AcceptedCell?
        for (index, answer) in answers.enumerated() {
            switch answer {
            case .promise(let state):
                promised |= 1 << UInt64(index)
                if state.accepted?.ballot ?? .zero > newest?.ballot ?? .zero { newest = state.accepted }
            case .refused(let refusal): context.witness(refusal.promised.witnessed.time)
            default: break
            }
        }
        guard others.isQuorum(promised) else { return recoveryFailed(key, &context) }
        let state = promiseFloor.applied(to: RegisterState(promised: ballot, accepted: newest))
        context.raiseCeiling(for: state.promised.time)
        context.gate.wrote(key, context.store.apply(.register(key, state)))
        context.reportStored(key, state)
        damaged.remove(key)
        context.counters[.registersRecovered] += 1
    }

    private mutating func recoveryFailed(_ key: Key, _ context: inout NodeContext) {
        guard let failures = damaged[key]?.failures else { return }
        context.counters[.recoveryRetries] += 1
        let nextMs = context.nowMs + min(100 << min(failures, 10), limits.recoveryRetryPauseMaxMs)
        damaged[key]?.failures = failures + 1
        damaged[key]?.nextMs = nextMs
    }
}
