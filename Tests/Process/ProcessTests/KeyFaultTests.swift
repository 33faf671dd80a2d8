import Foundation
import Glibc
import StormoClient
import Synchronization
import Testing
import Wire

@testable import Stormo

/// The last value that each writer knows to be written.
private final class LastValues: Sendable {
    private let values: Mutex<[Int]>
    private let end = Mutex(false)

    init(writers: Int) { values = Mutex(Array(repeating: 0, count: writers)) }

    var all: [Int] { values.withLock { $0 } }

    func set(_ writer: Int, _ value: Int) { values.withLock { $0[writer] = value } }

    /// Whether the writers are to end.
    var isOver: Bool { end.withLock { $0 } }

    func finish() { end.withLock { $0 = true } }
}

extension ProcessTests {
    /// Keys while processes die and hang: what was acknowledged is there, and every history is linearizable.
    @Suite struct KeyFaultTests {
        @Test func `keys outlive the kill of any node`() async throws {
            try await KeyScene.with(NodePlace.loopback(3), in: TestDirectory()) { scene in
                for round in 0..<TestLength.rounds(1, long: 5) {
                    for index in 0..<3 {
                        scene.load.history.resetGaps()
                        try await scene.cluster[index].killNow()
                        try await scene.expectRecovery(after: "kill -9 of n\(index + 1), round \(round + 1)")
                        try scene.cluster.start(index)
                        try await scene.cluster.waitUntilReady(scene.client)
                    }
                }
            }
        }

        /// Each writer overwrites its own key, as scripts do that know nothing of outcomes.
        @Test func `no HTTP client gets an error when a node is killed`() async throws {
            try await TestCluster.with(nodes: 3) { cluster, client in
                try await cluster.waitUntilReady(client)
                let place = try NodePlace.loopback(1)[0]
                let gateway = try cluster.startGateway(place)
                try await cluster.waitUntilReady(gateway, at: place)
                let http = cluster.http(place)
                let written = LastValues(writers: 24)
                let writers = Task {
                    try await withThrowingTaskGroup(of: Void.self) { group in
                        for writer in written.all.indices {
                            group.addTask {
                                for value in 1... {
                                    guard !written.isOver else { return }
                                    let answer = try await http.call(
                                        "PUT", "/kv/writer-\(writer)", "{\"value\":\(value)}")
                                    #expect(answer.status == 200, "writer \(writer), value \(value): \(answer)")
                                    written.set(writer, value)
                                }
                            }
                        }
                        try await group.waitForAll()
                    }
                }
                for round in 0..<TestLength.rounds(2, long: 10) {
                    for index in 0..<3 {
                        let before = written.all
                        try await cluster[index].killNow()
                        try await eventually("all writers go on, round \(round + 1)", cluster.running) {
                            zip(before, written.all).allSatisfy { $0 + 5 < $1 }
                        }
                        try cluster.start(index)
                        try await eventually("all nodes have each other", cluster.running) {
                            for node in 0..<3 {
                                guard try await cluster.statistic("peers_connected", of: node, by: client) == 2 else {
                                    return false
                                }
                            }
                            return true
                        }
                    }
                }
                written.finish()
                try await writers.value
                for (writer, value) in written.all.enumerated() {
                    let found = try await http.call("GET", "/kv/writer-\(writer)")
                    #expect(found.json["value"].number == Double(value), "\(found)")
                }
            }
        }

        @Test func `keys outlive the kill of a gateway`() async throws {
            try await KeyScene.with(NodePlace.loopback(3), in: TestDirectory()) { scene in
                var gateway = scene.gateway
                for round in 0..<TestLength.rounds(2, long: 10) {
                    try await gateway.killNow()
                    try await scene.load.progress(scene.cluster, of: KeyScene.wireCallers)
                    scene.load.history.resetGaps()
                    gateway = try scene.cluster.startGateway(scene.gatewayPlace)
                    try await scene.cluster.waitUntilReady(gateway, at: scene.gatewayPlace)
                    try await scene.expectRecovery(after: "the restart of a killed gateway, round \(round + 1)")
                }
            }
        }

