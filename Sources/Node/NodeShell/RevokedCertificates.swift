import Certificates
import FoundationEssentials
import NodeCore
import Wire
import WireTransport

/// A node's copy of the cluster's revoked certificates. It only grows, and a file keeps it, so it applies without a quorum too.
struct RevokedCertificates {
    /// The channel of the node's own reads of the list. Connections are numbered from 1.
    static let channel = ChannelID(0)
    private static let pauseMs: UInt64 = 1_000

    private let path: String
    private let credentials: Credentials
    private var list: CertificateList
    private var version: Ballot?
    private var nextReadMs: UInt64 = 0
    private var reads: UInt32 = 0

    /// Puts the copy in the data directory in force.
    init(directory: String, credentials: Credentials) {
        path = "\(directory)/revoked-certificates"
        self.credentials = credentials
        list = CertificateList(FileManager.default.contents(atPath: path).map(Array.init) ?? [])
        credentials.revoke(serialNumbers: list.entries.map(\.serialNumber))
    }

    /// Returns the id for a read of the cluster's list, if one is due.
    mutating func beginRead(nowMs: UInt64) -> RequestID? {
        guard nowMs >= nextReadMs else { return nil }
        nextReadMs = nowMs + Self.pauseMs
        reads = reads % (.max - 1) + 1
        return credentials.current.tls == nil ? nil : RequestID(reads)
    }

    /// Puts the response to a read in force, and returns the lines for the log.
    mutating func apply(_ response: Message) -> [String] {
        guard case .readAnswer(let answer) = response, let cell = answer.cell, cell.version != version,
            let bytes = cell.value(atMs: 0)
        else { return [] }
        version = cell.version
        let added = list.add(Array(CertificateList(bytes).entries.prefix(CertificateList.revokedMax)))
        guard !added.isEmpty else { return [] }
        credentials.revoke(serialNumbers: added.map(\.serialNumber))
        var lines = ["refuses \(added.count) newly revoked certificate\(added.count == 1 ? "" : "s")"]
        do { try Data(list.bytes).write(to: URL(filePath: path), options: .atomic) } catch {
            lines.append("cannot write \(path), so after a restart it needs a quorum to know them: \(error)")
        }
        return lines
    }
}
