package import Wire

/// The value of a replica's local key `vote/N`. The few keys are used again and again, so they leave little in the runs.
package struct StoredVote: Hashable, Sendable {
    /// What those keys begin with.
    package static let keyPrefix: [UInt8] = [0, 0] + "vote/".utf8
    private static let version: UInt8 = 1

    /// The whole plan, so that any voter can finish it alone.
    package let plan: VotePlan
    /// Whether it was copied after its commit. It then locks nothing, and only stands for its open batches.
    package let isCopy: Bool
    /// For each key of the plan, whether this replica has locked it and stores its cell.
    package var owned: [Bool]

    /// A vote as a replica stores it.
    package init(plan: VotePlan, isCopy: Bool, owned: [Bool]) {
        (self.plan, self.isCopy, self.owned) = (plan, isCopy, owned)
    }

    /// The key of a number.
    package static func key(_ number: Int) -> Key { Key(keyPrefix + String(number).utf8) }

    /// Nil for any other key.
    package static func number(of key: Key) -> Int? {
        key.bytes.starts(with: keyPrefix)
            ? Int(String(decoding: key.bytes.dropFirst(keyPrefix.count), as: UTF8.self)) : nil
    }

    /// A version byte, whether it is a copy, the list of owned keys, and the plan.
    var encoded: [UInt8] {
        var writer = ByteWriter(capacity: plan.bytes)
        writer.integer(Self.version)
        writer.bool(isCopy)
        writer.list(owned) { $0.bool($1) }
        plan.encode(into: &writer)
        return writer.bytes
    }

    /// The register that holds it.
    package var state: RegisterState {
        let cell = Cell(version: plan.id, base: nil, content: .value(encoded), expiryMs: nil)
        return RegisterState(promised: plan.id, accepted: AcceptedCell(ballot: plan.id, cell: cell))
    }
}

extension StoredVote {
    /// Throws for another version and for damaged bytes.
    package init(_ cell: Cell) throws(WireError) {
        self = try ByteReader.read(cell.value(atMs: 0) ?? [], version: Self.version, of: "a vote") {
            reader throws(WireError) in
            let isCopy = try reader.bool("copy")
            let owned = try reader.list("owned", max: WireLimits.listItemsMax) { reader throws(WireError) in
                try reader.bool("owned")
            }
            return StoredVote(plan: try VotePlan(from: &reader), isCopy: isCopy, owned: owned)
        }
    }
}
