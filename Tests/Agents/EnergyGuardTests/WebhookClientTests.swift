import NIOCore
import NIOPosix
import Testing

@testable import ApplicationKit

struct WebhookClientTests {
    /// Answers and closes as soon as it has the last byte of the body.
    private final class HastyReceiver: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard unwrapInboundIn(data).readableBytesView.last == UInt8(ascii: "}") else { return }
            context.channel.writeAndFlush(ByteBuffer(string: "HTTP/1.0 204 No Content\r\n\r\n"), promise: nil)
            context.close(promise: nil)
        }
    }

    @Test func `an answer counts although the receiver closes at once`() async throws {
        let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { $0.pipeline.addHandler(HastyReceiver()) }
            .bind(host: "127.0.0.1", port: 0).get()
        defer { server.close(promise: nil) }
        let port = try #require(server.localAddress?.port)
        let url = try #require(WebhookURL("http://127.0.0.1:\(port)/"))
        let client = try WebhookClient(secret: nil)
        await #expect(throws: Never.self) {
            for _ in 0..<1_000 { try await client.post(WebhookRequest(body: Array("{}".utf8)), to: url) }
        }
    }
}
