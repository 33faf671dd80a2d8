import Certificates
package import NIOCore
package import Wire

/// An open connection to a peer. Confined to its event loop: everything but its constants may only be touched there.
package final class Connection: @unchecked Sendable {
    /// The other side, as it said in its handshake.
    package let peer: PeerIdentity
    /// The cluster's id as the other side knew it when the connection opened; `.none` before bootstrap.
    package let peerClusterID: ClusterID
    /// The protocol version in force.
    package let version: UInt16
    /// Whether the client has asked for the announcements of its bounded writes.
    package let takesAnnouncements: Bool
    /// What the connection carries.
    package let purpose: ConnectionPurpose
    /// The time in the last frame of the other side's handshake: that of a node's host for nodes, the node's own for clients.
    package let peerTime: HybridTime
    /// Whether this side connected.
    package let isOutgoing: Bool
    /// The other end of the socket, `host:port`.
    package let remoteAddress: String
    /// Where everything about this connection happens.
    package let eventLoop: any EventLoop
    /// The other side's certificate; nil without TLS.
    package let certificate: PeerCertificate?
    /// The cluster secret that the other side proved when it connected; nil if this side connected.
    package let provedSecret: [UInt8]?
    let isObserver: Bool

    /// Frames received.
    package internal(set) var framesIn: UInt64 = 0
    /// Frames sent.
    package private(set) var framesOut: UInt64 = 0
    /// Bytes received, handshake aside.
    package internal(set) var bytesIn: UInt64 = 0
    /// Bytes handed to the socket, handshake aside.
    package private(set) var bytesOut: UInt64 = 0
    /// Times that reading stopped because the peer did not read its answers.
    package internal(set) var readPauses: UInt64 = 0

    /// Set by an owner that has put the connection on its list to flush. Any flush resets it.
    package var awaitsFlush = false

    private let delegate: any ConnectionDelegate
    private let chunkBytes: Int
    private let bufferBytesMax: Int
    private var encoder = FrameEncoder()
    private var handler: ConnectionHandler?

    init(
        agreement: HandshakeMachine.Agreement, peerTime: HybridTime, isOutgoing: Bool, remoteAddress: String,
        eventLoop: any EventLoop, certificate: PeerCertificate?, provedSecret: [UInt8]?,
        configuration: TransportConfiguration, delegate: any ConnectionDelegate, handler: ConnectionHandler
    ) {
        peer = agreement.peer
        peerClusterID = agreement.clusterID
        version = agreement.version
        takesAnnouncements = agreement.features & Handshake.announcementsFeature != 0
        purpose = agreement.purpose
        self.peerTime = peerTime
        self.isOutgoing = isOutgoing
        self.remoteAddress = remoteAddress
        self.eventLoop = eventLoop
        self.delegate = delegate
        chunkBytes = configuration.writeChunkBytes
        bufferBytesMax = configuration.writeBufferBytesMax
        self.handler = handler
        self.certificate = certificate
        self.provedSecret = provedSecret
        isObserver = certificate?.role == .observer
    }

    /// Whether frames still go out.
    package internal(set) var isOpen = true

    /// Encodes a frame into the connection's buffer; `flush` sends it. Dropped when the connection is closed.
    /// Frames that share a `stamp` of the delegate are checked once by their receiver.
    /// Returns what may be passed as `compressed` when the same message goes to another peer.
    @discardableResult
    package func send(
        _ message: Message, requestID: RequestID, answer: Bool, trace: TraceContext? = nil, isBounded: Bool = false,
        stamp: (time: HybridTime, epoch: Epoch)? = nil, compressed: FrameEncoder.CompressedBody? = nil
    ) -> FrameEncoder.CompressedBody? {
        eventLoop.assertInEventLoop()
        guard isOpen else { return compressed }
        let stamp = stamp ?? delegate.stamp()
        let time = purpose == .control ? delegate.hostTime : stamp.time
        let start = encoder.output.count
        var flags: FrameHeader.Flags = answer ? .answer : []
        if isBounded { flags.insert(.bounded) }
        let compressed = encoder.append(
            message, requestID: requestID, flags: flags, time: time, epoch: stamp.epoch,
            trace: trace, compressed: compressed)
        framesOut &+= 1
        if let observer = delegate.frameObserver {
            encoder.output.bytes.withUnsafeBytes { bytes in
                let frame = UnsafeRawBufferPointer(rebasing: bytes[start...])
                observer.passed(frame, message, isReceived: false, on: self)
            }
        }
        if encoder.output.count >= chunkBytes { handOver() }
        return compressed
    }

    /// Sends what was encoded. At the end of a read in which something was sent this happens by itself.
    package func flush() {
        eventLoop.assertInEventLoop()
        awaitsFlush = false
        handOver()
        handler?.flush()
    }

    /// Sends what was encoded, then closes. Frames that come meanwhile are dropped; the delegate hears of the end from
    /// a later turn of the event loop.
    package func close(_ reason: CloseReason) {
        eventLoop.assertInEventLoop()
        handler?.finish(reason)
    }

    /// Bytes that wait for the peer to read.
    package var bufferedBytes: Int { encoder.output.count + (handler?.socketBufferedBytes ?? 0) }

    /// Moves the encoded frames into the socket's queue, in one buffer.
    func handOver() {
        guard !encoder.isEmpty, let handler else { return }
        bytesOut &+= UInt64(encoder.output.count)
        handler.write(encoder.output.bytes)
        // Storage that one large batch needed is not kept for good.
        if encoder.output.bytes.capacity > 2 * chunkBytes { encoder = FrameEncoder() } else { encoder.clear() }
        guard !handler.isWritable else { return }
        let waiting = handler.socketBufferedBytes
        if waiting > bufferBytesMax { handler.finish(.slowPeer(waitingBytes: waiting, max: bufferBytesMax)) }
    }

    /// The socket is gone.
    func detach() { (handler, isOpen) = (nil, false) }
}
