import Certificates
import Foundation
import Testing
import Wire
import WireTransport

@testable import CommandKit
@testable import Stormo

/// What `stormo cert` keeps in directories.
@Suite struct CertificateDirectoryTests {
    private let nowMs = Int64(SystemClock.wallMs)

    private func directory() -> String {
        FileManager.default.temporaryDirectory.appending(path: "stormo-cert-\(UInt64.random(in: 0 ... .max))").path
    }

    private func issue(_ authority: AuthorityDirectory, into directory: CertificateDirectory) throws {
        let (signing, trusted) = try authority.authority()
        let issued = try signing.issue(to: .init(name: "n", hosts: ["127.0.0.1"]), days: 1, nowMs: nowMs)
        try directory.write(issued, authorities: trusted)
    }

    /// Whether each of two hosts accepts the other's certificate.
    private func trustEachOther(_ a: CertificateDirectory, _ b: CertificateDirectory) async throws -> Bool {
        for (one, other) in [(a, b), (b, a)] {
            let verifier = PeerVerifier(authorities: try CertificateFile.read("\(one.path)/ca.crt"))
            let refusal = await verifier.refusal(of: [try other.certificate()], host: "127.0.0.1", atMs: nowMs)
            if refusal != nil { return false }
        }
        return true
    }

    @Test func whileAnAuthorityIsReplacedAllHostsTrustEachOther() async throws {
        let path = directory()
        defer { Files.removeTree(path) }
        let authority = AuthorityDirectory(path: "\(path)/ca")
        _ = try authority.make(name: "test", days: 1, nowMs: nowMs)
        let (a, b) = (CertificateDirectory(path: "\(path)/a"), CertificateDirectory(path: "\(path)/b"))
        for host in [a, b] { try issue(authority, into: host) }
        let first = try a.certificate()
        for step in 1...3 {
            let taken = try authority.replace(days: 1, nowMs: nowMs)
            switch taken {
            case .trusted: #expect(step == 1)
            case .signs: #expect(step == 2)
            case .finished: #expect(step == 3)
            }
            for host in [a, b] {
                try issue(authority, into: host)
                #expect(try await trustEachOther(a, b), "step \(step)")
            }
        }
        // What the previous authority has issued is worth nothing now.
        let verifier = PeerVerifier(authorities: try CertificateFile.read("\(a.path)/ca.crt"))
        #expect(await verifier.refusal(of: [first], host: nil, atMs: nowMs) != nil)
    }

    @Test func noCertificateOutlivesItsAuthority() async throws {
        let dayMs: Int64 = 86_400_000
        let authority = try CertificateAuthority(name: "short", days: 1, nowMs: nowMs)
        let issued = try authority.issue(to: .init(name: "n", hosts: ["127.0.0.1"]), days: 365, nowMs: nowMs)
        #expect(issued.certificate.expiryMs == authority.own.certificate.expiryMs)
        // One of another maker may.
        let older = try CertificateAuthority(name: "short", days: 2, nowMs: nowMs - 3 * dayMs)
        let long = try CertificateAuthority(
            .init(certificate: authority.own.certificate, key: older.own.key)
        ).issue(to: .init(name: "n", hosts: []), days: 365, nowMs: nowMs)
        let verifier = PeerVerifier(authorities: [older.own.certificate])
        let refusal = await verifier.refusal(of: [long.certificate], host: nil, atMs: nowMs)
        #expect(refusal?.contains("by an authority that expired on") == true, "\(refusal ?? "accepted")")
    }

    @Test func anAuthorityIsNeverOverwritten() throws {
        let path = directory()
        defer { Files.removeTree(path) }
        let authority = AuthorityDirectory(path: path)
        #expect(throws: (any Error).self) { _ = try authority.authority() }
        let made = try authority.make(name: "test", days: 1, nowMs: nowMs)
        #expect(throws: (any Error).self) { _ = try authority.make(name: "test", days: 1, nowMs: nowMs) }
        #expect(try authority.authority().signing.own.certificate == made)
    }
}
