import ArgumentParser
import Certificates
import CommandKit
import Settings
import StormoClient
import Wire
import WireTransport

/// `stormo cert revoke`.
struct CertRevokeCommand: AsyncParsableCommand {
    private struct Refusal: Error, CustomStringConvertible {
        let description: String
    }

    private struct Revoked: Encodable, Sendable {
        let name: String
        let serialNumber: String
    }

    static let configuration = CommandConfiguration(
        commandName: "revoke", abstract: "Make the nodes refuse a certificate, and close its connections.",
        discussion: """
            It cannot be undone. The certificate of a living node, and the one that this command uses, are refused: renew and \
            copy them first.

              stormo cert revoke ada
              stormo cert renew node1 && scp node1/* node1:/etc/stormo/tls/
              stormo cert revoke node1 --keep-newest
            """)

    @Argument(help: "A name, for all of its certificates; or a certificate's directory, file or serial number.")
    var name: String
    @Flag(help: "Spare the newest certificate of the name.") var keepNewest = false
    @OptionGroup var authority: CertCommand.Authority
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        let entries = Array(try named().dropLast(keepNewest ? 1 : 0))
        guard !entries.isEmpty else { throw Refusal(description: "'\(name)' has only one certificate: renew it first") }
        let session = try ClientSession(flags, name: "cert revoke \(name)")
        guard let own = session.configuration.credentials.current.tls?.certificate else {
            throw ConfigurationError.refused("revoking needs a certificate of its own: give --tls DIRECTORY")
        }
        guard !entries.contains(where: { $0.serialNumber == own.serialNumber }) else {
            throw Refusal(
                description:
                    "this command uses that certificate, and could be the last one that can: use another with --tls")
        }
        try await session.run { client in
            try await Self.refuseLivingNodes(among: entries, in: client)
            try await Self.store(entries, in: client)
        }
        let revoked = entries.map { Revoked(name: $0.name, serialNumber: $0.serialNumber) }
        format.print(
            revoked, items: revoked,
            lines: revoked.map { "revoked: \($0.serialNumber)" + ($0.name.isEmpty ? "" : " of \($0.name)") })
    }

    /// The certificates that the argument means, the newest last.
    private func named() throws -> [CertificateList.Entry] {
        let directory = authority.directory(for: flags)
        let issued = try directory.issued().entries
        let wanted = CertificateList.Entry(serialNumber: "", name: name).name
        var found = CertificateList()
        found.add(issued.filter { $0.name == wanted })
        if let file = ["\(name)/\(TLSIdentity.certificateFile)", name].first(where: Files.exists) {
            let entry = CertificateList.Entry(try CertificateFile.read(file)[0])
            // To spare the newest, its elders must be known too.
            if keepNewest { found.add(issued.filter { $0.name == entry.name }) }
            found.add([entry])
        }
        guard found.entries.isEmpty else { return found.entries }
        // A short word could be a mistyped name.
        guard let serial = CertificateList.serialNumber(name), serial.count >= 16 else {
            throw ConfigurationError.refused(
                "the authority in \(directory.path) lists no certificate of '\(name)': give --authority-dir, the certificate's file, or its serial number from the audit log"
            )
        }
        return [issued.first { $0.serialNumber == serial } ?? CertificateList.Entry(serialNumber: serial)]
    }

    private static func refuseLivingNodes(among entries: [CertificateList.Entry], in client: StormoClient) async throws
    {
        let reports = await client.fromNodes { client, node throws(ClientError) in try await client.about(node) }
        guard let cluster = client.cluster else { throw ClientError.unreachable("no node has answered yet") }
        for member in cluster.ringMembers {
            guard let report = reports[member.id] else {
                guard cluster.state(of: member.id) == .alive else { continue }
                throw Refusal(description: "\(member.name) is alive, but did not name its certificate: try again")
            }
            let serial = report.settings.first { $0.name == CertificateList.serialSetting }?.value
            guard entries.contains(where: { $0.serialNumber == serial }) else { continue }
            throw Refusal(
                description:
                    "the living node \(member.name) uses that certificate: renew it, copy it there and give --keep-newest; or stop the node"
            )
        }
    }

    private static func store(_ entries: [CertificateList.Entry], in client: StormoClient) async throws {
        let update = try await client.update(CertificateList.revokedKey) { present in
            var list = CertificateList(present?.value ?? [])
            list.removeExpired(nowMs: Int64(client.timeOfDayMs))
            list.add(entries)
            return list.entries.count <= CertificateList.revokedMax ? .set(list.bytes) : .keep
        }
        guard update.isChanged else {
            throw Refusal(
                description:
                    "at most \(CertificateList.revokedMax) certificates can be revoked: replace the authority with 'stormo cert renew --authority'"
            )
        }
    }
}
