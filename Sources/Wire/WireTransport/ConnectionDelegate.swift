package import Wire

/// What the owner of connections answers and hears. Every call comes on the connection's event loop.
package protocol ConnectionDelegate: AnyObject, Sendable {
    /// Time and ring epoch for a frame that is about to be sent.
    func stamp() -> (time: HybridTime, epoch: Epoch)

    /// What the clock of this host shows. Nodes send it to each other in the frames of their handshakes and on control
    /// connections, in the place of the time that they go by.
    var hostTime: HybridTime { get }

    /// The cluster's id; `.none` before bootstrap.
    var clusterID: ClusterID { get }

    /// Listening side, after the peer has proven the secret: nil lets it in, an error (a duplicate node, say) is sent to
    /// it before the connection closes.
    func admit(_ hello: Hello) -> ErrorMessage?

    /// The handshake is finished.
    func connectionOpened(_ connection: Connection)

    /// Frames of types that are `isBatched` came in a row, all of them requests or all answers.
    func connection(_ connection: Connection, receivedBatch frames: [Frame])

    /// A frame came. The owner checks its time and epoch.
    func connection(_ connection: Connection, received frame: Frame)

    /// All frames of one read were delivered. What was sent on this connection meanwhile is flushed after the call.
    func connectionReadCompleted(_ connection: Connection)

    /// Whether the owner flushes a connection after `connectionReadCompleted` itself, once it has read its other ones.
    var defersFlushes: Bool { get }

    /// An opened connection ended. No call for it follows.
    func connectionClosed(_ connection: Connection, reason: CloseReason)

    /// Who sees the frames; nil while nobody wants to.
    var frameObserver: (any FrameObserver)? { get }

    /// A connection ended before its handshake was finished; `remoteAddress` is the other end.
    func handshakeFailed(with remoteAddress: String, isOutgoing: Bool, reason: CloseReason)

    /// The host name of an outgoing connection did not resolve. `line` is for the log, and comes once a minute for each host.
    func lookupFailed(_ line: String)
}

extension ConnectionDelegate {
    /// The time of frames, for owners that are no nodes.
    package var hostTime: HybridTime { stamp().time }

    /// Delivers the frames one by one.
    package func connection(_ connection: Connection, receivedBatch frames: [Frame]) {
        for frame in frames where connection.isOpen { self.connection(connection, received: frame) }
    }

    /// False, for owners with few connections.
    package var defersFlushes: Bool { false }

    /// Nobody, for owners that show nobody their frames.
    package var frameObserver: (any FrameObserver)? { nil }

    /// Nothing, for owners that do not listen.
    package func handshakeFailed(with remoteAddress: String, isOutgoing: Bool, reason: CloseReason) {}

    /// Nothing, for owners that show the error of the attempt instead.
    package func lookupFailed(_ line: String) {}
}

/// Sees every frame of open connections as it passes. Called on their event loop.
package protocol FrameObserver: AnyObject {
    /// A frame has come, or was written into the connection's buffer. `bytes` are valid during the call.
    func passed(_ bytes: UnsafeRawBufferPointer, _ message: Message, isReceived: Bool, on connection: Connection)

    /// An error has ended the handshake with `address`. The other frames of a handshake are never shown, because a proof and its
    /// nonces would let the reader test guesses of the cluster secret.
    func passedInHandshake(_ bytes: UnsafeRawBufferPointer, _ error: ErrorMessage, isReceived: Bool, address: String)
}

/// Whoever made a connection and keeps count of it: notified before the delegate is.
protocol ConnectionOwner: AnyObject, Sendable {
    /// Whether there is a place for a peer that has proven the secret; asked before the delegate is.
    func admit(_ hello: Hello) -> ErrorMessage?
    func opened(_ connection: Connection)
    func closed(_ connection: Connection, reason: CloseReason)
    func failed(_ reason: CloseReason)
    /// Serves a `forward`, which never reaches the delegate.
    func forward(_ forward: Forward, _ header: FrameHeader, from connection: Connection)
}

extension ConnectionOwner {
    /// There is, for owners that do not listen.
    func admit(_ hello: Hello) -> ErrorMessage? { nil }

    /// Refuses, for owners that do not listen.
    func forward(_ forward: Forward, _ header: FrameHeader, from connection: Connection) {
        let refusal = ErrorMessage(code: .invalid, detail: "only the side that listens forwards requests")
        connection.send(.error(refusal), requestID: header.requestID, answer: true)
    }
}
