import NIOCore
import Synchronization
import TestKit
import Testing
import Wire
import WireTransport

/// Records what a tap would be shown, decoded from the bytes that it is given.
final class FrameRecorder: FrameObserver, Sendable {
    private let recorded = Mutex<[String]>([])

    var lines: [String] { recorded.withLock { $0 } }

    func passed(_ bytes: UnsafeRawBufferPointer, _ message: Message, isReceived: Bool, on connection: Connection) {
        record(bytes, isReceived: isReceived, peer: connection.peer.name)
    }

    func passedInHandshake(_ bytes: UnsafeRawBufferPointer, _ error: ErrorMessage, isReceived: Bool, address: String) {
        record(bytes, isReceived: isReceived, peer: String(address.prefix { $0 != ":" }))
    }

    private func record(_ bytes: UnsafeRawBufferPointer, isReceived: Bool, peer: String) {
        var what = "other bytes"
        if case .frame(let frame, let count)? = try? FrameDecoder.next(bytes), count == bytes.count,
            case .error(let error) = frame.message
        {
            what = "error \(error.code.rawValue)"
        }
        let line = "\(what) \(isReceived ? "from" : "to") \(peer)"
        recorded.withLock { $0.append(line) }
    }
}

/// A tap sees the errors that end connections, and nothing else of a handshake.
@Suite struct TappedErrorTests {
    private func tappedPeer(_ recorder: FrameRecorder) -> TestPeer {
        let peer = TestPeer()
        peer.state.withLock { $0.recorder = recorder }
        return peer
    }

    @Test func `both sides show a refused secret, and neither shows the proof`() async throws {
        let (ofServer, ofClient) = (FrameRecorder(), FrameRecorder())
        let server = tappedPeer(ofServer)
        let listener = try await listen(server)
        var wrong = settings("connector")
        wrong.credentials = Credentials(secret: Array("another".utf8))
        _ = try? await Connector.connect(
            to: "127.0.0.1:\(listener.port)", purpose: .bulk, configuration: wrong, delegate: tappedPeer(ofClient),
            eventLoop: testLoop
        ).get()
        await eventually("the connection has ended") { server.failed.count == 1 }
        let code = ErrorCode.wrongSecret.rawValue
        #expect(ofServer.lines == ["error \(code) to 127.0.0.1"])
        #expect(ofClient.lines == ["error \(code) from 127.0.0.1"])
        await listener.close()
    }

    @Test func `a good handshake shows nothing, and the last error of an open connection is shown`() async throws {
        let recorder = FrameRecorder()
        let server = tappedPeer(recorder)
        let listener = try await listen(server)
        let socket = try await RawSocket.connect(port: listener.port)
        try await BadPeerTests().shakeHands(socket)
        await eventually("the connection opens") { server.opened.count == 1 }
        #expect(recorder.lines.isEmpty)
        var damaged = encoded(.gossip(Array("damaged".utf8)), id: 1)
        damaged[34] ^= 1
        try await socket.write(damaged)
        await eventually("the connection has ended") { server.closed.count == 1 }
        #expect(recorder.lines == ["error \(ErrorCode.protocolViolation.rawValue) to raw"])
        await listener.close()
    }
}
