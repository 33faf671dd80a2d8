import StormoClient
import Wire

/// Writes two keys in one transaction. Each worker has its own pair, and checks the versions that it wrote last.
struct TransactionWorkload: BenchWorkload {
    struct Worker: Sendable {
        let keys: [Key]
        /// Empty before the first transaction and after a failure.
        var versions: [Ballot] = []
        var walk = KeyWalk()
    }

    private static let hotKey = Key("bench-txn:hot")

    let values: BenchValues
    /// Whether the second key is one counter that all workers increment.
    let hasHotKey: Bool

    var title: String { hasHotKey ? "kv txn, hot key" : "kv txn" }

    func prepare(_ client: StormoClient, progress: @Sendable (String) -> Void) async throws {}

    func worker(_ number: Int) -> Worker {
        Worker(keys: (0..<(hasHotKey ? 1 : 2)).map { Key("bench-txn:\(number):\($0)") })
    }

    func operate(_ client: StormoClient, _ worker: inout Worker) async throws -> Int {
        var transaction = Transaction(checks: zip(worker.keys, worker.versions).map { .version($0, $1) })
        for key in worker.keys { transaction.writes.append(.put(key, worker.walk.nextValue(of: values))) }
        if hasHotKey { transaction.writes.append(.increment(Self.hotKey, by: 1)) }
        worker.versions = []
        let result = try await client.transact(transaction)
        guard result.isCommitted else { throw BenchMismatch(description: "another client changed a key") }
        worker.versions = result.writes.map(\.version)
        return 1
    }
}
