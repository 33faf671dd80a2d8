import Glibc
import StormoClient
import Synchronization
import Testing
import Wire

extension ProcessTests.KeyFaultTests {
    @Test func `every write learns its outcome while a node is frozen, and counts once after it wakes`() async throws {
        try await TestCluster.with(nodes: 3) { cluster, client in
            try await cluster.waitUntilReady(client)
            let place = try #require(try NodePlace.loopback(1).first)
            try await cluster.waitUntilReady(try cluster.startGateway(place), at: place)
            let ring = try #require(client.cluster?.ring)
            let frozen = try #require(client.cluster?.members.first { $0.identity.name == "n1" }).identity.id
            let names = (0..<1_000).map { "k\($0)" }.filter { ring.replicas(of: Key($0).token).first == frozen }
            let writers = SilentHostWriters(http: cluster.http(place), names: names)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for writer in 0..<SilentHostWriters.count { group.addTask { try await writers.run(writer) } }
                for signal in [SIGCONT, SIGSTOP, SIGCONT] {
                    cluster[0].signal(signal)
                    let before = writers.confirmed
                    try await eventually("all writers go on after signal \(signal)", cluster.running) {
                        zip(before, writers.confirmed).allSatisfy { $1 >= $0 + 5 }
                    }
                }
                writers.stop()
                try await group.waitForAll()
            }
            try await cluster.waitUntilReady(client)
            for (name, count) in zip(names, writers.confirmed) {
                #expect(
                    try await client.get(Key(name), consistency: .serial)?.value == Array("\(count)".utf8), "\(name)")
            }
        }
    }
}

/// Each writer counts up its own key with one kind of request. It never retries an unknown outcome.
private final class SilentHostWriters: Sendable {
    static let count = 12

    private let http: HTTPCaller
    private let names: [String]
    private let state = Mutex((confirmed: [Int](repeating: 0, count: count), isStopped: false))

    init(http: HTTPCaller, names: [String]) { (self.http, self.names) = (http, names) }

    var confirmed: [Int] { state.withLock { $0.confirmed } }

    func stop() { state.withLock { $0.isStopped = true } }

    func run(_ writer: Int) async throws {
        while let value = state.withLock({ $0.isStopped ? nil : $0.confirmed[writer] }) {
            let name = names[writer]
            let (method, path, body) = [
                ("PUT", "/kv/\(name)", #"{"value":\#(value + 1)}"#), ("POST", "/kv/increment", #"{"key":"\#(name)"}"#),
                (
                    "POST", "/kv/cas",
                    #"{"key":"\#(name)","old":\#(value == 0 ? "null" : String(value)),"new":\#(value + 1)}"#
                ),
                ("POST", "/txn", #"{"writes":[{"key":"\#(name)","increment":1}]}"#),
            ][writer % 4]
            let response = try await http.call(method, path, body, headers: ["Idempotency-Key": "\(name)-\(value)"])
            try #require(response.status == 200, "\(path): \(response)")
            state.withLock { $0.confirmed[writer] += 1 }
        }
    }
}
