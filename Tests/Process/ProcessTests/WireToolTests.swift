import StormoClient
import Testing
import Wire

@testable import Stormo

extension ProcessTests {
    /// `stormo wire` as people use it, on nodes that run.
    @Suite struct WireToolTests {
        /// A command that goes on until it is stopped.
        private func start(_ cluster: TestCluster, _ arguments: String) throws -> StormoProcess {
            try StormoProcess(
                arguments,
                arguments.split(separator: " ").map(String.init) + ["--seeds", cluster.seeds.joined(separator: ",")],
                log: cluster.directory.newPath("wire.log"))
        }

        @Test func `pings show who answers, and who reaches whom`() async throws {
            try await TestCluster.with { cluster, client in
                _ = try await cluster.waitUntilLinked(client)
                let answers = try await cluster.command("wire ping --count 3 --interval 1ms")
                #expect(answers.code == 0 && answers.output.contains("0 of 3"), "\(answers)")
                let all = try await cluster.command("wire ping --all")
                #expect(all.code == 0 && all.output.split(separator: "\n").count == 4, "\(all)")
                let unknown = try await cluster.command("wire ping n9")
                #expect(unknown.code == 1 && unknown.output.contains("no node is called 'n9'"), "\(unknown)")

                try await cluster[2].killNow()
                let one = try await cluster.command("wire ping \(cluster.seeds[2]) --count 1")
                #expect(one.code == 1 && one.output.contains("refused"), "\(one)")
                let rest = try await cluster.command("wire ping --all")
                #expect(rest.code == 1 && rest.output.contains("n1"), "\(rest)")
            }
        }

