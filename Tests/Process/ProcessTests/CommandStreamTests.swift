import Glibc
import StormoClient
import Testing
import Wire

@testable import Stormo

extension ProcessTests {
    /// Commands lose nothing on the way in and out, and never end with 0 when they did.
    @Suite struct CommandStreamTests {
        @Test func `output that does not arrive is an error`() async throws {
            let directory = try TestDirectory()
            for command in ["--help", "reference", "--version", "help kv"] {
                let output = try await runCommand(
                    ["/bin/sh", "-c", "\(StormoProcess.binary) \(command) > /dev/full; echo code $?"], in: directory)
                #expect(output == "stormo: standard output: No space left on device\ncode 1\n", "\(command): \(output)")
                let closed = try await runCommand(
                    ["/bin/sh", "-c", "\(StormoProcess.binary) \(command) >&-; echo code $?"], in: directory)
                #expect(closed == "stormo: standard output: Bad file descriptor\ncode 1\n", "\(command): \(closed)")
            }
        }

        @Test func `a process without standard streams gives their numbers to nothing else`() async throws {
            let directory = try TestDirectory()
            let port = try FreePorts.take(1)[0]
            let data = directory.newPath("data")
            let node = try StormoProcess(
                "n1",
                command: [
                    "/bin/sh", "-c",
                    "exec \(StormoProcess.binary) node --name n1 --listen 127.0.0.1:\(port) --seeds 127.0.0.1:\(port) --bootstrap-expect 1 --data \(data) <&- >&- 2>&-",
                ], log: directory.newPath("n1.log"))
            try await eventually("the node has opened its files", [node]) {
                try await runCommand(["/bin/ls", "-l", "/proc/\(node.pid)/fd"], in: directory).contains(data)
            }
            let files = try await runCommand(["/bin/ls", "-l", "/proc/\(node.pid)/fd"], in: directory)
            for number in 0...2 { #expect(files.contains(" \(number) -> /dev/null"), "\(files)") }
            node.signal(SIGTERM)
            #expect(try await node.waitForExit() == .code(0))
        }

        @Test func `commands read and write everything, or say what is missing`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                // Records whose output does not arrive are not read by a group either.
                #expect(try await cluster.shell("stormo topic create t --partitions 1").last == "0")
                #expect(try await cluster.shell("stormo topic publish t a b") == ["0@0", "0@1", "0"])
                for command in ["topic consume t", "topic consume t --follow --group g", "kv scan", "topic"] {
                    if command == "kv scan" { try await client.put(Key("k"), [1]) }
                    let full = try await cluster.shell("stormo \(command) > /dev/full")
                    #expect(full == ["stormo: standard output: No space left on device", "1"], "\(command): \(full)")
                }
                #expect(try await cluster.shell("stormo topic consume t --group g") == ["a", "b", "0"])

                // What cannot be read is no end.
                for command in ["topic publish t", "kv put k -", "kv import"] {
                    let read = try await cluster.shell("stormo \(command) < /tmp")
                    #expect(read.contains { $0.contains("standard input: Is a directory") }, "\(command): \(read)")
                    #expect(read.last == "1", "\(command): \(read)")
                }
                #expect(try await cluster.shell("printf 'value' | stormo kv put k - > /dev/null") == ["0"])

                // Publishing goes on when nobody reads the positions any more.
                #expect(try await cluster.shell("seq 20000 | stormo topic publish t | head -n 1") == ["0@2", "0"])
                #expect(try await client.find("t", partition: 0, .latest).offset == 20_002)

                // A shell that has read the first line leaves the rest.
                let rest = try await cluster.shell(
                    "printf 'first\\nsecond\\nthird' > lines; (read -r first; stormo kv put rest -) < lines > /dev/null"
                )
                #expect(rest == ["0"])
                #expect(try await client.get(Key("rest"))?.value == Array("second\nthird".utf8))
                let temperature = try await cluster.shell("stormo kv put t -5")
                #expect(temperature.contains { $0.contains("stormo kv put temperature -- -5") }, "\(temperature)")
                #expect(temperature.last == "64")
                #expect(try await cluster.shell("stormo kv put t -- -5").last == "0")
                #expect(try await cluster.shell("stormo kv get t") == ["-5", "0"])
            }
        }

