import Certificates
import Glibc
package import Logging
package import Settings
import Wire
package import WireTransport

/// The files that a process's credentials are in, as the settings name them.
package struct CredentialFiles: Sendable {
    package let settings: ResolvedSettings
    /// The file of the secret if the settings name none, as in the data directory of `stormo up`.
    private let defaultSecretPath: String?
    /// A secret that cannot be read a second time.
    private var pipedSecret: [UInt8]?
    /// Whether the process has already told its user of ``exposedSecrets(otherKey:)``.
    private var hasWarned = false

    package init(_ settings: ResolvedSettings, defaultSecretPath: String? = nil) {
        self.settings = settings
        self.defaultSecretPath = defaultSecretPath
    }

    /// The files from which a command renews the `contents` that it has read and checked at its start. A secret from a pipe or a
    /// terminal stays as it is, because another read would block or take the command's input.
    package func renewing(_ contents: Credentials.Contents) -> CredentialFiles {
        var files = self
        files.hasWarned = true
        var found = stat()
        if let path = try? settings.optional(CommonSettings.secretFile), stat(path, &found) == 0,
            found.st_mode & S_IFMT != S_IFREG
        {
            files.pipedSecret = contents.secrets.first
        }
        return files
    }

    private func clusterSecret() throws(ConfigurationError) -> [UInt8]? {
        if let pipedSecret { return pipedSecret }
        if let given = try ClusterSecret.load(settings) { return given }
        guard let defaultSecretPath else { return nil }
        return try ClusterSecret.read(path: defaultSecretPath)
    }

    /// Reads what the cluster is shown and what is accepted of it. Throws when a file cannot be used, or is no longer valid.
    package func cluster() throws(ConfigurationError) -> Credentials.Contents {
        let secret = try clusterSecret()
        var secrets = secret.map { [$0] } ?? []
        // Named all the time, and there only while one secret replaces another.
        if secret != nil, let path = try settings.optional(CommonSettings.acceptedSecretFile), Files.exists(path) {
            secrets.append(try ClusterSecret.read(path: path))
        }
        guard let directory = try settings.optional(CommonSettings.tls) else {
            return Credentials.Contents(secrets: secrets)
        }
        let identity = try identity(
            certificate: "\(directory)/\(TLSIdentity.certificateFile)", key: "\(directory)/\(TLSIdentity.keyFile)",
            authorities: "\(directory)/\(TLSIdentity.authoritiesFile)")
        return Credentials.Contents(
            secrets: secrets, tls: identity, isTLSOptional: try settings.value(CommonSettings.tlsOptional))
    }

    /// The same for a process that others connect to at `host`. Throws when they would not accept its certificate there: it would only be
    /// seen in their logs.
    package func cluster(reachedAt host: String?) async throws(ConfigurationError) -> Credentials.Contents {
        let contents = try cluster()
        guard let host, let tls = contents.tls,
            let refusal = await tls.refusal(at: host, nowMs: Int64(SystemClock.wallMs))
        else { return contents }
        let directory = try settings.optional(CommonSettings.tls) ?? ""
        let reason =
            "the others would not accept this node at \(host): its certificate in \(directory) \(refusal); make one with "
            + "'stormo cert node NAME \(host)'"
        // The authority can have other dates than the certificate.
        let wasAccepted = await tls.refusal(at: host, nowMs: tls.certificate.startMs) == nil
        throw wasAccepted ? .notValidNow(reason) : .refused(reason)
    }

    /// The files that only their owner should read and others can. What a container is given under `/run/secrets` is for it alone.
    /// - Parameter otherKey: a further private key of the process.
    package func exposedSecrets(otherKey: String? = nil) throws(ConfigurationError) -> [String] {
        let secrets = [
            try settings.optional(CommonSettings.secretFile), try settings.optional(CommonSettings.acceptedSecretFile),
        ]
        let keys = [
            try settings.optional(CommonSettings.tls).map { "\($0)/\(TLSIdentity.keyFile)" },
            otherKey,
        ]
        return (secrets + keys).compactMap { $0 }.filter {
            Files.exists($0) && Files.isReadableByOthers($0) && !$0.hasPrefix("/run/secrets/")
        }
    }

    /// Logs a warning for each of ``exposedSecrets(otherKey:)``.
    package func warnOfExposedSecrets(otherKey: String? = nil, to logger: Logger) throws(ConfigurationError) {
        guard !hasWarned else { return }
        for path in try exposedSecrets(otherKey: otherKey) {
            logger.warning("other users can read a secret; chmod 600 its file", metadata: ["file": "\(path)"])
        }
    }

    /// Reads a certificate and its key. Throws when they cannot be used, or are not valid now.
    package func identity(
        certificate: String, key: String, authorities: String?
    ) throws(ConfigurationError) -> TLSIdentity {
        let identity: TLSIdentity
        do throws(CertificateProblem) {
            identity = try TLSIdentity(
                certificate: .init(path: certificate, text: try CertificateFile.text(certificate)),
                key: .init(path: key, text: try CertificateFile.text(key)),
                authorities: try authorities.map { path throws(CertificateProblem) in
                    .init(path: path, text: try CertificateFile.text(path))
                })
        } catch { throw .refused("\(error)") }
        if let invalidity = identity.certificate.invalidity(atMs: Int64(SystemClock.wallMs)) {
            throw .notValidNow("\(CertificateProblem.notValidNow(file: certificate, validity: invalidity))")
        }
        return identity
    }
}
