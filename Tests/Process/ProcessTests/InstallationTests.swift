import Settings
import StormoClient
import Testing
import WireTransport

@testable import CommandKit
@testable import Stormo

extension ProcessTests {
    /// A cluster as an operator has it: installed over ssh on hosts of their own, and kept through what happens to hosts.
    @Suite struct InstallationTests {
        private static let inventory = """
            cluster fleet
            host n1 ADDRESS1 node gateway zone=a
            host n2 ADDRESS2 node zone=b
            host n3 ADDRESS3 node zone=c

            """

        private func write(_ text: String, to path: String, _ network: VirtualNetwork) throws {
            let text = (1...5).reduce(text) { $0.replacing("ADDRESS\($1)", with: network.address($1)) }
            try Files.write(path, Array(text.utf8))
        }

        /// Runs `body` while the clock of a host is ten minutes ahead. Where there is no C compiler, nothing is done.
        private func setClockWrong(
            on host: Int, of hosts: InstalledHosts, in directory: TestDirectory, _ body: () async throws -> Void
        ) async throws {
            guard FakeClock.obstacle == nil else { return }
            let clock = try await FakeClock(in: directory)
            let library = clock.environment["LD_PRELOAD"] ?? ""
            func shell(_ line: String) async throws {
                let outcome = try await hosts.shell(line, on: host)
                #expect(outcome.code == 0, "\(line): \(outcome.output)")
            }
            try await shell(
                """
                install -D -m 755 \(library) /usr/lib/clock.so; printf '\\000\\000\\000\\000\\130\\002\\000\\000' > /etc/clock
                printf 'LD_PRELOAD=/usr/lib/clock.so\\nSOAK_HOST=/etc/clock\\n' >> /etc/default/stormo
                systemctl restart stormo-node
                """)
            try await body()
            try await shell(
                "dd if=/dev/zero of=/etc/clock bs=8 count=1 conv=notrunc status=none; sed -i '/^LD_PRELOAD=/d; /^SOAK_HOST=/d' /etc/default/stormo"
            )
        }

        @Test(.enabled(if: InstalledHosts.obstacle == nil, "\(InstalledHosts.obstacle ?? "")"))
        func `a cluster on five hosts outlives what happens to hosts`() async throws {
            let directory = try TestDirectory()
            let hosts = try await InstalledHosts(5, in: directory)
            let network = hosts.network
            let inventory = "\(directory.path)/fleet.hosts"
            let package = try await hosts.package(version: "1.0.0")

            // A wrong inventory is refused before anything is done.
            try write(Self.inventory + "host n4 ADDRESS3 node\n", to: inventory, network)
            let wrong = try await hosts.install(inventory, package)
            #expect(
                wrong.code == 64 && wrong.output.contains("fleet.hosts:5: n4 has the address of n3"), "\(wrong.output)")
            try write(Self.inventory, to: inventory, network)
            #expect(try await hosts.install("--check", inventory, package).code == 1)
            #expect(try await hosts.shell("test ! -e /etc/stormo", on: 1).code == 0)

            let installed = try await hosts.install(inventory, package)
            #expect(installed.code == 0 && installed.output.contains("3 of 3 nodes alive"), "\(installed.output)")
            let again = try await hosts.install(inventory, package)
            #expect(again.code == 0 && again.output.contains("nothing had to be changed"), "\(again.output)")

            let admin = CredentialPaths(secret: "\(inventory).d/secret", tls: "\(inventory).d/hosts/admin")
            let seeds = (1...3).map { "\(network.address($0)):7400" }
            func stormo(_ arguments: String, seeds given: [String]? = nil) async throws -> (code: Int32, output: String)
            {
                try await runStormo(
                    arguments.split(separator: " ").map(String.init) + [
                        "--cluster", "fleet", "--seeds", (given ?? seeds).joined(separator: ","), "--secret-file",
                        admin.secret, "--tls", admin.tls,
                    ], in: directory, within: 120)
            }
            try await TestCluster.observe(
                "fleet", seeds: seeds, credentials: try admin.credentials(), in: directory
            ) { cluster, client in
                var accesses: [any KeyAccess] = []
                for number in 1...3 {
                    accesses.append(WireKeys(name: "wire \(number)", client: try await cluster.client()))
                }
                let load = KeyLoad(accesses)
                try await load.progress(cluster)

                network.sever([1], from: [0, 2, 3])
                try await load.progress(cluster)
                network.heal()
                network.packets.conditions.delayMs = 40
                try await load.progress(cluster)
                network.heal()
                network.sever(from: 2, to: 3)
                try await load.progress(cluster)
                network.heal()
                try await load.progress(cluster)
                try await setClockWrong(on: 3, of: hosts, in: directory) {
                    try await load.progress(cluster)
                    // The node was started again for its new time.
                    var status = (code: Int32(0), output: "")
                    try await eventually("status names the wrong clock: \(status.output)") {
                        status = try await stormo("status")
                        return status.code == 1 && status.output.contains("the clock of n3 is 10m")
                    }
                }
                try await load.progress(cluster)

                // A host that is lost comes back empty, and gets its place again.
                _ = try await hosts.shell("systemctl stop 'stormo-*'; rm -rf /var/lib/stormo /etc/stormo", on: 2)
                try await load.progress(cluster)
                let reinstalled = try await hosts.install(inventory, package)
                #expect(
                    reinstalled.code == 0 && reinstalled.output.contains("n2: replaces the lost node n2"),
                    "\(reinstalled.output)")