        @Test func `a message is sent as it was written`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let written = try await cluster.command(
                    "wire send writeRequest key=a change.kind=put change.value=hello")
                #expect(written.code == 0 && written.output.contains("writeAnswer"), "\(written)")
                #expect(try await client.get(Key("a"))?.value == Array("hello".utf8))
                let explained = try await cluster.shell(
                    "stormo wire send readRequest key=a --dry-run | stormo wire decode - -o json | grep -c '\"value\" *: *\"a\"'"
                )
                #expect(explained == ["1", "0"])
                let wrong = try await cluster.command("wire send readRequest kye=a")
                #expect(wrong.code != 0 && wrong.output.contains("kye"), "\(wrong)")
                // What a node refuses is shown, and is a failure.
                let refused = try await cluster.command("wire send fetch partition.topic=77")
                #expect(refused.code == 1 && refused.output.contains("error"), "\(refused)")
            }
        }

        @Test func `a tap shows what fits with what it took, says when nothing does, and ends with its node`()
            async throws
        {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let tap = try start(cluster, "wire tap n1 --key a* --count 12 -o jsonl")
                try await eventually("frames about the key have passed", [tap]) {
                    try await client.put(Key("a/1"), [1])
                    try await client.put(Key("b/1"), [1])
                    return tap.exit != nil
                }
                #expect(tap.exit == .code(0), "\(tap.logTail())")
                let frames = tap.log.split(separator: "\n").compactMap { try? JSON(Array($0.utf8)) }
                #expect(frames.count == 12 && frames.contains { $0["latency_us"].number ?? 0 > 0 })
                #expect(tap.log.contains("a/1") && !tap.log.contains("b/1"))
                #expect(cluster[0].log.contains("looks at this node's frames: key a*"), "it is in the audit log")

                let silent = try start(cluster, "wire tap n1 --key nothing*")
                try await eventually("the tap says that nothing fits", [silent]) {
                    silent.log.contains("no frame has passed so far that fits: key nothing*")
                }
                try await cluster[0].killNow()
                #expect(try await silent.waitForExit() == .code(1))
                #expect(silent.log.contains("n1") && silent.log.contains("ended"), "\(silent.log)")
            }
        }

        @Test func `a tap of all nodes shows each frame once, and outlasts all but the last node`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let tap = try start(cluster, "wire tap --type accept -o jsonl")
                func frames(about prefix: String) -> [(route: String, key: String)] {
                    tap.log.split(separator: "\n").compactMap { try? JSON(Array($0.utf8)) }
                        .map { ("\($0["from"].text ?? "")>\($0["to"].text ?? "")", $0["about"].text ?? "") }
                        .filter { $0.key.hasPrefix(prefix) }
                }
                var puts = 0
                func write(_ prefix: String, untilRoutes count: Int) async throws {
                    try await eventually("frames have passed on \(count) routes", [tap]) {
                        puts += 1
                        _ = try? await client.put(Key("\(prefix)\(puts)"), [1])
                        return Set(frames(about: prefix).map(\.route)).count == count
                    }
                }
                try await write("all/", untilRoutes: 6)
                try await cluster[2].killNow()
                try await eventually("n3 is left out", [tap]) { tap.log.contains("note: n3 is left out") }
                try await write("two/", untilRoutes: 2)
                let shown = frames(about: "all/").map { "\($0.route) \($0.key)" }
                #expect(Set(shown).count == shown.count, "\(shown)")

                let late = try start(cluster, "wire tap --count 5")
                #expect(try await late.waitForExit() == .code(0) && late.log.contains("n3 is left out"), "\(late.log)")
                for index in 0..<2 { try await cluster[index].killNow() }
                #expect(try await tap.waitForExit() == .code(1))
            }
        }

        @Test func `a capture can be read, also when it is cut, and replayed`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let tap = try start(cluster, "wire tap n1 --write \(cluster.directory.path)/all.pcap --count 400")
                var puts = 0
                try await eventually("enough frames have passed", [tap]) {
                    puts += 1
                    try await client.put(Key("k/\(puts % 50)"), Array(repeating: UInt8(ascii: "x"), count: 500))
                    return tap.exit != nil
                }
                let counts = try await cluster.shell("stormo wire decode all.pcap --count")
                #expect(counts.last == "0" && counts.contains { $0.hasPrefix("accept") }, "\(counts)")
                let filtered = try await cluster.shell(
                    "stormo wire decode all.pcap --count --type accept --key 'k/*' 2>/dev/null")
                #expect(filtered.count == 3 && filtered[1].hasPrefix("accept") && filtered[2] == "0", "\(filtered)")
                let unfit = try await cluster.shell("stormo wire decode all.pcap --key nothing 2>&1")
                #expect(unfit.last == "1" && unfit.contains { $0.contains("no frame fits: key nothing") }, "\(unfit)")
                let cut = try await cluster.shell(
                    "head -c 20001 all.pcap > cut.pcap; stormo wire decode cut.pcap --count 2>&1")
                #expect(
                    cut.contains { $0.contains("ends within a packet") } && cut.contains { $0.hasPrefix("accept") },
                    "\(cut)")
                let none = try await cluster.shell("head -c 24 all.pcap | stormo wire decode - --count 2>&1")
                #expect(none.last == "1" && none.contains { $0.contains("the capture has no packets") }, "\(none)")

                for number in 0..<50 { try await client.delete(Key("k/\(number)")) }
                let replayed = try await cluster.command(
                    "wire replay \(cluster.directory.path)/all.pcap --speed 0 --writes")
                #expect(replayed.code == 0 && replayed.output.contains("0 failed"), "\(replayed)")
                var found = 0
                for number in 0..<50 where try await client.get(Key("k/\(number)")) != nil { found += 1 }
                #expect(found > 0, "writes of the capture are there again")
            }
        }

        @Test func `the busiest keys and topics are shown`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let top = try start(cluster, "wire top --interval 1s -o json")
                try await eventually("the numbers are there", [top]) {
                    try await client.put(Key("hot"), [1])
                    return top.exit != nil
                }
                let document = try JSON(Array(top.log.utf8))
                #expect(top.exit == .code(0) && "\(document)".contains("hot"), "\(top.log)")
            }
        }
    }
}
