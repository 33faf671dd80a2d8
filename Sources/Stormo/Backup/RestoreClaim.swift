import Certificates
import Diagnosis
import StormoClient
import Wire
import WireTransport

/// Decides whether a whole restore may write to a cluster, and marks the cluster as being restored.
struct RestoreClaim {
    /// Holds the version of the mark and the fingerprint of its backup. The mark holds only the folder's name, which earlier releases read.
    private static let fingerprintKey = SystemKeys.backup.key("restoring")

    let client: StormoClient
    let entry: BackupFolder.Entry

    /// Throws before any data is written. Returns whether an interrupted restore of the same backup goes on.
    func acquire() async throws -> Bool {
        try await refuseRevokedAccess()
        let found = try await client.get(UnfinishedRestore.key)
        if found == nil {
            if let data = try await client.exampleOfData() { throw BackupError.notEmpty("the cluster has \(data)") }
            _ = try await client.compareAndSet(UnfinishedRestore.key, Array(entry.name.utf8), if: .absent)
        }
        guard let mark = try await client.get(UnfinishedRestore.key) else {
            throw BackupError.notEmpty("another restore has just ended")
        }
        let (name, version) = (String(decoding: mark.value, as: UTF8.self), Array("\(mark.version) ".utf8))
        let own = version + entry.manifest.fingerprint.utf8
        // The mark of an earlier release has no fingerprint, so its name must do.
        if name == entry.name {
            _ = try await client.update(Self.fingerprintKey) {
                $0?.value.starts(with: version) == true ? .keep : .set(own)
            }
        }
        guard try await client.get(Self.fingerprintKey)?.value == own else { throw BackupError.otherRestore(name) }
        return found != nil
    }

    /// The nodes put the backup's revocations in force within seconds, and for good.
    private func refuseRevokedAccess() async throws {
        guard let own = client.configuration.credentials.current.tls?.certificate,
            let saved = try SavedKeys(in: entry, under: [CertificateList.revokedKey.bytes]).next()
        else { return }
        let revoked = Set(CertificateList(saved.value).entries.map(\.serialNumber))
        let reports = await client.fromNodes { client, node throws(ClientError) in try await client.about(node) }
        let nodes = (client.cluster?.ringMembers ?? []).filter { member in
            reports[member.id]?.settings.contains {
                $0.name == CertificateList.serialSetting && revoked.contains($0.value)
            } == true
        }
        let users =
            (revoked.contains(own.serialNumber) ? ["this command ('\(own.name)')"] : []) + nodes.map(\.name).sorted()
        guard users.isEmpty else { throw BackupError.revokesAccess(users) }
    }
}

extension BackupManifest {
    /// Is the same for every copy of a backup, whatever its folder is called.
    fileprivate var fingerprint: String {
        Hex.fixed(XXH64.hash(Array("\(owner) \(startedMs) \(finishedMs) \(parts.map(\.checksum).joined())".utf8)))
    }
}