        @Test func `keys outlive the kill of all nodes at once, again and again`() async throws {
            try await KeyScene.with(NodePlace.loopback(3), in: TestDirectory()) { scene in
                for round in 0..<TestLength.rounds(5, long: 20) {
                    for process in scene.cluster.running { process.signal(SIGKILL) }
                    for process in scene.cluster.running {
                        #expect(try await process.waitForExit() == .signal(SIGKILL))
                    }
                    scene.load.history.resetGaps()
                    for index in 0..<3 { try scene.cluster.start(index) }
                    try await scene.expectRecovery(after: "kill -9 of all nodes, round \(round + 1)")
                }
                try await scene.cluster.waitUntilReady(scene.client)
            }
        }

        @Test func `keys outlive a node that hangs for longer than the failure timeout`() async throws {
            try await KeyScene.with(NodePlace.loopback(3), in: TestDirectory()) { scene in
                for index in 0..<TestLength.rounds(1, long: 3) {
                    let hung = scene.cluster[index]
                    scene.load.history.resetGaps()
                    hung.signal(SIGSTOP)
                    try await scene.expectRecovery(after: "SIGSTOP of n\(index + 1)")
                    try await eventually("the hung node is called dead", scene.cluster.running) {
                        scene.client.cluster?.members.contains {
                            $0.identity.name == "n\(index + 1)" && $0.state == .dead
                        } ?? false
                    }
                    // It wakes with answers to questions of a past that the others have left behind.
                    hung.signal(SIGCONT)
                    try await scene.load.progress(scene.cluster)
                    try await scene.cluster.waitUntilReady(scene.client)
                }
            }
        }

        @Test func `a write that was given up does not come back when its node wakes`() async throws {
            try await TestCluster.with(nodes: 3) { cluster, client in
                try await cluster.waitUntilReady(client)
                let ring = try #require(client.cluster?.ring)
                let first = try #require(client.cluster?.members.first { $0.identity.name == "n1" }).identity.id
                let keys = (0..<1_000).map { Key("k\($0)") }
                let key = try #require(keys.first { ring.replicas(of: $0.token).first == first })
                try await eventually("the client sends the key's writes to n1", cluster.running) {
                    let before = try await cluster.statistic("writes_total", of: 0, by: client)
                    try await client.put(key, Array("base".utf8))
                    return try await cluster.statistic("writes_total", of: 0, by: client) > before
                }
                cluster[0].signal(SIGSTOP)
                // The signal stops the node's threads a moment later, and until then it would handle the next write.
                let pid = cluster[0].pid
                try await eventually("n1 has stopped") {
                    try FileManager.default.contentsOfDirectory(atPath: "/proc/\(pid)/task").allSatisfy {
                        try String(contentsOfFile: "/proc/\(pid)/task/\($0)/stat", encoding: .utf8).contains(") T ")
                    }
                }
                let sentAt = ContinuousClock.now
                await #expect(throws: ClientError.self) { try await client.put(key, Array("old".utf8)) }
                try await eventually("others take the next write", cluster.running) {
                    _ = try await client.put(key, Array("new".utf8))
                    return true
                }
                // Its caller has given it up by then, and half a second more is for clocks.
                try await eventually("the write is too old", cluster.running) {
                    sentAt.duration(to: .now) > .seconds(3)
                }
                cluster[0].signal(SIGCONT)
                try await eventually("the node finds what it was sent", cluster.running) {
                    try await cluster.statistic("too_old_refused_total", of: 0, by: client) > 0
                }
                #expect(try await client.get(key).map { String(decoding: $0.value, as: UTF8.self) } == "new")
            }
        }

        @Test func `the check of a history finds a key that was lost`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                let history = History()
                let access = WireKeys(name: "wire", client: client)
                #expect(await history.put("lost", serially: false, by: access))
                #expect(await history.put("kept", serially: true, by: access))
                try await history.expectLinearizable([access], cluster.running)
                try await client.delete(Key("lost"))
                await withKnownIssue { try await history.expectLinearizable([access], cluster.running) }
            }
        }
    }
}
