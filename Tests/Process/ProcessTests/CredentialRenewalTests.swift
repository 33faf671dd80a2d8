import Testing

@testable import CommandKit

extension ProcessTests {
    /// Every kind of long-running process outlasts the drills that replace its own secret and certificate.
    @Suite struct CredentialRenewalTests {
        /// A node with TLS. All its clients share the certificate `shared`, except the test's own commands.
        private struct Scene: Sendable {
            let directory: TestDirectory
            let address: String

            var path: String { directory.path }

            func words(_ line: String, as name: String) -> [String] {
                "\(line) --seeds \(address) --secret-file \(path)/secret --tls \(path)/\(name)".split(separator: " ")
                    .map(String.init)
            }

            func start(_ line: String, as name: String = "shared", then tail: [String] = []) throws -> StormoProcess {
                try StormoProcess(
                    line, words(line, as: name) + tail,
                    environment: ["ADMIN_TOKEN": "the token of this test"], log: directory.newPath("log"))
            }

            /// Repeats a command until it succeeds and prints the text.
            func run(_ line: String, until text: String = "") async throws {
                try await eventually("'\(line)' prints '\(text)'", within: 60) {
                    let result = try await runStormo(words(line, as: "admin"), in: directory)
                    return result.code == 0 && (text.isEmpty || result.output.contains(text))
                }
            }

            func cert(_ line: String) async throws {
                let words = "cert \(line) --authority-dir \(path)/ca".split(separator: " ").map(String.init)
                let result = try await runStormo(words, in: directory)
                try #require(result.code == 0, "\(result.output)")
            }

            func write(_ secret: String, to file: String) throws {
                try Files.replace("\(path)/\(file)", with: Array("the \(secret) secret of this test".utf8), mode: 0o600)
            }
        }

        /// Changes files, and waits until the processes have read them.
        private func renew(_ processes: [StormoProcess], by change: () async throws -> Void) async throws {
            func renewals() -> [Int] { processes.map { $0.log.ranges(of: "new credentials hold").count } }
            let before = renewals()
            try await change()
            try await eventually("all have read the files", processes) { zip(renewals(), before).allSatisfy(>) }
        }

        @Test func `commands and services go on with a new secret and a new certificate`() async throws {
            let places = try NodePlace.loopback(2)
            let scene = Scene(directory: try TestDirectory(), address: "127.0.0.1:\(places[0].port)")
            let path = scene.path
            try await scene.cert("init")
            try await scene.cert("node host 127.0.0.1 --directory \(path)/host")
            for name in ["admin", "shared"] { try await scene.cert("client \(name) --directory \(path)/\(name)") }
            try scene.write("first", to: "secret")
            let node = try scene.start(
                "node --name n1 --listen \(scene.address) --bootstrap-expect 1 --data \(path)/n1 "
                    + "--accepted-secret-file \(path)/accepted", as: "host")
            try await scene.run("topic create news --partitions 1")

            let readers = try [
                "kv watch news", "topic consume news --follow", "topic consume news --follow --group g",
                "lock news --watch",
            ].map { try scene.start($0) }
            let tap = try scene.start("wire tap --key news --fields")
            // While this lock is held, the schedule waits for its first backup.
            let holder = try scene.start(
                "lock stormo/backup --owner holder",
                then: ["--", "/bin/sh", "-c", "until [ -e \(path)/done ]; do sleep 0.2; done"])
            try await scene.run("lock stormo/backup --holder", until: "holder")
            let schedule = try scene.start("backup run \(path)/backups --then true")
            let gateway = try scene.start("gateway --apps none --listen 127.0.0.1:\(places[1].port)")
            let agent = try scene.start("agent ingestor")
            let clients = readers + [holder, schedule, gateway, agent]
            let http = HTTPCaller(
                port: places[1].port, headers: ["Authorization": "Bearer the token of this test"], timeoutSeconds: 30)

            func expectAllToWork(_ word: String) async throws {
                let owner = try scene.start(
                    "lock news --owner \(word)", as: "admin",
                    then: ["--", "/bin/sh", "-c", "until [ -e \(path)/\(word) ]; do sleep 0.2; done"])
                try await eventually("all print '\(word)'", within: 60, clients + [tap]) {
                    try await scene.run("topic publish news \(word)")
                    _ = try? await http.call("PUT", "/kv/news", #"{"value":"\#(word)"}"#)
                    return (readers + [tap]).allSatisfy { $0.log.contains(word) }
                }
                try Files.write("\(path)/\(word)", [])
                #expect(try await owner.waitForExit() == .code(0))
                // The word is no reading, so the agent moves it to the dead letters.
                try await scene.run("topic publish energyguard.readings \(word)")
                try await scene.run("topic consume energyguard.readings.dead", until: word)
            }
            /// The tap ignores the node's request to leave, so its connection is the last to end.
            func waitForDisconnection(because reason: String) async throws {
                try await eventually("the node closes the old connections", [node]) { node.log.contains(reason) }
            }
            try await expectAllToWork("apple")

            try await renew([node]) { try scene.write("second", to: "accepted") }
            try await renew(clients + [node]) {
                try scene.write("second", to: "secret")
                try scene.write("first", to: "accepted")
            }
            Files.removeTree("\(path)/accepted")
            try await waitForDisconnection(because: "no longer accepted")
            try await expectAllToWork("banana")

            try await renew(clients) { try await scene.cert("renew \(path)/shared") }
            try await scene.run("cert revoke shared --keep-newest --authority-dir \(path)/ca")
            try await waitForDisconnection(because: "was revoked")
            try await expectAllToWork("cherry")

            try Files.write("\(path)/done", [])
            #expect(try await holder.waitForExit() == .code(0))
            try await eventually("a backup is saved", within: 60, [schedule, node]) {
                schedule.log.contains("is copied")
            }
        }
    }
}
