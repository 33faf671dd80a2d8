import Settings
import Testing

@testable import Stormo

@Suite struct MemoryLimitTests {
    private static let version2 = "30 24 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw\n"

    private func limit(groups: String, mounts: String = version2, _ files: [String: String]) -> Int? {
        MemoryLimit.ofControlGroups { ["/proc/self/cgroup": groups, "/proc/self/mountinfo": mounts][$0] ?? files[$0] }
    }

    @Test func `the lowest limit of a group and its ancestors counts`() {
        let files = ["/cg/a/b/memory.max": "max\n", "/cg/a/memory.max": "700\n", "/cg/c/memory.high": "500\n"]
        #expect(limit(groups: "0::/a/b\n", files) == 700)
        #expect(limit(groups: "0::/c\n", files) == 500)
        #expect(limit(groups: "0::/d\n", files) == nil)
        #expect(limit(groups: "0::/\n", ["/cg/memory.max": "300\n"]) == 300)
    }

    @Test func `a container of version 1 sees its own group at the top`() {
        let mounts = Self.version2 + "31 24 0:27 /docker/x /my\\040cg ro - cgroup cgroup rw,memory\n"
        let files = [
            "/my cg/memory.limit_in_bytes": "600\n", "/my cg/y/memory.limit_in_bytes": "9223372036854771712\n",
        ]
        #expect(limit(groups: "4:cpu:/z\n3:memory:/docker/x/y\n0::/\n", mounts: mounts, files) == 600)
        #expect(limit(groups: "3:memory:/other\n", mounts: mounts, files) == nil)
    }

    @Test(arguments: ["", "nonsense", "0::/../elsewhere"]) func `an unknown group has no limit`(groups: String) {
        #expect(limit(groups: groups, mounts: "- -\n" + Self.version2, ["/cg/memory.max": "300\n"]) == nil)
    }

    @Test func `a limit lowers the default, and never a given budget`() throws {
        func mebibytes(limit: Int, _ environment: [String: String] = [:]) throws -> Int {
            let definitions = [NodeSettings.memory.definition]
            return try ResolvedSettings(definitions, catalogue: definitions, flags: [:], environment: environment)
                .memoryBudget(NodeSettings.memory, limit: limit << 20) >> 20
        }
        #expect(try [100, 512, 1_500, 1 << 20].map { try mebibytes(limit: $0) } == [256, 256, 750, 1_024])
        #expect(try mebibytes(limit: 512, ["STORMO_NODE_MEMORY": "1GiB"]) == 1_024)
    }
}
