package import Wire

/// A ballot that counts as promised for every key. It is set when promises were lost: at the ballot ceiling, which was
/// durable before any promise near it was, so it stands above all that were ever given. It only ever rises.
package struct PromiseFloor {
    /// The floor; zero for a node that has never lost anything.
    package private(set) var ballot: Ballot

    /// The floor that `NodeFact.promiseFloor` holds.
    package init(recovered bytes: [UInt8]?) {
        ballot =
            bytes.flatMap { bytes in
                bytes.withUnsafeBytes { bytes in
                    var reader = ByteReader(bytes)
                    guard let time: UInt64 = try? reader.integer("promise floor time"),
                        let node: UInt64 = try? reader.integer("promise floor node")
                    else { return nil }
                    return Ballot(time: HybridTime(time), node: NodeID(node))
                }
            } ?? .zero
    }

    /// A register's state with the floor under its promise.
    func applied(to state: RegisterState) -> RegisterState {
        state.promising(ballot)
    }

    mutating func raise(to ballot: Ballot) { self.ballot = ballot }

    var encoded: [UInt8] {
        var writer = ByteWriter(capacity: 16)
        writer.integer(ballot.time.rawValue)
        writer.integer(ballot.node.rawValue)
        return writer.bytes
    }
}

extension RegisterState {
    /// The state with a promise of at least `ballot`.
    @inline(__always)
    func promising(_ ballot: Ballot) -> RegisterState {
        var raised = self
        raised.promise(atLeast: ballot)
        return raised
    }

    /// Raises the promise in place, which spares a read the copy of its cell.
    @inline(__always)
    mutating func promise(atLeast ballot: Ballot) { promised = max(promised, ballot) }
}

extension Ballot {
    /// A floor is nobody's ballot.
    static func floor(_ time: HybridTime) -> Ballot { Ballot(time: time, node: NodeID(.max)) }

    /// The ballot as far as a node has made it; zero for a floor. A floor stands as far ahead as ballot ceilings do, where no
    /// clock is yet: a clock that took it over would be ahead of all others, and end leases before their holders give them
    /// up. Who is refused by a floor waits until it has passed, or does without that replica.
    package var witnessed: Ballot { node == NodeID(.max) ? .zero : self }
}

extension RegisterReplica {
    /// The acceptor's state of a key, which every answer as a replica starts from.
    @inline(__always)
    func acceptorState(_ key: Key, _ context: NodeContext) throws(StoreError) -> RegisterState {
        var state = try storedState(key, context)
        state.promise(atLeast: context.promises.promised(for: key))
        return state
    }

    /// The state of a key without the promises that were given from memory.
    @inline(__always)
    func storedState(_ key: Key, _ context: NodeContext) throws(StoreError) -> RegisterState {
        do throws(StoreError) {
            var state = try context.store.register(key)
            state.promise(atLeast: promiseFloor.ballot)
            return state
        } catch {
            if Mutation.stateLossVotes.isOn, case .corrupt = error { return .empty }
            throw error
        }
    }

    /// Puts the floor above every promise that this node has given so far.
    mutating func raisePromiseFloor(_ context: inout NodeContext) {
        let ceiling = BallotCeiling(recovered: context.store.fact(.ballotCeiling)).floor
        let ballot = Ballot.floor(ceiling)
        guard ballot > promiseFloor.ballot else { return }
        promiseFloor.raise(to: ballot)
        // Nothing is answered by it before it is durable.
        context.gate.holdAnswers(until: context.store.apply(.fact(.promiseFloor, promiseFloor.encoded)))
    }
}