        @Test func `imported types survive, and only a terminal receives escapes`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                let item = #"{"key":"k","value":"true","version":"1"}"#
                let unmarked = try await cluster.shell("echo '\(item)' | stormo kv import 2>&1")
                #expect(unmarked.joined().contains("--values json") && unmarked.last == "1", "\(unmarked)")
                for (option, stored) in [("--values text", "true"), ("--values json", #""true""#)] {
                    let output = try await cluster.shell("echo '\(item)' | stormo kv import \(option)")
                    #expect(output.contains("imported 1 keys") && output.last == "0", "\(output)")
                    #expect(try await client.get(Key("k"))?.value == Array(stored.utf8))
                }
                try await client.put(Key("k"), Array("\u{1B}[2J".utf8))
                #expect(try await cluster.shell("stormo kv get k") == ["\u{1B}[2J", "0"])
                let get = "\(StormoProcess.binary) kv get"
                let shown = try await cluster.shell(
                    #"script -qc '\#(get) k; \#(get) "$(\#(get) k)"' /dev/null < /dev/null | tr -d '\r'"#
                )
                #expect(shown == [#"\x1B[2J"#, #"stormo: there is no key "\x1B[2J""#, "0"], "\(shown)")
            }
        }

        @Test func `what is exported can be imported, however much it is`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                // More than a page, and among them what is no text and what looks like two keys.
                let odd: [(key: [UInt8], value: [UInt8])] = [
                    (Array("a/bytes".utf8), [0xFF, 0x00, 0x0A]), ([0x61, 0x2F, 0xFE], Array("v".utf8)),
                    (Array("a/lines".utf8), Array("one\na/other\ttwo".utf8)), (Array("a/none".utf8), []),
                ]
                for (key, value) in odd { try await client.put(Key(key), value, ttlMs: key.count == 3 ? 600_000 : nil) }
                let many = try await cluster.shell(
                    #"seq 2500 | sed 's/.*/{"key":"a\/&","value":"&"}/' | stormo kv import -o jsonl"#)
                #expect(many == [#"{"existing":0,"expired":0,"failed":0,"imported":2500}"#, "0"], "\(many)")

                let text = try await cluster.shell("stormo kv scan a/ | tee text | wc -l; grep lines text")
                #expect(text == ["2504", #"a/lines\#tone\na/other\ttwo"#, "0"], "\(text)")
                let keys = try await cluster.shell("stormo kv scan a/ --keys-only --limit 1200 | wc -l")
                #expect(keys == ["1200", "0"])
                let json = try await cluster.shell("stormo kv scan a/ -o json | tr -d ' \\n' | cut -c 1-8")
                #expect(json == [#"[{"key":"#, "0"], "\(json)")
                #expect(try await cluster.shell("stormo kv scan none/ -o json") == ["[]", "0"])

                let before = try await client.scanAll(prefix: "a/")
                #expect(before.count == 2_504)
                #expect(
                    try await cluster.shell("stormo kv scan a/ -o jsonl > export; wc -l < export") == ["2504", "0"])
                for start in stride(from: 0, to: before.count, by: 200) {
                    try await withThrowingTaskGroup { group in
                        for item in before[start..<min(start + 200, before.count)] {
                            group.addTask { _ = try await client.delete(item.key) }
                        }
                        try await group.waitForAll()
                    }
                }
                #expect(try await cluster.shell("stormo kv import < export") == ["imported 2,504 keys", "0"])
                let after = try await client.scanAll(prefix: "a/")
                #expect(after.map(\.key) == before.map(\.key))
                #expect(after.map(\.cell.content) == before.map(\.cell.content))
                // Expiry stays, but for what writing it again rounds.
                for (old, new) in zip(before, after) {
                    let apart = (old.cell.expiryMs ?? 0).distance(to: new.cell.expiryMs ?? 0)
                    #expect(abs(apart) < 1_000, "\(old.key): \(apart) ms")
                }
                let existing = try await cluster.shell(
                    "(head -n 2 export; echo oops; echo) | stormo kv import --if-absent")
                #expect(existing.contains { $0.hasPrefix("stormo: line 3 is no document") }, "\(existing)")
                #expect(existing.contains("imported 0 keys, 2 had a value, 1 failed") && existing.last == "1")
                let partial = try await cluster.shell("(head -n 2 export; echo oops) | stormo kv import")
                #expect(partial.contains("stormo: 1 lines were not imported") && partial.last == "2", "\(partial)")

                let raw = try await cluster.shell(
                    "stormo kv get a/bytes --raw | stormo kv put copy - > /dev/null && stormo kv get copy -o jsonl")
                #expect(raw.first?.contains(#""value_base64":"/wAK""#) == true && raw.last == "0", "\(raw)")
            }
        }
    }
}
