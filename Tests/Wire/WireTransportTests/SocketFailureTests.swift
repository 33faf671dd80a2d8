import Certificates
import NIOCore
import TestKit
import Testing
import Wire
import WireTransport

@Suite struct SocketFailureTests {
    private enum Unforeseen: Error {
        case lostTheThread(detail: [Int])
    }

    @Test func anUnforeseenErrorIsShownAsWords() {
        #expect(SocketFailure.text(of: Unforeseen.lostTheThread(detail: [1])) == "lost the thread")
    }

    /// Records of TLS that a listener gets instead of a client's hello, and what it then logs.
    @Test(arguments: [
        ([0x16, 3, 1, 0, 4, 2, 0, 0, 0] as [UInt8], "TLS failed: unexpected message"),
        ([0x15, 3, 3, 0, 2, 2, 70], "the other side ended TLS with the alert 'protocol version'"),
        ([0x15, 3, 3, 0, 2, 2, 48], "the other side ended TLS, as it does not accept this side's certificate"),
        ([0x16, 3, 1, 0, 200, 1], "the other side went away during the TLS handshake"),
    ])
    func failuresOfTLSAreShownAsWords(bytes: [UInt8], text: String) async throws {
        let nowMs = Int64(SystemClock.wallMs)
        let authority = try CertificateAuthority(name: "test", days: 2, nowMs: nowMs)
        let issued = try authority.issue(to: .init(name: "n1", hosts: ["127.0.0.1"]), days: 1, nowMs: nowMs)
        let identity = try TLSIdentity(
            certificate: .init(path: "stormo.crt", text: try issued.certificate.pem),
            key: .init(path: "stormo.key", text: try issued.keyPEM),
            authorities: .init(path: "ca.crt", text: try authority.own.certificate.pem))
        var configuration = settings("n1")
        configuration.credentials = Credentials(.init(secrets: [[1]], tls: identity, isTLSOptional: false))
        let peer = TestPeer()
        let listener = try await listen(peer, configuration)
        let socket = try await RawSocket.connect(port: listener.port)
        try await socket.write(bytes)
        try? await socket.close()
        await eventually("the handshake has failed") { !peer.failed.isEmpty }
        #expect(peer.failed == [.failed(text)])
        await listener.close()
    }
}
