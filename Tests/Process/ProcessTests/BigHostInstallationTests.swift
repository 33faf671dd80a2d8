import Testing

@testable import CommandKit
@testable import Stormo

extension ProcessTests {
    /// What `install.sh` makes of `nodes=N`.
    @Suite(.enabled(if: InstalledHosts.obstacle == nil, "\(InstalledHosts.obstacle ?? "")"))
    struct BigHostInstallationTests {
        @Test func `the nodes of a host join, restart and are replaced together`() async throws {
            let directory = try TestDirectory()
            let hosts = try await InstalledHosts(3, in: directory)
            let inventory = "\(directory.path)/big.hosts"
            let package = try await hosts.package(version: "1.0.0")

            func install(_ counts: [Int], setting: String = "", saying texts: String...) async throws {
                let lines = counts.enumerated().map { "host m\($0 + 1) \(hosts.network.address($0 + 1)) nodes=\($1)\n" }
                try Files.write(inventory, Array("cluster big\n\(setting)\n\(lines.joined())".utf8))
                let (code, output) = try await hosts.install(inventory, package)
                try #require(code == 0 && texts.allSatisfy(output.contains), "\(output)")
            }
            func stormo(_ arguments: String) async throws -> String {
                let (code, output) = try await runStormo(
                    arguments.split(separator: " ").map(String.init) + [
                        "--cluster", "big", "--seeds", "\(hosts.network.address(1)):7401", "--secret-file",
                        "\(inventory).d/secret", "--tls", "\(inventory).d/hosts/admin",
                    ], in: directory)
                try #require(code == 0, "\(arguments): \(output)")
                return output
            }
            func shell(_ line: String, on host: Int) async throws {
                let (code, output) = try await hosts.shell(line, on: host)
                try #require(code == 0, "\(line): \(output)")
            }

            try await install([2, 2, 1], saying: "5 of 5 nodes alive")
            _ = try await stormo("kv put kept seven")

            // One run replaces a reinstalled host, restarts the others for a setting, and gives one of them a second node.
            try await shell("systemctl stop 'stormo-*'; rm -r /var/lib/stormo /var/lib/stormo-2", on: 2)
            let setting = "set STORMO_NODE_SLOW_REQUEST=300ms"
            try await install(
                [2, 2, 2], setting: setting, saying: "m2: replaces the lost nodes of m2", "m1 can be stopped",
                "m1: restarted stormo-node stormo-node@2", "m3: joins the ring", "6 of 6 nodes alive")
            #expect(try await stormo("doctor").contains("6 of 6 work, on 3 hosts"))

            if TestLength.isLong {
                try await install([2, 2, 2], setting: setting, saying: "nothing had to be changed")
                try await shell("systemctl stop stormo-node@2; rm -r /var/lib/stormo-2", on: 3)
                try await install(
                    [2, 2, 2], saying: "m3: replaces the lost nodes of m3", "m3: restarted", "6 of 6 nodes alive")
            }
            #expect(try await stormo("kv get kept").contains("seven"))
        }
    }
}
