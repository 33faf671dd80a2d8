extension NamedWrite {
    /// Makes a name of a hash. Node ids are odd, so no node's ballot has it.
    private static func name(of hash: UInt64) -> UInt64 { max(2, hash & ~1) }

    /// The name of a call's write of one key. Those of its other keys differ, so that no two keys get the same version.
    package static func name(ofCall call: UInt64, for key: Key) -> UInt64 {
        name(of: XXH64.hash(key.bytes, seed: call))
    }

    /// The version that a named write proposes under a ballot.
    package static func version(named name: UInt64, under ballot: Ballot) -> Ballot {
        Ballot(time: HybridTime(ballot.time.rawValue - 1), node: NodeID(name))
    }

    /// Whether a node takes it.
    package var isValid: Bool {
        switch change {
        case .put(_, _, let condition), .delete(let condition): condition != .none && name == Self.name(of: name)
        case .acquire, .renew, .release: false
        }
    }
}

extension Message {
    /// The write of a key that a client asks for, with or without a name.
    package var keyWrite: WriteRequest? {
        switch self {
        case .writeRequest(let request): request
        case .namedWrite(let named): WriteRequest(key: named.key, consistency: .serial, change: named.change)
        default: nil
        }
    }
}
