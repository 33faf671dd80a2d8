import Wire

/// The requests that share one attempt, in the order in which they take effect.
struct TransactionGroup {
    /// A shared attempt stays within these bounds, so that its plan fits a vote and its rounds end well before it is overdue.
    private static let keysMax = 2 * WireLimits.transactionKeysMax
    private static let bytesMax = WireLimits.valueBytesMax / 4

    private(set) var members: [TransactionRequest]
    private(set) var keys: TransactionKeys
    private(set) var turnKeys: [Key]
    private(set) var partitions: [PartitionID]
    private var records: Int
    private var bytes: Int

    init(_ first: TransactionRequest) {
        members = [first]
        keys = first.keys
        turnKeys = first.turnKeys
        partitions = first.body.batches.map(\.partition)
        records = first.body.recordCount
        bytes = first.body.effectBytes
    }

    var first: TransactionRequest { members[0] }
    var isShared: Bool { members.count > 1 }

    /// Adds a member, or returns false if it does not fit.
    mutating func add(_ request: TransactionRequest) -> Bool {
        let body = request.body
        let targets = body.batches.map(\.partition).filter { !partitions.contains($0) }
        guard !request.runsAlone, keys.all.count + request.keys.all.count <= Self.keysMax,
            bytes + body.effectBytes <= Self.bytesMax,
            records + body.recordCount <= WireLimits.transactionRecordsMax,
            partitions.count + targets.count <= WireLimits.transactionPartitionsMax,
            // A retry must not learn its outcome before the records of the first try are published.
            !request.turnKeys.contains(where: { SystemKeys($0) == .outcome && keys[$0] != nil })
        else { return false }
        members.append(request)
        turnKeys += request.turnKeys.filter { keys[$0] == nil || !turnKeys.contains($0) }
        keys.formUnion(request.keys)
        partitions += targets
        records += body.recordCount
        bytes += body.effectBytes
        return true
    }

    /// Keeps the users of a key on which the attempt has failed out of later groups, unless every member needs that key.
    func isolateUsers(of key: Key) {
        let users = members.filter { $0.keys[key] != nil }
        for user in users where users.count < members.count { user.runsAlone = true }
    }
}

extension Transact {
    fileprivate var recordCount: Int { batches.reduce(0) { $0 + Int($1.batch.count) } }

    fileprivate var effectBytes: Int {
        writes.reduce(0) { $0 + $1.key.bytes.count + $1.value.count }
            + batches.reduce(0) { $0 + Int($1.batch.rawCount) }
    }
}
