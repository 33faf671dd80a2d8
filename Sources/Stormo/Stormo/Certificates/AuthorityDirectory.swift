import Certificates
import CommandKit
import Settings
import WireTransport

/// The directory of a cluster's certificate authority. `ca.crt` has the authorities that are trusted, `ca.key` signs, and
/// `next.key` is there while the next authority is trusted already and does not sign yet.
struct AuthorityDirectory: Sendable {
    let path: String

    private var trustedPath: String { "\(path)/\(TLSIdentity.authoritiesFile)" }
    private var keyPath: String { "\(path)/ca.key" }
    private var nextKeyPath: String { "\(path)/next.key" }

    private var issuedPath: String { "\(path)/issued" }

    /// Whether it can sign.
    var hasKey: Bool { Files.exists(keyPath) }

    /// What taking the place of an authority has come to.
    enum Step {
        /// The next one is trusted as well.
        case trusted
        /// The next one signs, and the previous one is still trusted.
        case signs
        /// The previous one is forgotten.
        case finished
    }

    /// Makes a new authority. Throws when there is one.
    func make(name: String, days: Int, nowMs: Int64) throws -> Certificate {
        guard !hasKey, !Files.exists(trustedPath) else {
            throw ConfigurationError.refused(
                "\(path) has an authority already: make certificates with 'stormo cert node', or replace the authority with "
                    + "'stormo cert renew --authority'")
        }
        let authority = try CertificateAuthority(name: name, days: days, nowMs: nowMs)
        try Files.makeDirectory(path)
        try write(key: authority.own, to: keyPath)
        try write(trusted: [authority.own.certificate])
        return authority.own.certificate
    }

    /// The authority that signs, and all that are trusted, this one first.
    func authority() throws -> (signing: CertificateAuthority, trusted: [Certificate]) {
        guard hasKey else {
            throw ConfigurationError.refused(
                "\(path) has no authority's key: make one with 'stormo cert init', or name its directory with --authority-dir"
            )
        }
        let trusted = try CertificateFile.read(trustedPath)
        let key = try key(keyPath)
        guard let own = trusted.first(where: { $0.matches(key) }) else {
            throw CertificateProblem.otherKey(certificate: trustedPath, key: keyPath)
        }
        return (CertificateAuthority(.init(certificate: own, key: key)), [own] + trusted.filter { $0 != own })
    }

    /// Takes the next step of replacing the authority. Between two of them every host must get new certificates.
    func replace(days: Int, nowMs: Int64) throws -> Step {
        let (signing, trusted) = try authority()
        if Files.exists(nextKeyPath) {
            let next = try key(nextKeyPath)
            guard trusted.contains(where: { $0.matches(next) }) else {
                throw CertificateProblem.otherKey(certificate: trustedPath, key: nextKeyPath)
            }
            Files.rename(nextKeyPath, to: keyPath)
            return .signs
        }
        if trusted.count > 1 {
            try write(trusted: [signing.own.certificate])
            return .finished
        }
        let next = try CertificateAuthority(name: signing.own.certificate.name, days: days, nowMs: nowMs)
        // The certificate first: a key that nothing is trusted by could not go on.
        try write(trusted: trusted + [next.own.certificate])
        try write(key: next.own, to: nextKeyPath)
        return .trusted
    }

    /// The certificates that it has issued or renewed, the newest last.
    func issued() throws -> CertificateList {
        CertificateList(Files.exists(issuedPath) ? try Files.read(issuedPath, bytesMax: 64 << 20) : [])
    }

    /// Adds to ``issued()``, so that a certificate can be revoked by its name when its files are lost.
    func record(_ certificates: [Certificate]) throws {
        var list = try issued()
        list.removeExpired(nowMs: Int64(SystemClock.wallMs))
        list.add(certificates.map { CertificateList.Entry($0) })
        try Files.replace(issuedPath, with: list.bytes)
    }

    private func key(_ path: String) throws -> PrivateKey {
        try PEMFile(try CertificateFile.text(path), path: path).privateKey()
    }

    private func write(key issued: CertificateAuthority.Issued, to path: String) throws {
        try Files.replace(path, with: Array(try issued.keyPEM.utf8), mode: 0o600)
    }

    private func write(trusted: [Certificate]) throws {
        try Files.replace(trustedPath, with: Array(try trusted.map { try $0.pem }.joined().utf8))
    }
}
