package import Settings
import WireTransport

/// A folder with the cluster secret in `secret`, and a certificate beside it or in a subfolder.
package enum CredentialFolder {
    /// Where the certificate is in a folder of `stormo cert`, in `/etc/stormo`, and in the folder beside an inventory.
    private static let certificatePlaces = ["", "/tls", "/hosts/admin"]

    /// The settings that name the folder's files. Throws when it has no certificate, so that a missing file never turns TLS off.
    package static func entries(path: String) throws(ConfigurationError) -> [String: FileValue] {
        guard !path.isEmpty else { throw .refused("the path of the folder of credentials is empty") }
        // The files are read again later, when the process may have another working directory.
        let folder = Files.absolute(path)
        do { _ = try Files.names(in: folder) } catch { throw .refused("folder of credentials \(error)") }
        let certificates = certificatePlaces.map { "\(folder)\($0)/\(TLSIdentity.certificateFile)" }
        guard let found = certificates.firstIndex(where: Files.exists) else {
            throw .refused(
                "found no certificate at \(certificates.joined(separator: " or ")): 'stormo cert client' makes one")
        }
        return [
            CommonSettings.tls.definition.key: folder + certificatePlaces[found],
            CommonSettings.secretFile.definition.key: "\(folder)/secret",
            CommonSettings.acceptedSecretFile.definition.key: "\(folder)/secret.accepted",
        ].mapValues { FileValue(text: $0, place: folder) }
    }
}
