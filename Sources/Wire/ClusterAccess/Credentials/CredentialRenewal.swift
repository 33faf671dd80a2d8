import Certificates
package import Logging
package import Settings
package import WireTransport

/// Replaces a process's credentials when their files change, so that certificates and secrets are renewed without a restart.
package struct CredentialRenewal: Sendable {
    /// How reading fails. The compiler does not count a typed `throws` as a use of an import.
    package typealias Failure = ConfigurationError

    /// How often the files are looked at.
    static let interval: Duration = .seconds(2)

    private let credentials: Credentials
    private let logger: Logger
    private let read: @Sendable () async throws(ConfigurationError) -> Credentials.Contents?

    /// Renews `credentials` by what `read` gives.
    package init(
        _ credentials: Credentials, logger: Logger,
        read: @escaping @Sendable () async throws(Failure) -> Credentials.Contents?
    ) {
        self.credentials = credentials
        self.logger = logger
        self.read = read
    }

    /// Rereads the files until the task is cancelled. Files that cannot be used leave the present credentials in place.
    package func renewUntilCancelled() async {
        var problem = (text: "", times: 0)
        while (try? await Task.sleep(for: Self.interval)) != nil {
            do throws(ConfigurationError) {
                if let new = try await read() { replace(with: new) }
                problem = ("", 0)
                credentials.note(areUsable: true)
            } catch {
                // While files are being copied they do not fit together for a moment.
                problem = (error.description, problem.text == error.description ? problem.times + 1 : 1)
                if problem.times == 2 {
                    credentials.note(areUsable: false)
                    logger.error("the credentials on disk cannot be used, the present ones stay: \(error)")
                }
            }
        }
    }

    private func replace(with new: Credentials.Contents) {
        guard new.differs(from: credentials.current) else { return }
        credentials.replace(with: new)
        var metadata: Logger.Metadata = [:]
        if let certificate = new.tls?.certificate {
            metadata["certificate"] = "valid until \(certificate.expiryText)"
        }
        logger.notice("new credentials hold for connections from now on", metadata: metadata)
    }
}

extension Credentials.Contents {
    /// Whether a secret, the certificate or an authority is another one.
    package func differs(from other: Self) -> Bool {
        if secrets != other.secrets || tls?.certificate != other.tls?.certificate { return true }
        return tls?.verifier.authorities != other.tls?.verifier.authorities
    }
}
