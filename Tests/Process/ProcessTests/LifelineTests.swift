import Foundation
import Glibc
import Testing

@testable import Stormo

extension ProcessTests {
    /// A supervised process whose supervisor has ended.
    @Suite struct LifelineTests {
        @Test func `a signal does not shorten the time that a process has to stop`() async throws {
            let directory = try TestDirectory()
            let pipe = directory.newPath("lifeline")
            try #require(mkfifo(pipe, 0o600) == 0)
            let supervisorsEnd = open(pipe, O_RDWR | O_CLOEXEC)
            let port = try FreePorts.take(1)[0]
            let gateway = try StormoProcess(
                "gateway", ["gateway", "--listen", "127.0.0.1:\(port)", "--seeds", "127.0.0.1:1", "--drain", "2s"],
                log: directory.newPath("gateway.log"),
                launcher: ["/usr/bin/env", "--ignore-signal=HUP", "/bin/sh", "-c", #"exec "$@" < "$0""#, pipe])
            do {
                defer { close(supervisorsEnd) }
                try await eventually("the gateway listens", [gateway]) {
                    try await HTTPCaller(port: port).call("GET", "/ready").status == 503
                }
            }
            var round = 0
            try await eventually("the gateway has ended") {
                // The kernel prefers the thread that a signal is addressed to. It merges signals that are sent together.
                let threads = (try? FileManager.default.contentsOfDirectory(atPath: "/proc/\(gateway.pid)/task")) ?? []
                if !threads.isEmpty, let thread = pid_t(threads[round % threads.count]) { kill(thread, SIGHUP) }
                round += 1
                return gateway.exit != nil
            }
            #expect(gateway.exit == .code(0), "\(gateway.logTail())")
        }
    }
}
