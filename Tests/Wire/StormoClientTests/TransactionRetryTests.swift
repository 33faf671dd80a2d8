import Synchronization
import Testing
import Wire

@testable import StormoClient

@Suite struct TransactionRetryTests {
    private static let write = Transaction(writes: [.delete(Key("a"))])
    private static let contended = Message.error(ErrorMessage(code: .contended, detail: "busy"))

    /// Sends a transaction to a node that drops the first request, and answers later ones with `later`.
    private func run(_ transaction: Transaction, key: String?, later: Message, timeoutMs: UInt64 = 30_000) async throws
        -> (error: ClientError?, requests: [Transact])
    {
        let cluster = try await FakeCluster.start(1)
        let requests = Mutex<[Transact]>([])
        cluster.nodes[0].script { message in
            guard case .transact(let request) = message else { return nil }
            return requests.withLock {
                $0.append(request)
                return $0.count == 1 ? .drop : .answer(later)
            }
        }
        var failure: ClientError?
        do {
            _ = try await cluster.withClient(
                { $0.publishTimeoutMs = timeoutMs }, { try await $0.transact(transaction, idempotencyKey: key) })
        } catch let error as ClientError { failure = error }
        await cluster.stop()
        return (failure, requests.withLock { $0 })
    }

    @Test func `effects without a key are sent once`() async throws {
        let (error, requests) = try await run(Self.write, key: nil, later: .transacted(Transacted()))
        #expect(error?.isOutcomeUnknown == true && requests.count == 1)
    }

    @Test(arguments: [(write, "k"), (Transaction(checks: [.absent(Key("a"))]), nil)] as [(Transaction, String?)])
    func `a request with a key or without effects is repeated unchanged`(transaction: Transaction, key: String?)
        async throws
    {
        let (error, requests) = try await run(transaction, key: key, later: .transacted(Transacted()))
        #expect(error == nil && requests.count == 2 && requests.first == requests.last)
    }

    @Test func `a failed retry leaves the outcome unknown`() async throws {
        #expect(
            try await run(Self.write, key: "k", later: Self.contended, timeoutMs: 1_000).error?.isOutcomeUnknown == true
        )
    }
}
