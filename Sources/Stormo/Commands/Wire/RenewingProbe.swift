import CommandKit
import StormoClient
import Wire
import WireProbe
import WireTransport

/// A probe that outlasts a rotation of credentials. A node closes the connections of a withdrawn secret or certificate, so a
/// failed request is repeated on a new connection if the files have changed. Every other failure is the caller's to report.
actor RenewingProbe {
    nonisolated let peer: PeerIdentity
    /// How long the first connection and its handshake took, in microseconds.
    nonisolated let openedAfterUs: UInt64

    private let session: ClientSession
    private let target: ProbeTargets.Target
    private var connection: ProbeConnection
    /// The credentials that opened `connection`.
    private var presented: Credentials.Contents

    /// Connects. Throws `TransportError`.
    init(to target: ProbeTargets.Target, in session: ClientSession) async throws {
        let presented = session.configuration.credentials.current
        let connection = try await ProbeTargets(session).connect(to: target)
        self.session = session
        self.target = target
        self.connection = connection
        self.presented = presented
        peer = connection.peer
        openedAfterUs = connection.openedAfterUs
    }

    /// - Parameter opening: replaces `message` on a new connection, for which the node has no state yet.
    func ask(_ message: Message, opening: Message? = nil, waitMs: UInt64) async throws(MessageError)
        -> ProbeConnection.Answer
    {
        do throws(MessageError) { return try await connection.ask(message, waitMs: waitMs) } catch {
            guard await reconnectWithNewCredentials() else { throw error }
        }
        return try await connection.ask(opening ?? message, waitMs: waitMs)
    }

    func close() async { await connection.close() }

    private func reconnectWithNewCredentials() async -> Bool {
        session.reloadCredentials()
        let current = session.configuration.credentials.current
        guard current.differs(from: presented), let renewed = try? await ProbeTargets(session).connect(to: target)
        else { return false }
        await connection.close()
        connection = renewed
        presented = current
        return true
    }
}
