import Certificates
import NIOCore
import TestKit
import Testing
import Wire
import WireTransport

/// Connections by TLS over real sockets: who gets in, and what the others read.
@Suite struct TLSTests {
    private static let nowMs = Int64(SystemClock.wallMs)
    private static let dayMs: Int64 = 86_400_000

    /// Files as `stormo cert` makes them.
    private static func identity(
        _ authority: CertificateAuthority, _ name: String, hosts: [String] = ["127.0.0.1"], days: Int = 1,
        madeMs: Int64 = nowMs, trusting: [CertificateAuthority]? = nil
    ) throws -> TLSIdentity {
        let issued = try authority.issue(to: .init(name: name, hosts: hosts), days: days, nowMs: madeMs)
        let authorities = try (trusting ?? [authority]).map { try $0.own.certificate.pem }.joined()
        return try TLSIdentity(
            certificate: .init(path: "stormo.crt", text: try issued.certificate.pem),
            key: .init(path: "stormo.key", text: try issued.keyPEM),
            authorities: .init(path: "ca.crt", text: authorities))
    }

    private static func authority() throws -> CertificateAuthority {
        try CertificateAuthority(name: "test", days: 2, nowMs: nowMs)
    }

    private static func credentials(
        _ tls: TLSIdentity?, isOptional: Bool = false, secrets: [String] = ["secret"]
    ) -> Credentials {
        Credentials(.init(secrets: secrets.map { Array($0.utf8) }, tls: tls, isTLSOptional: isOptional))
    }

    /// Connects a client to a listener, sends a large frame there and back, and gives why that did not work; nil when it did.
    private func attempt(client: Credentials, server: Credentials, role: Role = .agent, id: UInt64 = 0) async throws
        -> String?
    {
        let echo = TestPeer { connection, frame in
            connection.send(frame.message, requestID: frame.header.requestID, answer: true)
        }
        var listening = settings("listener", id: 2)
        listening.credentials = server
        let listener = try await listen(echo, listening)
        var configuration = settings("client", id: id, role: role)
        configuration.credentials = client
        let (peer, port, terms) = (TestPeer(), listener.port, configuration)
        let connection: Connection
        do {
            connection = try await testLoop.flatSubmit {
                Connector.connect(
                    to: "127.0.0.1:\(port)", purpose: .client, configuration: terms, delegate: peer, eventLoop: testLoop
                )
            }.get()
        } catch {
            await listener.close()
            return "\(error)"
        }
        let message = Message.gossip(Array(repeating: 7, count: 60_000))
        try await onLoop {
            connection.send(message, requestID: RequestID(1), answer: false)
            connection.flush()
        }
        await eventually("the echo") { peer.received.count == 1 }
        #expect(peer.received.first?.message == message)
        try await onLoop { connection.close(.local("done")) }
        await eventually("both sides hear of the end at once") { peer.closed.count == 1 && echo.closed == [.remote] }
        await listener.close()
        return nil
    }

    @Test func peersOfOneAuthorityConnect() async throws {
        let authority = try Self.authority()
        let client = Self.credentials(try Self.identity(authority, "client", hosts: []))
        let server = Self.credentials(try Self.identity(authority, "server"))
        #expect(try await attempt(client: client, server: server) == nil)
    }

    @Test(arguments: [(Role.node, UInt64(0)), (.agent, 7)])
    func onlyAHostActsAsANode(role: Role, id: UInt64) async throws {
        let authority = try Self.authority()
        let client = Self.credentials(try Self.identity(authority, "client", hosts: []))
        let host = Self.credentials(try Self.identity(authority, "host"))
        #expect(try await attempt(client: client, server: host, role: role, id: id)?.contains("act as a node") == true)
        #expect(try await attempt(client: host, server: host, role: role, id: id) == nil)
    }

    @Test func aRevokedCertificateIsRefusedInBothDirections() async throws {
        let authority = try Self.authority()
        let (lost, renewed) = (try Self.identity(authority, "a"), try Self.identity(authority, "a"))
        let node = Self.credentials(try Self.identity(authority, "node"))
        let stored = CertificateList(Array("damaged\n\(lost.certificate.serialNumber.uppercased()) 5 a b\n".utf8))
        #expect(CertificateList(stored.bytes) == stored && stored.entries.map(\.name) == ["a b"])
        node.revoke(serialNumbers: stored.entries.map(\.serialNumber))
        #expect(try await attempt(client: Self.credentials(lost), server: node)?.contains("was revoked") == true)
        #expect(try await attempt(client: node, server: Self.credentials(lost))?.contains("was revoked") == true)
        #expect(try await attempt(client: Self.credentials(renewed), server: node) == nil)
    }

