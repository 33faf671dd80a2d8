import NIOCore
import Synchronization
import Testing
import Wire
import WireTransport

@testable import StormoClient

@Suite struct BulkWriteTests {
    /// Offers a put with a timeout of 2 s to overloaded nodes every 800 ms, and returns how often it was sent again.
    private func retries(of key: Key, bytes: Int) -> Int {
        let change = RegisterChange.put(value: [UInt8](repeating: 1, count: bytes), ttlMs: nil, condition: .none)
        let operation = Operation(
            message: .writeRequest(WriteRequest(key: key, consistency: .quorum, change: change)), route: .key(key),
            safety: .once, timeoutMs: 2_000, attemptMs: 400, completion: .engine { _ in })
        let start = operation.deadline - .seconds(2)
        operation.lastError = .overloaded("slow flush")
        return (1...100).prefix { turn in
            let now = start + .milliseconds(800 * Int64(turn))
            guard operation.finalOverload(at: now) == nil else { return false }
            #expect(operation.deadline - now >= .seconds(1) && operation.deadline <= start + .seconds(8))
            return true
        }.count
    }

    @Test func `a bulk write waits for up to four timeouts, and each attempt has time for its response`() {
        #expect(retries(of: Key("k"), bytes: 1 << 20) == 8)
    }

    @Test func `sixteen writers outlast an overload that is longer than their timeout`() async throws {
        let cluster = try await FakeCluster.start(1)
        try await cluster.withClient({ $0.operationTimeoutMs = 3_000 }) { client in
            let endMs = SystemClock.monotonicMs + 3_100
            cluster.nodes[0].script { [refusal = cluster.nodes[0].refusal(.overloaded)] message in
                message.type == .writeRequest && SystemClock.monotonicMs < endMs ? .answer(refusal) : nil
            }
            let value = [UInt8](repeating: 1, count: BulkWrite.bytesMin)
            try await withThrowingDiscardingTaskGroup { group in
                for writer in 0..<16 { group.addTask { try await client.put(Key("\(writer)"), value) } }
            }
        }
        #expect(cluster.store.state.withLock { $0.writes } == 16)
        await cluster.stop()
    }

    @Test func `small writes and those of system keys keep their deadline`() {
        #expect(retries(of: Key("k"), bytes: 10_000) == 1)
        #expect(retries(of: .system("k"), bytes: 1 << 20) == 1)
    }
}
