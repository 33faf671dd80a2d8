import Foundation
import StormoClient
import WireTransport

@testable import CommandKit
@testable import Stormo

/// Hosts of a virtual network with files and an sshd of their own, on which `deploy/hosts/install.sh` installs a cluster.
final class InstalledHosts: Sendable {
    /// Why this machine gives none; nil when it does.
    static let obstacle: String? = {
        if let obstacle = VirtualNetwork.obstacle { return obstacle }
        guard getenv("STORMO_BINARY") != nil else { return "a release build is needed" }
        for tool in ["/usr/sbin/sshd", "/usr/bin/ssh", "/usr/bin/dpkg-deb", "/usr/bin/openssl"]
        where access(tool, X_OK) != 0 { return "\(tool) is missing" }
        return nil
    }()

    /// `build.sh` finds the toolchain's licence by the `swiftc` on this process's path.
    static let buildEnvironment = ["PATH": ProcessInfo.processInfo.environment["PATH"] ?? ""]

    let network: VirtualNetwork
    private let directory: TestDirectory
    private let keyPath: String
    private let sshd: [StormoProcess]

    /// Makes so many hosts on which nothing is installed.
    init(_ count: Int, in directory: TestDirectory) async throws {
        self.directory = directory
        network = try await VirtualNetwork(hosts: count, in: directory)
        keyPath = directory.newPath("key")
        try await runCommand(["/usr/bin/ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", keyPath], in: directory)
        var sshd: [StormoProcess] = []
        for (index, host) in network.hosts.enumerated() {
            sshd.append(
                try StormoProcess(
                    "sshd \(index + 1)",
                    command: host.launcher + [
                        "\(Project.root)/Tests/Process/ProcessTests/Hosts/host.sh", directory.newPath("host"), "\(keyPath).pub",
                    ], log: directory.newPath("sshd.log")))
        }
        self.sshd = sshd
        for index in 1...count {
            try await eventually("host \(index) lets us in", sshd) { try await shell("true", on: index).code == 0 }
        }
    }

    private var options: [String] {
        [
            "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR", "-o",
            "ConnectTimeout=5", "-i", keyPath, "-l", "root",
        ]
    }

    /// Runs a line of shell on a host, counted from 1.
    func shell(_ line: String, on host: Int) async throws -> (code: Int32, output: String) {
        try await run(["/usr/bin/ssh"] + options + [network.address(host), line], within: 60)
    }

    /// Makes a package of the release build.
    func package(version: String) async throws -> String {
        let path = directory.newPath("packages")
        let made = try await run(
            ["/bin/bash", "\(Project.root)/deploy/deb/build.sh", StormoProcess.binary, version, path], within: 120,
            environment: Self.buildEnvironment)
        guard made.code == 0, let file = try Files.names(in: path).first else {
            throw WaitedInVain(description: made.output)
        }
        return "\(path)/\(file)"
    }

    /// Makes a package whose program ends at once.
    func brokenPackage(version: String) async throws -> String {
        let (whole, folder) = (try await package(version: version), directory.newPath("broken"))
        let line = """
            dpkg-deb -R \(whole) \(folder) && printf '#!/bin/sh\nexit 1\n' > \(folder)/usr/bin/stormo && \
            dpkg-deb --root-owner-group -b -Zxz -z1 \(folder) \(folder).deb
            """
        let made = try await run(["/bin/bash", "-c", line], within: 120)
        guard made.code == 0 else { throw WaitedInVain(description: made.output) }
        return "\(folder).deb"
    }

    /// Runs `install.sh`.
    func install(_ arguments: String...) async throws -> (code: Int32, output: String) {
        try await run(
            ["/bin/bash", "\(Project.root)/deploy/hosts/install.sh"] + arguments, within: 240,
            environment: ["STORMO": StormoProcess.binary, "SSH_OPTIONS": options.joined(separator: " ")])
    }

    private func run(
        _ command: [String], within seconds: Double, environment: [String: String] = [:]
    ) async throws -> (code: Int32, output: String) {
        let process = try StormoProcess(
            command[0], command: command, environment: environment, log: directory.newPath("command.log"))
        guard case .code(let code) = try await process.waitForExit(within: seconds) else { return (-1, process.log) }
        return (code, process.log)
    }
}