                // A new version and a new setting go from host to host, and a fourth node joins.
                let failed = load.history.failed
                let changed = "set STORMO_NODE_SLOW_REQUEST=300ms\n\(Self.inventory)host n4 ADDRESS4 node zone=a\n"
                try write(changed, to: inventory, network)
                let next = try await hosts.package(version: "1.1.0")
                let grown = try await hosts.install(inventory, next)
                #expect(grown.code == 0 && grown.output.contains("4 of 4 nodes alive"), "\(grown.output)")
                #expect(grown.output.contains("n3: package 1.1.0"), "\(grown.output)")
                #expect(load.history.failed == failed, "\(load.history.failures)")
                try await load.progress(cluster)
                await load.stop()
                try await load.history.expectLinearizable([WireKeys(name: "a client", client: client)], [])
                print("    \(load.history.summary)")
            }

            // A backup comes back on a host that has never seen the cluster.
            let backups = "\(directory.path)/backups"
            #expect(try await stormo("backup save \(backups)").code == 0)
            let other = "\(directory.path)/other.hosts"
            try write("cluster fleet\nhost m1 ADDRESS5 node\n", to: other, network)
            let single = try await hosts.install(other, package)
            #expect(single.code == 0, "\(single.output)")
            let restored = try await runStormo(
                [
                    "backup", "restore", backups, "--cluster", "fleet", "--seeds", "\(network.address(5)):7400",
                    "--secret-file", "\(other).d/secret", "--tls", "\(other).d/hosts/admin",
                ], in: directory, within: 120)
            #expect(restored.code == 0, "\(restored.output)")
            func keys(_ arguments: [String]) async throws -> String {
                try await runStormo(["kv", "scan", "--keys-only"] + arguments, in: directory).output
            }
            let own = ["--cluster", "fleet", "--secret-file", admin.secret, "--tls", admin.tls]
            let its = ["--cluster", "fleet", "--secret-file", "\(other).d/secret", "--tls", "\(other).d/hosts/admin"]
            let saved = try await keys(own + ["--seeds", seeds[0]])
            #expect(!saved.isEmpty)
            #expect(try await keys(its + ["--seeds", "\(network.address(5)):7400"]) == saved)

            // The secret changes in three steps, and the previous one ends.
            let folder = "\(other).d"
            let (secret, previous) = ("\(folder)/secret", "\(directory.path)/previous")
            let steps = [
                "cp \(secret) \(previous); openssl rand -hex 32 > \(secret).accepted",
                "mv \(secret).accepted \(secret); cp \(previous) \(secret).accepted", "rm \(secret).accepted",
            ]
            for step in steps {
                try await runCommand(["/bin/bash", "-c", "umask 077; \(step)"], in: directory)
                let next = try await hosts.install(other, package)
                #expect(next.code == 0 && next.output.contains("/etc/stormo/secret"), "\(step): \(next.output)")
            }
            let refused = try await runStormo(
                [
                    "status", "--cluster", "fleet", "--seeds", "\(network.address(5)):7400", "--secret-file", previous,
                    "--tls", "\(folder)/hosts/admin",
                ], in: directory)
            #expect(refused.code == 78, "\(refused.output)")

            // A version that does not start stays on one host.
            guard TestLength.isLong else { return }
            let broken = try await hosts.brokenPackage(version: "1.2.0")
            let stopped = try await hosts.install(inventory, broken)
            #expect(stopped.code != 0 && stopped.output.contains("n1 does not come back"), "\(stopped.output)")
            #expect(try await hosts.shell("stormo --version", on: 2).code == 0)
        }
    }
}

/// The files that `install.sh` keeps for those who administer the cluster.
struct CredentialPaths {
    let secret: String
    let tls: String

    func credentials() throws -> Credentials {
        let settings = try ResolvedSettings(
            CommonSettings.process, catalogue: SettingCatalogue.all,
            flags: [CommonSettings.secretFile.definition.key: secret, CommonSettings.tls.definition.key: tls],
            environment: [:])
        return Credentials(try CredentialFiles(settings).cluster())
    }
}
