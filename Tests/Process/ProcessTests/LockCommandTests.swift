import Glibc
import StormoClient
import Testing
import Wire

@testable import Stormo

extension ProcessTests {
    /// `stormo lock`, and the commands for counters and many keys.
    @Suite struct LockCommandTests {
        /// A command that ignores SIGTERM, with a child in its process group.
        private static let stubborn = "trap '' TERM; sleep 300 & echo $$ $! $STORMO_LOCK_TOKEN; wait"

        private struct Holder {
            let process: StormoProcess
            /// The command and its child.
            let pids: [pid_t]
            let token: Ballot

            var isCommandRunning: Bool { pids.contains(where: StormoProcess.isRunning) }
        }

        /// Returns when the command of `stormo lock` runs.
        private func hold(_ name: String, _ script: String = stubborn, in cluster: TestCluster) async throws -> Holder {
            let process = try StormoProcess(
                name, ["lock", name, "--ttl", "3s", "--seeds", cluster.seeds[0], "--", "sh", "-c", script],
                log: cluster.directory.newPath("\(name).log"))
            try await eventually("the command runs", [process]) { process.log.contains("\n") }
            let words = process.log.split(whereSeparator: \.isWhitespace)
            try #require(words.count == 3, "\(process.log)")
            return Holder(
                process: process, pids: words.prefix(2).compactMap { pid_t($0) }, token: try #require(Ballot(words[2])))
        }

        @Test func `commands take turns, and their input, exit codes and signals pass through`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                let turn = "stormo lock t -- sh -c 'echo in; sleep 0.2; echo out' &"
                #expect(try await cluster.shell("\(turn) \(turn) wait") == ["in", "out", "in", "out", "0"])
                #expect(try await cluster.shell("echo hi | stormo lock t -- sh -c 'cat; exit 7'") == ["hi", "7"])
                #expect(try await cluster.shell("stormo lock t -- no-such-program").last == "127")
                #expect(try await cluster.shell("stormo lock t").last == "64")
                #expect(try await cluster.shell("stormo lock t --holder").last == "1")

                let script = "trap 'exit 9' TERM; sleep 300 & echo $$ $! $STORMO_LOCK_TOKEN; wait"
                let holder = try await hold("t", script, in: cluster)
                let first = try #require(try await client.holder(ofLock: "t"))
                #expect(first.token == holder.token)
                #expect(try await cluster.shell("stormo lock t --holder") == [first.owner, "0"])
                #expect(try await cluster.shell("stormo lock t --wait 0 -- echo ran").last == "75")
                try await eventually("the lease is renewed beyond its first end", [holder.process]) {
                    try await client.holder(ofLock: "t")?.expiryMs ?? 0 > (first.expiryMs ?? 0) + 3_000
                }
                holder.process.signal(SIGTERM)
                #expect(try await holder.process.waitForExit() == .code(9))
                #expect(try await client.holder(ofLock: "t") == nil)

                let interrupted = try await hold("i", "echo $$ $$ $STORMO_LOCK_TOKEN; exec sleep 300", in: cluster)
                interrupted.process.signal(SIGINT)
                #expect(try await interrupted.process.waitForExit() == .signal(SIGINT))
                #expect(try await client.holder(ofLock: "i") == nil)
            }
        }

        @Test func `the command is gone before anybody else can have the lock`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                for signal in [SIGKILL, SIGSTOP] {
                    let holder = try await hold("s\(signal)", in: cluster)
                    holder.process.signal(signal)
                    let next = try await client.acquire("s\(signal)", owner: "next", ttlMs: 5_000, waitMs: 20_000)
                    guard case .acquired = next else { throw WaitedInVain(description: "\(next)") }
                    #expect(!holder.isCommandRunning)
                    holder.process.signal(SIGCONT)
                    #expect(
                        try await holder.process.waitForExit() == (signal == SIGKILL ? .signal(SIGKILL) : .code(69)))
                }
                let lost = try await hold("lost", in: cluster)
                let cutOff = try await hold("cut-off", in: cluster)
                _ = try await client.release("lost", token: lost.token)
                #expect(try await lost.process.waitForExit() == .code(69))
                #expect(lost.process.log.contains("was lost") && cutOff.isCommandRunning)
                cluster.running[0].signal(SIGSTOP)
                defer { cluster.running[0].signal(SIGCONT) }
                #expect(try await cutOff.process.waitForExit() == .code(69))
                #expect(cutOff.process.log.contains("could not be renewed"))
                #expect(!lost.isCommandRunning && !cutOff.isCommandRunning)
            }
        }

        @Test func `counters, times to live and many keys have commands`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                #expect(
                    try await cluster.shell("stormo kv increment p/n; stormo kv increment p/n --by -3") == [
                        "1", "-2", "0",
                    ])
                try await client.put(Key("p/text"), Array("x".utf8))
                #expect(try await cluster.shell("stormo kv increment p/text").last == "1")
                #expect(try await cluster.shell("stormo kv touch p/text --ttl 1h").last == "0")
                #expect(try await client.get(Key("p/text"))?.expiryMs != nil)
                #expect(
                    try await cluster.shell("stormo kv get-many p/text no p/n 2>/dev/null") == [
                        "p/text\tx", "p/n\t-2", "2",
                    ])
                #expect(
                    try await cluster.shell("stormo kv watch p/t --synced --limit 2") == [
                        "put\tp/text\tx", "synced", "0",
                    ])
                #expect(try await cluster.shell("stormo kv delete-prefix ''").last == "64")
                #expect(try await cluster.shell("stormo kv delete-prefix p/; stormo kv scan") == ["2", "0"])
            }
        }
    }
}
