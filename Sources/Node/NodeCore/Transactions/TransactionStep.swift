import Wire

/// Which step of the transaction protocol an operation's result belongs to.
enum TransactionStep {
    /// Names one attempt of a request, so that late results of an earlier one are recognised.
    struct Attempt {
        let request: UInt64
        let number: Int
    }

    /// A plain read of the idempotency key.
    case outcome(request: UInt64)
    /// Reads that tell a replay whether its records are still deferred.
    case note(request: UInt64)
    case notedBatch(request: UInt64)
    case watermark(Attempt, batch: Int)
    case ownSlot(UInt8)
    case hold(Attempt, Key, Intent)
    case read(Attempt, Key)
    case validation(Attempt, Key)
    case barrier(Attempt, PartitionID)
    case commit(Attempt)
    case completion(UInt64, PlanCompletion.Stage, item: Int)
    indirect case drain(PartitionID, DeferredDrain.Step)
    case overdueSlot(Key)
    indirect case vote(VoteStep)
    /// Another operation waits for a key that this node may keep in a streak.
    case recall(Key)
    indirect case configuration(PrimaryCalls.Call)
    indirect case primary(PrimaryCalls.Call)

    /// The key that an attempt holds or reads in this step.
    var key: Key? {
        switch self {
        case .hold(_, let key, _), .read(_, let key), .validation(_, let key): key
        default: nil
        }
    }

    var request: UInt64? {
        switch self {
        case .watermark(let id, _), .hold(let id, _, _), .read(let id, _), .validation(let id, _), .barrier(let id, _),
            .commit(let id):
            id.request
        case .completion(let id, _, _), .outcome(let id), .note(let id), .notedBatch(let id): id
        case .primary(let call): if case .transaction(let step) = call.requester { step.request } else { nil }
        case .ownSlot, .overdueSlot, .recall, .drain, .configuration, .vote: nil
        }
    }
}

extension NodeContext {
    /// Sends a request to one node, which may be this one.
    mutating func call(_ node: NodeID, _ message: Message, about key: Key, for requester: Requester) {
        start(.fanOut(message, ReplicaSet([node], quorum: 1)), key: key, for: requester)
    }

    /// Holds and releases of a key meet at one node, so that they take turns instead of colliding. Safety does not depend on it.
    mutating func callFirstReplica(of key: Key, _ message: Message, for requester: Requester) {
        // Only a retry competes for an outcome. Here its rounds share their frames with those of the transaction's other keys.
        if SystemKeys(key) == .outcome { return call(identity.id, message, about: key, for: requester) }
        let nodes = replicaSet(of: key).nodes
        func isSuitable(_ node: NodeID) -> Bool {
            peers.isAvailable(node)
                && (links.isEmpty || reachesQuorum(of: key, from: node) || LinkMutation.holdsAtStrandedReplica.isOn)
        }
        let first =
            nodes.first { (!peers.isDistant($0) || Mutation.holdsAtDistantReplica.isOn) && isSuitable($0) }
            ?? nodes.first(where: isSuitable)
        call(first ?? identity.id, message, about: key, for: requester)
    }

    /// Replaces a slot's value if its version is still `version`; nil stands for a slot that was never written.
    mutating func setSlot(_ key: Key, to value: [UInt8], if version: Ballot?, for requester: Requester) {
        let change = RegisterChange.put(value: value, ttlMs: nil, condition: version.map { .version($0) } ?? .absent)
        start(.write(change, .quorum), key: key, for: requester)
    }
}

extension OperationResult {
    /// The response to `NodeContext.call`.
    var response: Message? { if case .answers(let answers) = self { answers.first ?? nil } else { nil } }

    var error: ErrorMessage? {
        if case .failed(let code, let detail) = self { ErrorMessage(code: code, detail: detail) } else { nil }
    }
}