    @Test func whoIsNotAcceptedReadsWhy() async throws {
        let (authority, other) = (try Self.authority(), try Self.authority())
        let client = Self.credentials(try Self.identity(authority, "client", hosts: []))
        let server = Self.credentials(try Self.identity(authority, "server"))
        func answer(_ client: Credentials, _ server: Credentials) async throws -> String {
            try await attempt(client: client, server: server) ?? "it was accepted"
        }
        func expect(
            _ words: String, client: Credentials, server: Credentials, sourceLocation: SourceLocation = #_sourceLocation
        ) async throws {
            let found = try await answer(client, server)
            #expect(found.contains(words), "\(found)", sourceLocation: sourceLocation)
        }
        let none = Self.credentials(nil)
        try await expect("only connections by TLS are taken here", client: none, server: server)
        try await expect("it speaks no TLS", client: client, server: none)
        let stranger = Self.credentials(try Self.identity(other, "stranger", hosts: [], trusting: [authority]))
        try await expect(
            "your certificate was not issued by this cluster's authority", client: stranger, server: server)
        let impostor = Self.credentials(try Self.identity(other, "impostor", trusting: [authority]))
        try await expect("its certificate was not issued by this cluster's authority", client: client, server: impostor)
        let old = try Self.identity(authority, "old", madeMs: Self.nowMs - 3 * Self.dayMs)
        try await expect("its certificate expired on", client: client, server: Self.credentials(old))
        try await expect("your certificate expired on", client: Self.credentials(old), server: server)
        let elsewhere = Self.credentials(try Self.identity(authority, "elsewhere", hosts: ["node1", "10.0.0.1"]))
        try await expect("is for node1, 10.0.0.1, and not for 127.0.0.1", client: client, server: elsewhere)
        try await expect("is that of a client", client: client, server: client)
    }

    @Test func aClusterChangesOverWhileItRuns() async throws {
        let authority = try Self.authority()
        let identity = try Self.identity(authority, "node")
        let (none, strict) = (Self.credentials(nil), Self.credentials(identity))
        let either = Self.credentials(identity, isOptional: true)
        for (client, server) in [(none, either), (either, none), (either, either), (either, strict), (strict, either)] {
            #expect(try await attempt(client: client, server: server) == nil)
        }
    }

    /// As in a rotation: the next secret is accepted first, then proved, and then the previous one is gone.
    @Test func secretsAndAuthoritiesAreReplacedStepByStep() async throws {
        let (first, next) = (try Self.authority(), try Self.authority())
        let steps = [
            Self.credentials(try Self.identity(first, "1"), secrets: ["first secret"]),
            Self.credentials(
                try Self.identity(first, "2", trusting: [first, next]), secrets: ["first secret", "next"]),
            Self.credentials(
                try Self.identity(next, "3", trusting: [next, first]), secrets: ["next", "first secret"]),
            Self.credentials(try Self.identity(next, "4"), secrets: ["next"]),
        ]
        for (one, other) in zip(steps, steps.dropFirst()) {
            #expect(try await attempt(client: one, server: other) == nil)
            #expect(try await attempt(client: other, server: one) == nil)
        }
        #expect(try await attempt(client: steps[0], server: steps[3]) != nil)
    }

    @Test func newCredentialsHoldForTheNextConnection() async throws {
        let (authority, other) = (try Self.authority(), try Self.authority())
        let client = Self.credentials(try Self.identity(authority, "client", hosts: []))
        let server = Self.credentials(try Self.identity(other, "server"))
        #expect(try await attempt(client: client, server: server) != nil)
        server.replace(with: Self.credentials(try Self.identity(authority, "server")).current)
        #expect(try await attempt(client: client, server: server) == nil)
    }

    @Test func filesMustBelongTogether() throws {
        let authority = try Self.authority()
        let issued = try authority.issue(to: .init(name: "a", hosts: []), days: 1, nowMs: Self.nowMs)
        let another = try authority.issue(to: .init(name: "b", hosts: []), days: 1, nowMs: Self.nowMs)
        let certificate = TLSIdentity.File(path: "a.crt", text: try issued.certificate.pem)
        #expect(throws: CertificateProblem.otherKey(certificate: "a.crt", key: "b.key")) {
            _ = try TLSIdentity(
                certificate: certificate, key: .init(path: "b.key", text: try another.keyPEM), authorities: nil)
        }
        #expect(throws: CertificateProblem.self) {
            _ = try TLSIdentity(
                certificate: .init(path: "a.crt", text: "nonsense"), key: .init(path: "a.key", text: ""),
                authorities: nil)
        }
        #expect(throws: CertificateProblem.badName("no host")) {
            _ = try CertificateAuthority.Holder(name: "x", hosts: ["no host"])
        }
    }
}
