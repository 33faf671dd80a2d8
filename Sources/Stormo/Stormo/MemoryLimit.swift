import CommandKit
import Glibc
import Settings

/// The memory that the system grants this process.
enum MemoryLimit {
    /// The least budget that the settings accept. Its shares still hold the largest request.
    private static let budgetBytesMin = 256 << 20
    private static let fileBytesMax = 4 << 20

    /// The lowest limit of the process and of its control groups, in bytes. Without any it is huge.
    static var current: Int {
        let ofProcess = [RLIMIT_DATA, RLIMIT_AS].map { resource in
            var limits = rlimit()
            return getrlimit(__rlimit_resource_t(resource.rawValue), &limits) == 0
                ? Int(clamping: limits.rlim_cur) : .max
        }
        let ofGroups = ofControlGroups { path in
            (try? Files.read(path, bytesMax: fileBytesMax)).map { String(decoding: $0, as: UTF8.self) }
        }
        return ofProcess.reduce(ofGroups ?? .max, min)
    }

    /// Lowers a default to half of the limit. The other half is for what no budget counts, such as stacks and the page cache.
    static func budget(default bytes: Int, limit: Int) -> Int { min(bytes, max(budgetBytesMin, limit / 2)) }

    /// Returns the lowest limit of the process's control group and its visible ancestors, in cgroup v1 and v2.
    static func ofControlGroups(read: (String) -> String?) -> Int? {
        let mounts = (read("/proc/self/mountinfo") ?? "").split(separator: "\n").compactMap(Mount.init)
        let files = (read("/proc/self/cgroup") ?? "").split(separator: "\n").flatMap { line -> [String] in
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3, fields[1].isEmpty || fields[1].split(separator: ",").contains("memory") else {
                return []
            }
            return mounts.filter { $0.isVersion2 == fields[1].isEmpty }.flatMap { $0.limitFiles(ofGroup: fields[2]) }
        }
        return files.compactMap { read($0).flatMap { Int($0.prefix(while: \.isNumber)) } }.min()
    }

    /// A mounted hierarchy that may limit memory.
    private struct Mount {
        let isVersion2: Bool
        /// The group that the mount shows as its top, which in a container is often the container's own.
        private let root: [Substring]
        private let folder: Substring

        /// Parses a line of proc_pid_mountinfo(5), and returns nil for other mounts.
        init?(_ line: Substring) {
            let fields = line.split(separator: " ")
            guard let dash = fields.firstIndex(of: "-"), dash >= 5, dash + 3 < fields.count else { return nil }
            func unescaped(_ path: Substring) -> Substring {
                path.replacing("\\040", with: " ").replacing("\\134", with: "\\")
            }
            (root, folder) = (unescaped(fields[3]).split(separator: "/"), unescaped(fields[4]))
            isVersion2 = fields[dash + 1] == "cgroup2"
            guard
                isVersion2 || fields[dash + 1] == "cgroup" && fields[dash + 3].split(separator: ",").contains("memory")
            else { return nil }
        }

        func limitFiles(ofGroup path: Substring) -> [String] {
            let group = path.split(separator: "/")
            guard group.starts(with: root), !group.dropFirst(root.count).contains("..") else { return [] }
            let names = isVersion2 ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"]
            return (root.count...group.count).flatMap { depth in
                let level = ([folder] + group[root.count..<depth]).joined(separator: "/")
                return names.map { "\(level)/\($0)" }
            }
        }
    }
}

extension ResolvedSettings {
    /// Returns a memory budget as it was given, or else its default within `limit`.
    func memoryBudget(_ setting: Setting<Int>, limit: Int = MemoryLimit.current) throws(ConfigurationError) -> Int {
        if let bytes = try given(setting) { return bytes }
        return MemoryLimit.budget(default: try value(setting), limit: limit)
    }
}
