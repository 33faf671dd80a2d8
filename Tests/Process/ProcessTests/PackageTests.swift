import Foundation
import Testing

@testable import Stormo

extension ProcessTests {
    /// What `make dist` makes, as far as it can be judged without installing it.
    @Suite struct PackageTests {
        private static let isPossible =
            FileManager.default.isExecutableFile(atPath: "/usr/bin/dpkg-deb") && getenv("STORMO_BINARY") != nil

        private func run(_ command: [String], in directory: TestDirectory) async throws -> String {
            let process = try StormoProcess(
                "tool", command: command, environment: InstalledHosts.buildEnvironment,
                log: directory.newPath("tool.log"))
            #expect(try await process.waitForExit(within: 120) == .code(0), "\(command): \(process.logTail())")
            return process.log
        }

        @Test(.enabled(if: isPossible, "a release build and Debian's tools are needed"))
        func `the package is complete, and its program needs nothing but the C library`() async throws {
            let directory = try TestDirectory()
            let built = directory.newPath("packages")
            _ = try await run(
                ["/bin/bash", "\(Project.root)/deploy/dist.sh", StormoProcess.binary, built], in: directory)
            let sums = try await run(["/bin/sh", "-c", "cd \(built) && sha256sum --check SHA256SUMS"], in: directory)
            #expect(sums.ranges(of: ": OK").count == 3, "\(sums)")
            let file = try #require(
                try FileManager.default.contentsOfDirectory(atPath: built).first { $0.hasSuffix(".deb") })
            let size = try #require(
                try FileManager.default.attributesOfItem(atPath: "\(built)/\(file)")[.size] as? Int)
            #expect(size < 40 << 20)
            let root = directory.newPath("root")
            _ = try await run(["/usr/bin/dpkg-deb", "-x", "\(built)/\(file)", root], in: directory)
            _ = try await run(["/bin/sh", "-c", "cmp \(built)/stormo_*_linux_* \(root)/usr/bin/stormo"], in: directory)
            for path in [
                "etc/stormo/stormo.yaml", "lib/systemd/system/stormo-node.service", "usr/share/man/man1/stormo.1.gz",
                "usr/share/bash-completion/completions/stormo",
            ] {
                #expect(FileManager.default.fileExists(atPath: "\(root)/\(path)"), "\(path)")
            }
            let control = try await run(["/usr/bin/dpkg-deb", "--field", "\(built)/\(file)"], in: directory)
            #expect(control.contains("ca-certificates, tzdata") && !control.contains("Homepage"), "\(control)")
            let terms = try String(contentsOfFile: "\(root)/usr/share/doc/stormo/copyright", encoding: .utf8)
            for text in [
                "Runtime Library Exception", "Unicode, Inc.", "The SwiftNIO Project", "The BoringSSL Authors",
                "Fedor Indutny", "WIDE Project", "Kirill Simonov", "Yann Collet", "Hipp",
                "Jason Evans", "--- OpenSSL", "--- Leaflet", "--- Chart.js", "--- swift-http-types: NOTICE",
            ] {
                #expect(terms.contains(text), "\(text)")
            }
            let libraries = try await run(["/usr/bin/ldd", "\(root)/usr/bin/stormo"], in: directory)
            let others = libraries.split(separator: "\n").filter { line in
                !["linux-vdso", "ld-linux", "libc.so", "libm.so", "libgcc_s", "libstdc++"].contains {
                    line.contains($0)
                }
            }
            #expect(others.isEmpty)
            // Otherwise the C library has a heap of its own, and the program frees what came from there.
            let exported = try await run(
                ["/bin/sh", "-c", "nm -D \(root)/usr/bin/stormo | grep -E ' T (malloc|free)$'"], in: directory)
            #expect(exported.split(separator: "\n").count == 2)
            // A backtrace needs the names of the functions that are not exported too.
            let named = try await run(
                ["/bin/sh", "-c", "nm \(root)/usr/bin/stormo | grep -c ' t .s8NodeCore'"], in: directory)
            #expect(try #require(Int(named.filter(\.isNumber))) > 1_000)

