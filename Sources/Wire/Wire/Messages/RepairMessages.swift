extension RangePage {
    /// A register as the replica has it.
    package struct Item: Hashable, Sendable {
        /// Its name.
        package var key: Key
        /// The acceptor's state.
        package var state: RegisterState

        package init(key: Key, state: RegisterState) {
            self.key = key
            self.state = state
        }

        func encode(into writer: inout ByteWriter) {
            writer.key(key)
            writer.ballot(state.promised)
            writer.optional(state.accepted) { $0.accepted($1) }
        }

        init(from reader: inout ByteReader) throws(WireError) {
            key = try reader.key()
            let promised = try reader.ballot("promised")
            let accepted = try reader.optional("accepted") { reader throws(WireError) in try reader.accepted() }
            state = RegisterState(promised: promised, accepted: accepted)
        }
    }
}

extension Tree {
    /// What a register with an accepted cell adds to its leaf, by exclusive or.
    package static func hash(of key: Key, accepted ballot: Ballot) -> UInt64 {
        var writer = ByteWriter(capacity: key.bytes.count + 16)
        writer.raw(key.bytes)
        writer.ballot(ballot)
        return XXH64.hash(writer.bytes)
    }
}

extension RepairStatus {
    /// A repair that has not begun.
    public init() {
        self.init(
            isRunning: false, rangesDone: 0, rangesTotal: 0, rangesFailed: 0, keysCompared: 0, keysRepaired: 0,
            bytes: 0, elapsedMs: 0)
    }
}
