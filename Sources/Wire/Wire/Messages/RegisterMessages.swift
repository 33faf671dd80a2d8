/// How many replicas an operation waits for.
public enum Consistency: UInt8, Sendable, Hashable, CaseIterable {
    /// A majority: linearizable. The default.
    case quorum = 1
    /// One replica. Reads may be stale; writes are last-ballot-wins.
    case one = 2
    /// All replicas.
    case all = 3
    /// A durable hint counts as a copy.
    case any = 4
    /// A majority, by way of a prepare: linearizable with compare-and-set and free of unknown results by collision.
    case serial = 5
    /// The asked node's own copy, whatever it is; reads only, for tests and debugging.
    case local = 6
}

/// What must hold of a register before it is changed.
public enum Condition: Hashable, Sendable {
    /// Nothing: an overwrite.
    case none
    /// There is no value.
    case absent
    /// The value has this version.
    case version(Ballot)

    fileprivate func encode(into writer: inout ByteWriter) {
        switch self {
        case .none: writer.integer(UInt8(0))
        case .absent: writer.integer(UInt8(1))
        case .version(let version):
            writer.integer(UInt8(2))
            writer.ballot(version)
        }
    }

    fileprivate init(from reader: inout ByteReader) throws(WireError) {
        let kind: UInt8 = try reader.integer("condition")
        switch kind {
        case 0: self = .none
        case 1: self = .absent
        case 2: self = .version(try reader.ballot("expected version"))
        default: throw .invalid(field: "condition", found: "\(kind)", expected: "0 to 2")
        }
    }
}

/// A change of one register.
public enum RegisterChange: Hashable, Sendable {
    /// Sets the value. `ttlMs` is its time to live, counted by the coordinator's clock.
    case put(value: [UInt8], ttlMs: UInt64?, condition: Condition)
    /// Removes the value.
    case delete(condition: Condition)
    /// Takes the lease of this key for `owner` when nobody holds it.
    case acquire(owner: String, ttlMs: UInt64)
    /// Extends the lease that `token` was given for.
    case renew(token: Ballot, ttlMs: UInt64)
    /// Gives the lease back.
    case release(token: Ballot)

    /// Whether the change depends on what is there, so that it needs a prepare.
    public var isConditional: Bool {
        switch self {
        case .put(_, _, .none), .delete(.none): false
        default: true
        }
    }

    func encode(into writer: inout ByteWriter) {
        switch self {
        case .put(let value, let ttlMs, let condition):
            writer.integer(UInt8(1))
            writer.blob(value)
            writer.integer(ttlMs ?? 0)
            condition.encode(into: &writer)
        case .delete(let condition):
            writer.integer(UInt8(2))
            condition.encode(into: &writer)
        case .acquire(let owner, let ttlMs):
            writer.integer(UInt8(3))
            writer.text(owner)
            writer.integer(ttlMs)
        case .renew(let token, let ttlMs):
            writer.integer(UInt8(4))
            writer.ballot(token)
            writer.integer(ttlMs)
        case .release(let token):
            writer.integer(UInt8(5))
            writer.ballot(token)
        }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        let kind: UInt8 = try reader.integer("change")
        switch kind {
        case 1:
            let value = try reader.blob("value", max: WireLimits.valueBytesMax)
            let ttl: UInt64 = try reader.integer("ttl")
            self = .put(
                value: value, ttlMs: ttl == 0 ? nil : try Self.inRange("ttl", ttl, WireLimits.ttlMsRange),
                condition: try Condition(from: &reader))
        case 2: self = .delete(condition: try Condition(from: &reader))
        case 3:
            let owner = try reader.text("owner")
            self = .acquire(
                owner: owner, ttlMs: try Self.inRange("lease", try reader.integer("lease"), WireLimits.leaseMsRange))
        case 4:
            let token = try reader.ballot("token")
            self = .renew(
                token: token, ttlMs: try Self.inRange("lease", try reader.integer("lease"), WireLimits.leaseMsRange))
        case 5: self = .release(token: try reader.ballot("token"))
        default: throw .invalid(field: "change", found: "\(kind)", expected: "1 to 5")
        }
    }

    private static func inRange(_ field: String, _ ms: UInt64, _ range: ClosedRange<UInt64>) throws(WireError) -> UInt64
    {
        guard range.contains(ms) else {
            throw .invalid(field: field, found: "\(ms) ms", expected: "\(range.lowerBound) to \(range.upperBound) ms")
        }
        return ms
    }
}

/// What the value of a lease register is.
package struct Lease: Hashable, Sendable {
    /// Who holds it, in its own words.
    package var owner: String
    /// The ballot of the acquisition: the fencing token, kept through renewals.
    package var token: Ballot

    package init(owner: String, token: Ballot) {
        self.owner = owner
        self.token = token
    }

    /// The bytes kept in the register.
    package var encoded: [UInt8] {
        var writer = ByteWriter(capacity: 32 + owner.utf8.count)
        writer.ballot(token)
        writer.text(owner)
        return writer.bytes
    }

    /// Reads the bytes of a lease register.
    package init(_ bytes: [UInt8]) throws(WireError) {
        let result: Result<Lease, WireError> = bytes.withUnsafeBytes { bytes in
            do throws(WireError) {
                var reader = ByteReader(bytes)
                let token = try reader.ballot("token")
                let lease = Lease(owner: try reader.text("owner"), token: token)
                try reader.end(of: "lease")
                return .success(lease)
            } catch { return .failure(error) }
        }
        self = try result.get()
    }
}
