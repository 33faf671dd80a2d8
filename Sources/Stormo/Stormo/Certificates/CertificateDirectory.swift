import Certificates
import CommandKit
import WireTransport

/// A directory as `--tls` takes it: a certificate, its key, and the authorities that others' may be of.
struct CertificateDirectory: Sendable {
    let path: String

    /// The certificate in it. Throws when there is none.
    func certificate() throws(CertificateProblem) -> Certificate {
        try CertificateFile.read("\(path)/\(TLSIdentity.certificateFile)")[0]
    }

    /// Whether it has a certificate or a key.
    var isInUse: Bool {
        [TLSIdentity.certificateFile, TLSIdentity.keyFile].contains { Files.exists("\(path)/\($0)") }
    }

    /// Writes all three files. Those of an earlier certificate are replaced, each in one step.
    func write(_ issued: CertificateAuthority.Issued, authorities: [Certificate]) throws {
        try Files.makeDirectory(path)
        let files: [(name: String, text: String, isSecret: Bool)] = [
            (TLSIdentity.authoritiesFile, try authorities.map { try $0.pem }.joined(), false),
            (TLSIdentity.keyFile, try issued.keyPEM, true),
            (TLSIdentity.certificateFile, try issued.certificate.pem, false),
        ]
        for file in files {
            try Files.replace("\(path)/\(file.name)", with: Array(file.text.utf8), mode: file.isSecret ? 0o600 : 0o644)
        }
    }
}

extension CertificateFile {
    /// All certificates in a file.
    static func read(_ path: String) throws(CertificateProblem) -> [Certificate] {
        try Certificate.read(try text(path), file: path)
    }
}
