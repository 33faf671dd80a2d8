import QueueCore
import Wire

/// The keys of a valid request, each once and in the request's order.
struct TransactionKeys {
    enum Use {
        case written
        case read
        /// Only the token of a lock counts, so a renewal does not disturb a request without effects.
        case lock
    }

    private static let lockPrefix = Key.system("lock/").bytes

    private(set) var all: [Key] = []
    private var uses: [Key: Use] = [:]

    /// Throws for a request that no state of the cluster could make valid.
    init(_ request: Transact) throws(TransactionError) {
        for (index, write) in request.writes.enumerated() {
            try Self.require(Self.isOpen(write.key), "writes[\(index)] names a system key")
            try Self.require(uses[write.key] == nil, "writes[\(index)] writes a key for the second time")
            try Self.require(
                write.ttlMs ?? 0 <= WireLimits.ttlMsRange.upperBound,
                "writes[\(index)] has a time to live of more than ten years")
            add(write.key, .written)
        }
        for (index, ack) in request.acks.enumerated() where !ack.key.isSystem || uses[ack.key] == nil {
            let isState = if case .state? = QueueKey(ack.key) { true } else { false }
            try Self.require(isState, "acks[\(index)] does not name a queue's partition")
            add(ack.key, .written)
        }
        for (index, check) in request.checks.enumerated() {
            let isLock = check.kind == .lock
            try Self.require(
                isLock ? check.key.bytes.starts(with: Self.lockPrefix) : Self.isOpen(check.key),
                "checks[\(index)] names \(isLock ? "no lock" : "a system key")")
            add(check.key, isLock ? .lock : .read)
        }
        for (index, key) in request.reads.enumerated() {
            try Self.require(Self.isReadable(key), "reads[\(index)] names a system key")
            add(key, .read)
        }
        try TransactionError.limit(all.count, to: WireLimits.transactionKeysMax, "keys, locks and queue partitions")
        for case let key? in [request.idempotency?.key] + request.parts.map(\.idempotency.key) {
            try Self.require(key.bytes.starts(with: Transact.outcomePrefix), "the idempotency key lacks its prefix")
            add(key, .written)
        }
        try Self.checkBatches(of: request)
    }

    subscript(key: Key) -> Use? { uses[key] }

    /// Adds the keys of another request. A key counts as written if either request writes it.
    mutating func formUnion(_ other: TransactionKeys) {
        for key in other.all {
            guard let use = other[key] else { continue }
            add(key, use)
            if use == .written { uses[key] = use }
        }
    }

    private static func isOpen(_ key: Key) -> Bool {
        isReadable(key) || TimerKey.isTransactional(key)
    }

    private static func isReadable(_ key: Key) -> Bool {
        !key.isSystem || QueueKey(key)?.id != nil || SystemKeys(key) == .deduplication
    }

    private mutating func add(_ key: Key, _ use: Use) {
        guard uses[key] == nil else { return }
        uses[key] = use
        all.append(key)
    }

    /// A batch that its primary would refuse must not be committed, or its votes would stay for ever.
    private static func checkBatches(of request: Transact) throws(TransactionError) {
        let batches = request.batches
        try TransactionError.limit(
            batches.reduce(0) { $0 + Int($1.batch.count) }, to: WireLimits.transactionRecordsMax, "records")
        try TransactionError.limit(
            batches.reduce(0) { $0 + Int($1.batch.rawCount) }, to: WireLimits.valueBytesMax, "bytes of records")
        for (index, entry) in batches.enumerated() {
            try require(
                entry.batch.isIntact && !entry.batch.isSparse && (try? entry.batch.validate()) != nil,
                "batches[\(index)] is damaged")
            try require(
                !batches[..<index].contains { $0.partition == entry.partition },
                "batches[\(index)] is the second one for its partition")
            try require(
                entry.versions.allSatisfy { $0.record < entry.batch.count && $0.write < request.writes.count },
                "batches[\(index)] asks for the version of a record or write that does not exist")
        }
    }

    private static func require(_ condition: Bool, _ fault: @autoclosure () -> String) throws(TransactionError) {
        guard condition else { throw TransactionError(.invalid, fault()) }
    }
}

/// Why a transaction ends without effect and without another attempt.
struct TransactionError: Error {
    let message: ErrorMessage

    init(_ code: ErrorCode, _ detail: String) { message = ErrorMessage(code: code, detail: detail) }

    static func limit(_ count: Int, to max: Int, _ unit: String) throws(TransactionError) {
        guard count > max else { return }
        throw TransactionError(.transactionTooLarge, "the transaction has \(count) \(unit), and the limit is \(max)")
    }
}
