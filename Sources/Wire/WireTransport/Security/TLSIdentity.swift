package import Certificates
import NIOCore
package import NIOSSL

/// The certificate of this process with its key, and by whom those of others must be issued.
package struct TLSIdentity: Sendable {
    /// This side's own certificate, followed by those between it and the authority.
    package let chain: [Certificate]
    /// How the certificates of others are judged.
    package let verifier: PeerVerifier
    /// For connections to nodes.
    let connecting: NIOSSLContext
    /// For connections of nodes and clients.
    let listening: NIOSSLContext
    /// For listeners whose clients need no certificate: browsers and what collects metrics.
    package let serving: NIOSSLContext

    /// The signatures of TLS 1.3 for every kind of key that `PEMFile` reads. BoringSSL's default leaves out P-521 and Ed25519.
    private static let signatureAlgorithms: [SignatureAlgorithm] = [
        .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519, .rsaPssRsaeSha256,
        .rsaPssRsaeSha384, .rsaPssRsaeSha512,
    ]

    /// A file's PEM text.
    package struct File: Sendable {
        package let path: String
        package let text: String

        package init(path: String, text: String) {
            self.path = path
            self.text = text
        }
    }

    /// Throws when the files cannot be used or do not belong together. Who only serves browsers needs no `authorities`.
    package init(certificate file: File, key keyFile: File, authorities authorityFile: File?) throws(CertificateProblem)
    {
        let chain = try Certificate.read(file.text, file: file.path)
        let key = try PEMFile(keyFile.text, path: keyFile.path).privateKey()
        switch chain.firstIndex(where: { $0.matches(key) }) {
        case 0: break
        case nil: throw .otherKey(certificate: file.path, key: keyFile.path)
        default:
            throw .unreadable(
                file: file.path, reason: "the certificate of \(keyFile.path) must come first, before its issuers")
        }
        var authorities: [Certificate] = []
        if let authorityFile { authorities = try Certificate.read(authorityFile.text, file: authorityFile.path) }
        self.chain = chain
        verifier = PeerVerifier(authorities: authorities)
        do {
            let own = try chain.map {
                NIOSSLCertificateSource.certificate(try NIOSSLCertificate(bytes: $0.der, format: .der))
            }
            let ownKey = NIOSSLPrivateKeySource.privateKey(
                try NIOSSLPrivateKey(bytes: Array(try key.pem.utf8), format: .pem))
            let roots = try authorities.map { try NIOSSLCertificate(bytes: $0.der, format: .der) }
            var client = TLSConfiguration.makeClientConfiguration()
            client.minimumTLSVersion = .tlsv13
            client.verifySignatureAlgorithms = Self.signatureAlgorithms
            client.certificateChain = own
            client.privateKey = ownKey
            client.trustRoots = .certificates(roots)
            // Whom it holds for is checked with everything else.
            client.certificateVerification = .noHostnameVerification
            connecting = try NIOSSLContext(configuration: client)
            var server = TLSConfiguration.makeServerConfiguration(certificateChain: own, privateKey: ownKey)
            server.minimumTLSVersion = .tlsv12
            var https = server
            // An HTTP client does not read its idle connections, so it never answers a `close_notify`. A stopping gateway waits this long.
            https.shutdownTimeout = .milliseconds(250)
            serving = try NIOSSLContext(configuration: https)
            server.minimumTLSVersion = .tlsv13
            server.verifySignatureAlgorithms = Self.signatureAlgorithms
            server.trustRoots = .certificates(roots)
            // A peer without one is refused as well, in words that it can read.
            server.certificateVerification = .optionalVerification
            listening = try NIOSSLContext(configuration: server)
        } catch { throw .unreadable(file: file.path, reason: "\(error)") }
    }

    /// This side's own.
    package var certificate: Certificate { chain[0] }

    /// When others stop accepting it, in milliseconds since 1970: at the end of its time, or of its authority's.
    package var expiryMs: Int64 {
        let issuers = verifier.authorities.filter(chain[chain.count - 1].namesAsIssuer)
        let authorityMs = issuers.map(\.expiryMs).max() ?? .max
        return min(chain.map(\.expiryMs).min() ?? .max, authorityMs)
    }

    /// Why others would not accept this side when they connect to it at `host`, as what follows "its certificate"; nil when they would.
    package func refusal(at host: String, nowMs: Int64) async -> String? {
        await verifier.refusal(of: chain, host: host, atMs: nowMs)
    }

    /// The certificate, with those between it and the authority, in a directory made by `stormo cert`.
    package static let certificateFile = "stormo.crt"
    /// Its key.
    package static let keyFile = "stormo.key"
    /// The certificates of the authorities.
    package static let authoritiesFile = "ca.crt"
}
