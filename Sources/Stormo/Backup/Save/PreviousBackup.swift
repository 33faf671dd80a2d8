import CommandKit
import Synchronization

/// The backup whose files a new one may link. Folders share a file for long, so each is verified first.
final class PreviousBackup: Sendable {
    /// The damaged files that a report names.
    private static let reportedMax = 20

    let entry: BackupFolder.Entry
    private let partsByContent: [String: BackupManifest.Part]
    /// The files that were read, each with what is wrong with it.
    private let findings = Mutex<[String: String?]>([:])

    init(_ entry: BackupFolder.Entry) {
        self.entry = entry
        partsByContent = Dictionary(entry.manifest.parts.map { ($0.identity, $0) }) { first, _ in first }
    }

    /// The path of an intact file that has the content of `part`.
    func path(ofIntact part: BackupManifest.Part) -> String? {
        guard let own = partsByContent[part.identity], damage(of: own) == nil else { return nil }
        return "\(entry.path)/\(own.file)"
    }

    /// Verifies the remaining files too, and returns a warning for each damaged one.
    func damageReport(in folder: BackupFolder) throws -> [String] {
        let damaged = try entry.manifest.parts.compactMap { part in
            try Task.checkCancellation()
            return damage(of: part).map { (part: part, finding: $0) }
        }
        guard !damaged.isEmpty else { return [] }
        let spoiled = spoiledBackups(by: damaged.map(\.part), in: folder)
        func names(_ parts: some Sequence<BackupManifest.Part>) -> String {
            Set(parts.flatMap { spoiled[$0.file] ?? [] } + [entry.name]).sorted().joined(separator: ", ")
        }
        let rest = damaged.dropFirst(Self.reportedMax).map(\.part)
        return damaged.prefix(Self.reportedMax).map {
            "\(entry.path)/\($0.part.file) is damaged (\($0.finding)); new backups do not use it, but it spoils \(names([$0.part]))"
        } + (rest.isEmpty ? [] : ["the other damaged files (\(rest.count)) spoil \(names(rest))"])
    }

    /// The names of the backups that link each of the files.
    private func spoiledBackups(by parts: [BackupManifest.Part], in folder: BackupFolder) -> [String: [String]] {
        let byContent = Dictionary(grouping: parts, by: \.identity)
        var names: [String: [String]] = [:]
        for other in folder.readableEntries() {
            for link in other.manifest.parts {
                for part in byContent[link.identity] ?? []
                where Files.areLinked("\(other.path)/\(link.file)", "\(entry.path)/\(part.file)") {
                    names[part.file, default: []].append(other.name)
                }
            }
        }
        return names
    }

    private func damage(of part: BackupManifest.Part) -> String? {
        if let known = findings.withLock({ $0[part.file] }) { return known }
        var finding: String?
        do { _ = try entry.read(part) } catch .damaged(_, let found) { finding = found } catch { finding = "\(error)" }
        findings.withLock { $0[part.file] = .some(finding) }
        return finding
    }
}

extension BackupManifest.Part {
    fileprivate var identity: String { "\(bytes) \(checksum)" }
}
