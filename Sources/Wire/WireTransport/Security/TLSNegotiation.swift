import Certificates
import NIOCore
import NIOSSL
import Synchronization
import Wire

/// Why TLS did not begin.
private enum TLSFailure: Error, Hashable {
    /// The other side speaks none.
    case peerHasNone
}

/// Stands between the socket and TLS. The first bytes of the other side say whether it speaks TLS; where both do, this puts TLS
/// in. It also closes the socket without the farewells of TLS, which frames do not need, since they say how long they are.
final class TLSNegotiation: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private enum Side {
        case connecting(host: String)
        case listening(isOptional: Bool)
    }

    private let identity: TLSIdentity
    private let side: Side
    private var context: ChannelHandlerContext?
    private var isDecided = false
    /// What came before there was enough to decide.
    private var early = ByteBuffer()
    /// What was found of the other side's certificate. It is found on another thread.
    private let verdict = Verdict()

    private init(_ identity: TLSIdentity, _ side: Side) {
        self.identity = identity
        self.side = side
    }

    /// For a connection to `host`: TLS begins at once.
    static func connecting(to host: String, _ identity: TLSIdentity) -> TLSNegotiation {
        TLSNegotiation(identity, .connecting(host: host))
    }

    /// For a connection that was accepted: TLS begins when the other side begins it, and only `isOptional` lets it be without.
    static func listening(_ identity: TLSIdentity, isOptional: Bool) -> TLSNegotiation {
        TLSNegotiation(identity, .listening(isOptional: isOptional))
    }

    /// Why the other side must not go on, once its first message has come; nil when it may.
    var refusal: ErrorMessage? {
        guard case .listening(let isOptional) = side else { return nil }
        guard isEncrypted else {
            return isOptional
                ? nil
                : ErrorMessage(
                    code: .tlsRequired,
                    detail: "only connections by TLS are taken here: give --tls DIRECTORY, made by `stormo cert`")
        }
        return verdict.problem.map { Self.refusal(ofCertificate: "your certificate \($0)") }
    }

    private static func refusal(ofCertificate text: String) -> ErrorMessage {
        ErrorMessage(code: .badCertificate, detail: "\(text); `stormo cert show` says what a certificate holds")
    }

    /// Nil until the other side's certificate has been accepted.
    var peerCertificate: PeerCertificate? { verdict.accepted.withLock { $0 } }

    private var isEncrypted = false

    /// Closes the socket at once.
    func close(mode: CloseMode) { context?.close(mode: mode, promise: nil) }

    /// Takes its place in front of everything that is there. What is added afterwards speaks by TLS.
    func install(in channel: any Channel) throws {
        try channel.pipeline.syncOperations.addHandler(self, position: .first)
        guard case .connecting(let host) = side else { return }
        // Names of hosts are said, so that what stands in between can go by them; addresses must not be.
        let isAddress = (try? SocketAddress(ipAddress: host, port: 0)) != nil
        try addTLS(
            try NIOSSLClientHandler(
                context: identity.connecting, serverHostname: isAddress ? nil : host,
                customVerificationCallback: verification(host: host)), to: channel)
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isDecided else { return context.fireChannelRead(data) }
        early.writeImmutableBuffer(unwrapInboundIn(data))
        guard let isTLS = Self.isTLS(early.readableBytesView) else { return }
        isDecided = true
        switch side {
        case .connecting:
            guard isTLS else { return context.fireErrorCaught(TLSFailure.peerHasNone) }
        case .listening where isTLS:
            do {
                try addTLS(
                    NIOSSLServerHandler(
                        context: identity.listening, customVerificationCallback: verification(host: nil)),
                    to: context.channel)
            } catch { return context.fireErrorCaught(error) }
        case .listening: break
        }
        let bytes = early
        early = ByteBuffer()
        context.fireChannelRead(wrapInboundOut(bytes))
    }

    /// Whether a connection begins with a record of TLS: its type (a handshake or an alert) and its version. A first frame
    /// begins with its length, which is below 64 KiB, so its third byte is 0. Nil when there are too few bytes.
    static func isTLS(_ bytes: some Collection<UInt8>) -> Bool? {
        let head = Array(bytes.prefix(3))
        guard head.count == 3 else { return nil }
        return (head[0] == 0x15 || head[0] == 0x16) && head[1] == 3 && head[2] != 0
    }

    private func addTLS(_ handler: NIOSSLHandler, to channel: any Channel) throws {
        isEncrypted = true
        try channel.pipeline.syncOperations.addHandler(handler, position: .after(self))
    }

    /// Judges the other side's certificate. A peer that has connected gets its refusal as a message, which says more than an
    /// alert of TLS can.
    private func verification(host: String?) -> NIOSSLCustomVerificationCallback {
        { [verifier = identity.verifier, verdict] certificates, promise in
            promise.completeWithTask {
                let chain = certificates.compactMap { (try? $0.toDERBytes()).flatMap(Certificate.init(der:)) }
                let problem =
                    chain.count == certificates.count
                    ? await verifier.refusal(of: chain, host: host, atMs: Int64(SystemClock.wallMs))
                    : "cannot be read (it is damaged, or its key or signature is of an unsupported kind)"
                if problem == nil, let leaf = chain.first {
                    let peer = PeerCertificate(name: leaf.name, serialNumber: leaf.serialNumber, role: leaf.role)
                    verdict.accepted.withLock { $0 = peer }
                }
                verdict.set(problem)
                return problem == nil || host == nil ? .certificateVerified : .failed
            }
        }
    }

    /// Why this side does not go on after an error; nil when the error itself says it.
    func refusal(after error: any Error) -> ErrorMessage? {
        if error as? TLSFailure == .peerHasNone {
            return ErrorMessage(
                code: .tlsRequired,
                detail: "it speaks no TLS, which this side has to use: give it --tls DIRECTORY too")
        }
        guard case .connecting = side, let problem = verdict.found else { return nil }
        return Self.refusal(ofCertificate: "its certificate \(problem)")
    }
}

/// What was found of a certificate. Until it was looked at, it counts as missing.
private final class Verdict: Sendable {
    private enum State {
        case notJudged
        case judged(String?)
    }

    private let state = Mutex(State.notJudged)
    let accepted = Mutex<PeerCertificate?>(nil)

    func set(_ problem: String?) { state.withLock { $0 = .judged(problem) } }

    /// What is wrong; nil only for one that was judged and accepted.
    var problem: String? {
        state.withLock { state in
            guard case .judged(let problem) = state else { return "is missing" }
            return problem
        }
    }

    /// What was found to be wrong so far.
    var found: String? {
        state.withLock { state in
            guard case .judged(let problem) = state else { return nil }
            return problem
        }
    }
}
