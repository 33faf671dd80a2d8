import Foundation
import Glibc
import StormoClient
import Testing
import Wire

@testable import Stormo

extension ProcessTests {
    /// What others read to write a client: it is enough, and true of what passes between processes.
    @Suite struct SpecificationTests {
        private static let folder = "\(Project.root)/proto-spec"

        /// Why no traffic can be captured here; nil when it can.
        private static let obstacle: String? = {
            guard FileManager.default.isExecutableFile(atPath: "/usr/bin/tshark") else {
                return "no tshark: install Debian's package tshark"
            }
            let socket = socket(AF_PACKET, Int32(SOCK_RAW.rawValue), 0)
            guard socket >= 0 else { return "packets can only be captured by root" }
            close(socket)
            return nil
        }()

        private func python(_ cluster: TestCluster, _ arguments: String) throws -> StormoProcess {
            try StormoProcess(
                "python client",
                command: ["/usr/bin/python3", "\(Self.folder)/stormo_client.py", "--seeds", cluster.seeds[0]]
                    + arguments.split(separator: " ").map(String.init),
                log: cluster.directory.newPath("python.log"))
        }

        @Test func `a client written from the specification follows the ring`() async throws {
            try await TestCluster.with(NodePlace.loopback(4), initialMembers: 3, in: TestDirectory()) {
                cluster, client in
                try await cluster.waitUntilReady(client)
                let before = try #require(client.cluster?.ring).epoch.rawValue
                let exercise = try python(cluster, "exercise \(before + 1) 60")
                try await eventually("the client works", [exercise]) { try await client.topics().count == 1 }
                try cluster.start(3)
                try await eventually("n4 is known", cluster.running) {
                    client.cluster?.members.contains { $0.identity.name == "n4" } == true
                }
                let added = try await cluster.command("ring add n4 --wait")
                #expect(added.code == 0, "\(added)")
                #expect(try await exercise.waitForExit(within: 60) == .code(0), "\(exercise.logTail())")
                #expect(exercise.log.contains("records read back"))
            }
        }

        @Test(.enabled(if: obstacle == nil, Comment(rawValue: obstacle ?? "")))
        func `Wireshark reads the same as we do`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let capture = "\(cluster.directory.path)/all.pcapng"
                let sniffer = try StormoProcess(
                    "tshark",
                    command: [
                        "/usr/bin/tshark", "-i", "lo", "-w", capture, "-f",
                        cluster.ports.map { "tcp port \($0)" }.joined(separator: " or "),
                    ], log: cluster.directory.newPath("tshark.log"))
                try await eventually("packets are captured", [sniffer]) {
                    try await client.put(Key("a"), [1])
                    return (try? FileManager.default.attributesOfItem(atPath: capture)[.size] as? Int) ?? 0 > 100_000
                }
                // Connections that begin while it looks, and what only commands ask.
                let exercise = try python(cluster, "exercise 0 30")
                #expect(try await exercise.waitForExit(within: 30) == .code(0), "\(exercise.logTail())")
                for command in [
                    "doctor", "status", "kv scan", "trace", "ring remove n3 --dry-run", "wire top --interval 100ms",
                ] {
                    _ = try await cluster.command(command)
                }
                sniffer.signal(SIGINT)
                _ = try await sniffer.waitForExit()
                let compared = try await runCommand(
                    ["/usr/bin/python3", "\(Self.folder)/check_dissector.py", capture, StormoProcess.binary],
                    in: cluster.directory, within: 120)
                #expect(compared.contains(" 0 differences"), "\(compared)")
            }
        }

        @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/tshark")))
        func `Wireshark marks a wrong checksum`() async throws {
            try await runCommand(["/usr/bin/python3", "\(Self.folder)/check_dissector.py"], in: TestDirectory())
        }

        @Test func `what follows from the table of messages is up to date`() async throws {
            try await runCommand(["/usr/bin/python3", "\(Self.folder)/generate.py", "--check"], in: TestDirectory())
        }
    }
}
