import NIOSSL
import Synchronization

/// The TLS settings of webhook requests: the system's certificate authorities, and private ones.
///
/// A host without the system's authorities is no reason to end the agent. They are searched again for each request until they
/// are found, so the waiting messages are delivered once they are installed.
final class WebhookTrust: Sendable {
    /// The cause and its remedy, for logs.
    var missingAuthorities: String {
        "this host has no certificate authorities: install the package ca-certificates, or give \(flag) FILE"
    }

    /// Where Debian and Fedora keep all authorities in one file.
    private static let bundles = ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"]
    /// Single authorities under the hashes of their names. BoringSSL accepts it also when it is empty.
    private static let directory = "/etc/ssl/certs"

    private let privateAuthorities: [NIOSSLCertificate]
    /// The flag that names the file of private authorities.
    private let flag: String
    /// Made once: it reads all of the system's certificates.
    private let cached = Mutex<NIOSSLContext?>(nil)

    init(privateAuthorities: [NIOSSLCertificate], flag: String) {
        self.privateAuthorities = privateAuthorities
        self.flag = flag
    }

    /// Whether the system has a readable bundle of authorities.
    private var hasSystemAuthorities: Bool { systemContext() != nil }

    var hasAuthorities: Bool { !privateAuthorities.isEmpty || hasSystemAuthorities }

    /// The context for the next connection. Without any authority, every handshake under it fails.
    func context() throws -> NIOSSLContext {
        try systemContext() ?? (try? makeContext(paths: [Self.directory])) ?? makeContext(paths: [])
    }

    /// Why the TLS handshake with `host` failed; nil for any other error.
    func explain(_ error: any Error, host: String) -> String? {
        if error is NIOSSLExtraError { return "its certificate does not name \(host)" }
        guard case .handshakeFailed(let cause)? = error as? NIOSSLError else { return nil }
        // BoringSSL's reasons are available only as text.
        let reasons = "\(cause)"
        if reasons.contains("CERTIFICATE_VERIFY_FAILED") {
            let advice = "a private authority belongs in \(flag)"
            return hasSystemAuthorities
                ? "its certificate has expired or is of an unknown authority; \(advice)"
                : "its certificate cannot be verified, and \(missingAuthorities)"
        }
        if reasons.contains("UNSUPPORTED_PROTOCOL") || reasons.contains("PROTOCOL_VERSION") {
            return "it does not offer TLS 1.2 or later"
        }
        return "the TLS handshake failed: check that this port serves HTTPS with TLS 1.2 or later"
    }

    private func systemContext() -> NIOSSLContext? {
        cached.withLock { cached in
            for bundle in Self.bundles where cached == nil {
                cached = (try? makeContext(paths: [bundle, Self.directory])) ?? (try? makeContext(paths: [bundle]))
            }
            return cached
        }
    }

    private func makeContext(paths: [String]) throws -> NIOSSLContext {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        configuration.trustRoots = .certificates(privateAuthorities)
        configuration.additionalTrustRoots = paths.map { .file($0) }
        return try NIOSSLContext(configuration: configuration)
    }
}