            // The pages are in it, with the libraries that they load.
            let port = try FreePorts.take(1)[0]
            let gateway = try StormoProcess(
                "gateway",
                command: [
                    "\(root)/usr/bin/stormo", "gateway", "--listen", "127.0.0.1:\(port)", "--seeds", "127.0.0.1:1",
                    "--leaflet", "/nonexistent", "--chart", "/nonexistent",
                ], log: directory.newPath("gateway.log"))
            for path in [
                "/web/fleet.js", "/lib/leaflet/leaflet.min.js", "/lib/leaflet/leaflet.css",
                "/lib/chart.js/chart.min.js",
            ] {
                try await eventually("the package brings \(path)", [gateway]) {
                    try await HTTPCaller(port: port).call("GET", path).status == 200
                }
            }
        }

        @Test(.enabled(if: isPossible, "a release build and Debian's tools are needed"))
        func `no package is built while a licence is missing`() async throws {
            let directory = try TestDirectory()
            let built = directory.newPath("packages")
            let build = try StormoProcess(
                "build.sh",
                command: ["/bin/bash", "\(Project.root)/deploy/deb/build.sh", StormoProcess.binary, "1.2.3", built],
                environment: InstalledHosts.buildEnvironment.merging(["STORMO_CHECKOUTS": directory.newPath("none")]) {
                    $1
                },
                log: directory.newPath("build.log"))
            #expect(try await build.waitForExit(within: 120) == .code(1))
            #expect(build.log.contains("the licence of hdrhistogram-swift is missing"), "\(build.log)")
            #expect(!FileManager.default.fileExists(atPath: built))
        }

        @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/systemd-analyze")))
        func `services may do little more than they need`() async throws {
            let directory = try TestDirectory()
            let units = "\(Project.root)/deploy/systemd"
            for unit in try FileManager.default.contentsOfDirectory(atPath: units) {
                // The threshold is ten times the exposure level; above it the command fails.
                _ = try await run(
                    ["/usr/bin/systemd-analyze", "security", "--offline=true", "--threshold=20", "\(units)/\(unit)"],
                    in: directory)
            }
        }

        @Test func `every service may raise the priority of its threads`() throws {
            let units = "\(Project.root)/deploy/systemd"
            for unit in try FileManager.default.contentsOfDirectory(atPath: units) {
                #expect(
                    try String(contentsOfFile: "\(units)/\(unit)", encoding: .utf8).contains("\nLimitNICE=-5\n"),
                    "\(unit)")
            }
        }

        @Test func `a service manager hears that a node is ready, works, and stops`() async throws {
            let directory = try TestDirectory()
            let manager = try NotifySocket(path: directory.newPath("notify"))
            let port = try FreePorts.take(1)[0]
            let node = try StormoProcess(
                "n1",
                [
                    "node", "--name", "n1", "--listen", "127.0.0.1:\(port)", "--seeds", "127.0.0.1:\(port)", "--data",
                    directory.newPath("data"), "--bootstrap-expect", "1",
                ],
                environment: ["NOTIFY_SOCKET": manager.path, "WATCHDOG_USEC": "200000"], log: directory.newPath("log"))
            #expect(manager.next() == "READY=1", "\(node.logTail())")
            #expect(manager.next() == "WATCHDOG=1")
            #expect(manager.next() == "WATCHDOG=1")
            node.signal(SIGTERM)
            var last = manager.next()
            while last == "WATCHDOG=1" { last = manager.next() }
            #expect(last == "STOPPING=1")
            #expect(try await node.waitForExit(within: 30) == .code(0))
        }
    }
}

/// The side of sd_notify(3) that a service manager has.
private final class NotifySocket {
    let path: String
    private let descriptor: Int32

    init(path: String) throws {
        self.path = path
        descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue), 0)
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8.prefix($0.count - 1)) }
        let isBound = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size)) == 0
            }
        }
        try #require(isBound)
        var patience = timeval(tv_sec: 30, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &patience, socklen_t(MemoryLayout<timeval>.size))
    }

    deinit { close(descriptor) }

    /// The next line; nil when none comes in time.
    func next() -> String? {
        var buffer = [UInt8](repeating: 0, count: 256)
        let count = recv(descriptor, &buffer, buffer.count, 0)
        return count > 0 ? String(decoding: buffer[..<count], as: UTF8.self) : nil
    }
}
