import CommandKit
import Foundation
import StormoClient
import Testing

@testable import Stormo

extension ProcessTests {
    /// The examples of the Swift guide, built as an outside package and run against a cluster with TLS and a secret.
    @Suite struct SwiftPackageTests {
        private let directory: TestDirectory
        private var environment: [String: String] { ["XDG_CONFIG_HOME": directory.path] }

        init() throws { directory = try TestDirectory() }

        @Test func `an outside package builds through a git URL and uses a cluster with TLS`() async throws {
            let program = try await buildExamples()
            let folder = "\(directory.path)/billing"
            let secret = try directory.file("secret", "the secret of these tests\n")
            let authority = "--authority-dir \(directory.path)/ca"
            try await stormo("cert init \(authority)")
            try await stormo("cert node n 127.0.0.1 --directory \(directory.path)/node \(authority)")
            try await stormo("cert client billing --directory \(folder) \(authority)")
            try FileManager.default.copyItem(atPath: secret, toPath: "\(folder)/secret")
            var places = try NodePlace.loopback(3)
            for index in places.indices {
                places[index].arguments = ["--tls", "\(directory.path)/node", "--secret-file", secret]
            }
            let seeds = places.map { "\($0.address):\($0.port)" }
            try await stormo(
                "context add prod --seeds \(seeds.joined(separator: ",")) --tls \(folder) --secret-file \(secret)")
            let credentials = try ClientConfiguration.credentials(folder: folder, seeds: seeds).credentials
            try await TestCluster.with(places, credentials: credentials, in: directory) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await runExamples(program, client)

                let byFolder = ["folder", folder] + seeds
                try await expect(program, byFolder, prints: "hello")
                try Files.replace("\(folder)/secret", with: Array("another secret altogether".utf8), mode: 0o600)
                try await expect(program, byFolder, prints: "refused", code: 1)
                Files.removeTree("\(folder)/stormo.key")
                try await expect(program, byFolder, prints: "\(folder)/stormo.key", code: 1)
            }
        }

        private func runExamples(_ program: String, _ client: StormoClient) async throws {
            try await expect(program, ["context"], prints: "hello")
            try await expect(program, ["keys"], prints: "registered\nvisit 1\nuser/ada ada@example.org")
            try await expect(program, ["keys"], prints: "the name is taken")
            #expect(try await client.get("tags/ada")?.text == "#swift#swift")

            let watcher = try start(program, ["watch"])
            try await client.put("flags/launch", "on")
            #expect(try await watcher.waitForExit() == .code(0) && watcher.log.contains("launched"), "\(watcher.log)")

            #expect(try await client.acquire("report", owner: "test", ttlMs: 1_000).applied)
            try await expect(program, ["lock"], prints: "the report is written")
            #expect(try await client.get("report")?.text.hasPrefix("written under") == true)
            #expect(try await client.acquire("report", owner: "test", ttlMs: 1_000).applied)

            try await expect(program, ["txn"], prints: "moved: true\nswapped: true")
            #expect(try await client.get("credit/bob")?.text == "3")

            try await expect(program, ["publish"], prints: "offsets [0, 1]")
            try await expect(program, "group", writes: "invoice/order-2", client)
            // The queue is ordered, so the second order is delivered only after the first is acknowledged.
            try await expect(program, "queue", writes: "parcel/order-2", client)
        }

        /// Returns the program's path, after checking that the build needed nothing of the server or its applications.
        private func buildExamples() async throws -> String {
            let inherited = ProcessInfo.processInfo.environment.filter { ["PATH", "HOME"].contains($0.key) }
            let build = try StormoProcess(
                "build", command: ["\(Project.root)/Tests/Process/SwiftClient/build.py"],
                environment: inherited,
                log: directory.newPath("build.log"))
            let exit = try await build.waitForExit(within: 540)
            try #require(exit == .code(0), "\(build.logTail(60))")
            let products = build.logTail(1)
            let modules = try Files.names(in: "\(products)/Modules")
            #expect(modules.contains("StormoClient.swiftmodule"))
            for module in ["CommandKit", "ArgumentParser", "ServiceLifecycle", "NodeCore", "NodeStorage", "Gateway"] {
                #expect(!modules.contains("\(module).swiftmodule"))
            }
            let libraries = try await runCommand(["/usr/bin/ldd", "\(products)/Examples"], in: directory)
            #expect(!["jemalloc", "sqlite"].contains(where: libraries.contains), "\(libraries)")
            return "\(products)/Examples"
        }

        private func stormo(_ line: String) async throws {
            let result = try await runStormo(
                line.split(separator: " ").map(String.init), environment: environment, in: directory)
            try #require(result.code == 0, "\(result.output)")
        }

        private func start(_ program: String, _ arguments: [String]) throws -> StormoProcess {
            try StormoProcess(
                arguments[0], command: [program] + arguments, environment: environment,
                log: directory.newPath("example.log"))
        }

        private func expect(
            _ program: String, _ arguments: [String], prints text: String, code: Int32 = 0
        ) async throws {
            let process = try start(program, arguments)
            let exit = try await process.waitForExit()
            #expect(exit == .code(code) && process.log.contains(text), "\(arguments): \(exit): \(process.log)")
        }

        /// Runs an example that does not end by itself, until it has written a key.
        private func expect(_ program: String, _ name: String, writes key: String, _ client: StormoClient) async throws
        {
            let process = try start(program, [name])
            try await eventually("\(name) writes \(key)", [process]) { try await client.get(key) != nil }
            try await process.killNow()
        }
    }
}
