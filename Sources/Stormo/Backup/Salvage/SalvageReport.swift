import CommandKit
import Wire

/// The directories that a salvage has read, and the data that its backup may lack.
struct SalvageReport {
    struct Node: Encodable, Sendable, Hashable {
        let name: String
        let directory: String
        /// The time of the newest key or record in the directory (RFC 3339); nil if it has none.
        let lastWrite: String?
    }

    /// Warnings that are listed; further ones are only counted.
    private static let warningsMax = 1_000

    var nodes: [Node] = []
    private var listed: [String] = []
    private var unlisted = 0

    mutating func warn(_ text: String) {
        if listed.count < Self.warningsMax { listed.append(text) } else { unlisted += 1 }
    }

    var warnings: [String] { listed + (unlisted > 0 ? ["\(unlisted) more warnings are not listed"] : []) }

    var lines: [String] {
        let read = nodes.map { "read \($0.name) from \($0.directory), last write \($0.lastWrite ?? "unknown")" }
        let limit = "writes that the cluster acknowledged after these nodes stopped are not in the backup"
        return (read + warnings.map { "warning: \($0)" } + [limit]).map { PrintedBytes.line(Array($0.utf8)) }
    }
}

/// Why data directories cannot be salvaged.
enum SalvageError: Error, Hashable, Sendable, CustomStringConvertible {
    case notDataDirectory(String)
    case neverJoined(String)
    case running(String)
    case differentClusters(String, String)
    case destinationInside(destination: String, directory: String)
    case unreadable(String, reason: String)

    var description: String {
        switch self {
        case .notDataDirectory(let path): "\(path) is not a node's data directory: it has no file IDENTITY"
        case .neverJoined(let path): "the node of \(path) never joined a cluster, so it holds no data: leave it out"
        case .running(let path):
            "a node is running in \(path): stop it first, or use 'stormo backup save' if the cluster has a quorum"
        case .differentClusters(let first, let second):
            "\(first) and \(second) belong to different clusters: name the directories of one cluster only"
        case .destinationInside(let destination, let directory):
            "\(destination) is inside the data directory \(directory), which must not change: choose another place with --to"
        case .unreadable(let path, let reason):
            "\(path) cannot be read: \(reason); salvage the other directories without it"
        }
    }
}
