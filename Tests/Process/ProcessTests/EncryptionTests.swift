import Certificates
import Glibc
import StormoClient
import Testing
import Wire
import WireTransport

@testable import CommandKit
@testable import Stormo

extension ProcessTests {
    /// A cluster whose processes speak TLS.
    @Suite struct EncryptionTests {
        /// Runs `stormo cert` in a directory.
        private func cert(_ arguments: String, in directory: TestDirectory) async throws -> String {
            let words = arguments.split(separator: " ").map {
                $0.hasPrefix("/") ? "\(directory.path)\($0)" : String($0)
            }
            let result = try await runStormo(
                ["cert"] + words + ["--authority-dir", "\(directory.path)/ca"], in: directory)
            #expect(result.code == 0, "\(result.output)")
            return result.output
        }

        private func credentials(_ path: String) throws -> Credentials {
            func file(_ name: String) throws -> TLSIdentity.File {
                .init(path: name, text: try CertificateFile.text("\(path)/\(name)"))
            }
            return Credentials(
                .init(
                    secrets: [],
                    tls: try TLSIdentity(
                        certificate: file("stormo.crt"), key: file("stormo.key"), authorities: file("ca.crt"))))
        }

        @Test func `certificates are renewed while the cluster runs, and nobody notices`() async throws {
            let directory = try TestDirectory()
            _ = try await cert("init", in: directory)
            _ = try await cert("node n 127.0.0.1 localhost --days 2 --directory /tls", in: directory)
            _ = try await cert("client test --directory /client", in: directory)
            var places = try NodePlace.loopback(3)
            for index in places.indices { places[index].arguments = ["--tls", "\(directory.path)/tls"] }
            let own = try credentials("\(directory.path)/client")
            try await TestCluster.with(places, credentials: own, in: directory) { cluster, client in
                try await cluster.waitUntilReady(client)
                let load = Load(client)
                try await load.progress(cluster)
                // Days that are left are days to renew it in.
                let before = try await cluster.command("status --tls \(directory.path)/client")
                #expect(before.code == 1 && before.output.contains("expires in"), "\(before.output)")
                let plain = try await cluster.command("status")
                #expect(plain.code == 78 && plain.output.contains("only connections by TLS"), "\(plain.output)")

                _ = try await cert("renew /tls", in: directory)
                try await eventually("all nodes have the new certificate", cluster.running) {
                    try await cluster.command("status --tls \(directory.path)/client").code == 0
                }
                #expect(cluster.running.allSatisfy { $0.log.contains("new credentials hold") })
                // Who connects from now on is shown the new one.
                cluster[0].signal(SIGTERM)
                _ = try await cluster[0].waitForExit()
                try cluster.start(0)
                try await cluster.waitUntilReady(client)
                try await load.progress(cluster)
                await load.stop()
            }
        }

        @Test(.enabled(if: FakeClock.obstacle == nil), arguments: [-50, 20] as [Int32])
        func `nodes that boot outside their certificate's dates wait for their clocks`(years: Int32) async throws {
            let directory = try TestDirectory()
            _ = try await cert("init", in: directory)
            _ = try await cert("node n 127.0.0.1 localhost --directory /tls", in: directory)
            _ = try await cert("client test --directory /client", in: directory)
            let clock = try await FakeClock(in: directory)
            var places = try NodePlace.loopback(3)
            for index in places.indices {
                places[index].arguments = ["--tls", "\(directory.path)/tls"]
                places[index].environment = clock.environment
            }
            let own = try credentials("\(directory.path)/client")
            try await TestCluster.with(places, credentials: own, in: directory) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await client.put("session", "1", ttlMs: 3_600_000)
                for process in cluster.running { try await process.killNow() }
                try clock.set(aheadBySeconds: years * 365 * 86_400)
                for index in places.indices { try cluster.start(index) }
                try await eventually("the nodes say why they wait", cluster.running) {
                    cluster.running.count { $0.log.contains("waiting until this host's clock is set right") } == 3
                }
                try clock.set(aheadBySeconds: 0)
                try await eventually("the nodes serve", cluster.running) { try await client.get("session") != nil }
            }
        }

