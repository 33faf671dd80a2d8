import Testing

@testable import CommandKit
@testable import Stormo

extension ProcessTests {
    /// What `install.sh` makes of a changed inventory, and of hosts that have lost their data.
    @Suite(.enabled(if: InstalledHosts.obstacle == nil, "\(InstalledHosts.obstacle ?? "")")) struct InventoryTests {
        @Test(arguments: [
            ("host m1 $(id) node", "'$(id)' is no IP address and no host name"),
            ("host m1 -oProxyCommand=id node", "is no IP address and no host name"),
            ("host m1 ::1::2 node", "is no IP address and no host name"),
            ("host m1 127.0.0.1. node", "is no IP address and no host name"),
            ("host m1 ::1 node ssh=-oProxyCommand=id", "expected ssh=[USER@]HOST[:PORT]"),
            ("host m1 ::1 node\nhost m2 [::1] node", "m2 has the address of m1"),
            ("host m1 ::1 nodes=0", "expected nodes=1 to nodes=64"),
            ("host m1 ::1 nodes=4 nodes=2", "m1 has both nodes=4 and nodes=2"),
            ("host m1 ::1 nodes=65", "has 65 nodes, and a cluster has at most 64"),
            ("host m1 ::1 nodes=2\nhost m2 127.0.0.1 nodes=2", "3 replicas need as many hosts with nodes"),
        ])
        func `text that is no address is refused before ssh sees it`(line: String, error: String) async throws {
            let directory = try TestDirectory()
            let inventory = try directory.file("hosts", line)
            let script = """
                cd \(directory.path) && mkdir -p -m 755 empty/DEBIAN && printf '%s\\n' 'Package: stormo' 'Version: 1' \
                'Architecture: all' > empty/DEBIAN/control && dpkg-deb -b empty && \
                STORMO=\(StormoProcess.binary) \(Project.root)/deploy/hosts/install.sh \(inventory) empty.deb
                echo "exit $?"
                """
            let output = try await runCommand(["/bin/bash", "-c", script], in: directory)
            #expect(output.contains(error) && output.hasSuffix("exit 64\n"), "\(output)")
        }

        @Test func `a cluster that grows from one IPv6 host stays one cluster`() async throws {
            let directory = try TestDirectory()
            let hosts = try await InstalledHosts(4, in: directory)
            let network = hosts.network
            try await network.addIPv6Addresses(in: directory)
            let inventory = "\(directory.path)/grown.hosts"
            // Any shell that interprets this text changes it, or fails.
            let awkward = #"it's $(echo x) `echo y` "Köln" \ &"#
            let package = "\(directory.path)/\(awkward).deb"
            Files.rename(try await hosts.package(version: "1.0.0"), to: package)

            func endpoint(_ host: Int) -> String { "[\(network.ipv6Address(host))]:7400" }
            func install(
                _ members: [Int], zoneOfM3: String = "it's:#1", code: Int32 = 0, saying texts: String...
            ) async throws -> String {
                let lines = members.map { host in
                    let roles = host == 1 ? "node gateway" : "node"
                    return "host m\(host) \(network.ipv6Address(host)) \(roles) zone=\(host == 3 ? zoneOfM3 : "a")\n"
                }
                let text = "cluster grown\nset STORMO_ENERGY_WEBHOOK_SECRET=\(awkward)\n" + lines.joined()
                try Files.write(inventory, Array(text.utf8))
                let (found, output) = try await hosts.install(inventory, package)
                try #require(found == code && texts.allSatisfy(output.contains), "\(output)")
                #expect(output.contains("cluster grown: ok") == (code == 0), "\(output)")
                return output
            }
            func stormo(_ arguments: String, at host: Int) async throws -> (code: Int32, output: String) {
                try await runStormo(
                    arguments.split(separator: " ").map(String.init) + [
                        "--cluster", "grown", "--seeds", endpoint(host), "--secret-file", "\(inventory).d/secret",
                        "--tls", "\(inventory).d/hosts/admin",
                    ], in: directory, within: 120)
            }
            func shell(_ line: String, on host: Int) async throws -> String {
                let (code, output) = try await hosts.shell(line, on: host)
                try #require(code == 0, "\(line): \(output)")
                return output
            }
            func expectSeeds(_ members: [Int]) async throws {
                for host in members {
                    let text = try await shell("cat /etc/stormo/stormo.yaml", on: host)
                    #expect(text.contains("seeds: '\(members.map(endpoint).joined(separator: ","))'"), "\(text)")
                    #expect(text.contains("bootstrap-expect: \(members.count)\n"), "\(text)")
                }
            }

            _ = try await install([1], saying: "1 of 1 nodes alive")
            let secret = try await shell(#". /etc/default/stormo; printf %s "$STORMO_ENERGY_WEBHOOK_SECRET""#, on: 1)
            #expect(secret == awkward)
            #expect(try await stormo("kv put kept seven", at: 1).code == 0)
            let grown = try await install([1, 2, 3], saying: "3 of 3 nodes alive", "it's:#1")
            #expect(!grown.contains("m1: restarted"), "\(grown)")
            try await expectSeeds([1, 2, 3])
            _ = try await install([1, 2, 3], zoneOfM3: "b", code: 64, saying: "stormo ring remove m3")

            // With itself as its only seed, no data and no way to the others, m1 bootstraps a second cluster.
            network.sever([1], from: [2, 3])
            _ = try await shell(
                """
                systemctl stop stormo-node; rm -r /var/lib/stormo
                sed -i "s/^seeds: .*/seeds: '\(endpoint(1))'/; s/expect: 3/expect: 1/" /etc/stormo/stormo.yaml
                systemctl restart stormo-node
                """, on: 1)
            try await eventually("m1 has a ring of its own") {
                try await stormo("status", at: 1).output.contains("1 of 1 nodes alive")
            }
            network.heal()
            _ = try await install([1, 2, 3], code: 64, saying: "m1 and m2 are in two different clusters")
            _ = try await shell("systemctl stop 'stormo-*'; mv /var/lib/stormo /var/lib/stormo.aside", on: 1)
            _ = try await install([1, 2, 3], saying: "m1: replaces the lost node m1", "3 of 3 nodes alive")
            try await expectSeeds([1, 2, 3])

            if TestLength.isLong {
                #expect(try await stormo("ring remove m3 --wait", at: 1).code == 0)
                let moved = try await install([1, 2, 3], zoneOfM3: "b", saying: "m3: joins the ring")
                #expect(moved.contains(/m3 +alive +\S+ +b\s/), "\(moved)")
            }

            _ = try await shell("systemctl stop 'stormo-*'", on: 3)
            _ = try await install([1, 2, 4], saying: "m4: replaces the lost node m3", "3 of 3 nodes alive")
            try await expectSeeds([1, 2, 4])
            #expect(try await stormo("kv get kept", at: 4).output.contains("seven"))

            for host in [1, 2, 4] { _ = try await shell("systemctl stop 'stormo-*'", on: host) }
            if TestLength.isLong {
                _ = try await install([1, 2, 4], saying: "3 of 3 nodes alive")
                for host in [1, 2, 4] { _ = try await shell("systemctl stop 'stormo-*'", on: host) }
            }
            for host in [1, 2, 4] { _ = try await shell("rm -r /var/lib/stormo", on: host) }
            _ = try await install([1, 2, 4], code: 64, saying: "the cluster grown exists, but no node answers")
        }
    }
}
