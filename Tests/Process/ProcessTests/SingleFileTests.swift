import Foundation
import Testing

extension ProcessTests {
    /// The Makefile appends the pages to the program, so this suite needs its build.
    @Suite(.enabled(if: getenv("STORMO_BINARY") != nil, "a build of the Makefile is needed"))
    struct SingleFileTests {
        @Test(arguments: [false, true])
        func `a copy of the program alone serves its pages, unless a folder overrides them`(overrides: Bool)
            async throws
        {
            try await TestCluster.with(nodes: 1) { cluster, _ in
                let folder = try TestDirectory()
                let copy = "\(cluster.directory.path)/stormo"
                try FileManager.default.copyItem(atPath: StormoProcess.binary, toPath: copy)
                try "a page of one's own".write(
                    toFile: "\(folder.path)/cluster.html", atomically: false, encoding: .utf8)
                var place = try NodePlace.loopback(1)[0]
                // The launcher's first argument is the original program.
                place.launcher = ["/bin/sh", "-c", "exec \(copy) \"$@\""]
                if overrides { place.environment = ["STORMO_GATEWAY_WEB": folder.path] }
                try await cluster.waitUntilReady(try cluster.startGateway(place), at: place)
                let page = try await cluster.http(place).call("GET", "/dashboard/cluster")
                #expect(page.status == 200 && page.text.contains(overrides ? "one's own" : "<html"), "\(page)")
                withExtendedLifetime(folder) {}
            }
        }
    }
}