        @Test func `a gateway speaks HTTPS, and says so to who does not`() async throws {
            let directory = try TestDirectory()
            _ = try await cert("init", in: directory)
            _ = try await cert("node gateway 127.0.0.1 localhost --directory /tls", in: directory)
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                var place = try NodePlace.loopback(1)[0]
                place.arguments = [
                    "--certificate", "\(directory.path)/tls/stormo.crt", "--key", "\(directory.path)/tls/stormo.key",
                ]
                let gateway = try cluster.startGateway(place)
                let curl = "curl -s --cacert \(directory.path)/ca/ca.crt"
                try await eventually("it is ready", [gateway] + cluster.running) {
                    try await cluster.shell(
                        "\(curl) -o /dev/null -w '%{http_code}\\n' https://localhost:\(place.port)/ready"
                    )
                    .first == "200"
                }
                let plain = try await cluster.shell("curl -s http://localhost:\(place.port)/ready")
                #expect(plain == ["Only HTTPS is spoken here: use https:// instead of http://", "0"])
                let stranger = try await cluster.shell("curl -s https://localhost:\(place.port)/ready")
                #expect(stranger == ["60"])
                try await expectTLS12OrLater(at: place.port, cluster)
            }
        }

        /// OpenSSL offers the old versions only at security level 0.
        private func expectTLS12OrLater(at port: Int, _ cluster: TestCluster) async throws {
            for (version, isAccepted) in [("1", false), ("1_1", false), ("1_2", true), ("1_3", true)] {
                let output = try await cluster.shell(
                    "openssl s_client -connect 127.0.0.1:\(port) -tls\(version) -cipher DEFAULT@SECLEVEL=0 < /dev/null")
                #expect((output.last == "0") == isAccepted, "TLS \(version): \(output)")
                #expect(
                    output.contains { $0.contains("alert protocol version") } != isAccepted, "TLS \(version): \(output)"
                )
            }
        }

        @Test(.enabled(if: Files.exists("/usr/sbin/haproxy"), "no HAProxy: install Debian's package haproxy"))
        func `the shipped HAProxy configuration signs users in over HTTPS only`() async throws {
            let directory = try TestDirectory()
            _ = try await cert("init", in: directory)
            _ = try await cert("node gateway 127.0.0.1 localhost --directory /tls", in: directory)
            let tls = "\(directory.path)/tls"
            try await TestCluster.with(nodes: 1) { cluster, _ in
                var place = try NodePlace.loopback(1)[0]
                place.arguments = ["--certificate", "\(tls)/stormo.crt", "--key", "\(tls)/stormo.key"]
                let gateway = try cluster.startGateway(place)
                _ = try await cluster.shell("cat \(tls)/stormo.crt \(tls)/stormo.key > \(tls)/stormo.pem")
                let port = try FreePorts.take(1)[0]
                let shipped = try CertificateFile.text("\(Project.root)/deploy/haproxy/haproxy.cfg")
                try #require(shipped.matches(of: /\n *bind\s/).count == 1)
                let configuration = shipped.replacing(/bind :\d+/, with: "bind 127.0.0.1:\(port)")
                    .replacing(/(server \S+) \S+:8080/) { "\($0.1) 127.0.0.1:\(place.port)" }
                    .replacing("/etc/haproxy", with: tls)
                let proxy = try StormoProcess(
                    "haproxy",
                    command: ["/usr/sbin/haproxy", "-db", "-f", try directory.file("haproxy.cfg", configuration)],
                    log: directory.newPath("haproxy.log"))
                let signIn = """
                    curl -si --cacert \(tls)/ca.crt -H 'Content-Type: application/json' \
                    -d '{"username":"admin","password":"correct horse battery"}'
                    """
                var response: [String] = []
                try await eventually("the user is signed in: \(response)", [proxy, gateway]) {
                    response = try await cluster.shell("\(signIn) https://localhost:\(port)/login | tr -d '\\r'; echo")
                    return response.contains { $0.contains("stormo_session=") && $0.contains("; Secure") }
                }
                let plain = try await cluster.shell("\(signIn) http://localhost:\(port)/login")
                #expect(plain.count == 1 && plain != ["0"], "\(plain)")
                try await expectTLS12OrLater(at: port, cluster)
            }
        }
    }
}
