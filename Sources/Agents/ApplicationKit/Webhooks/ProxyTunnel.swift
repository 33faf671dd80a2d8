import NIOCore

/// Opens a tunnel through an HTTP proxy (RFC 9110, section 9.3.6), and holds back the TLS handshake until it is open.
final class ProxyTunnel: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private static let responseBytesMax = 16_384

    private let request: String
    private let onRefusal: (DeliveryFailure) -> Void
    private var response: [UInt8] = []
    private var isOpen = false

    init(to url: WebhookURL, authorization: String?, onRefusal: @escaping (DeliveryFailure) -> Void) {
        let target = (url.host.contains(":") ? "[\(url.host)]" : url.host) + ":\(url.port)"
        let credentials = authorization.map { "Proxy-Authorization: \($0)\r\n" } ?? ""
        request = "CONNECT \(target) HTTP/1.1\r\nHost: \(target)\r\n\(credentials)\r\n"
        self.onRefusal = onRefusal
    }

    func channelActive(context: ChannelHandlerContext) {
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: request)), promise: nil)
        context.fireChannelActive()
    }

    /// Writes wait in the channel until they are flushed.
    func flush(context: ChannelHandlerContext) {
        if isOpen { context.flush() }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isOpen else { return context.fireChannelRead(data) }
        response += unwrapInboundIn(data).readableBytesView
        guard response.firstRange(of: Array("\r\n\r\n".utf8)) != nil || response.count > Self.responseBytesMax else {
            return
        }
        let status = Int(String(decoding: response.dropFirst("HTTP/1.1 ".count).prefix(3), as: UTF8.self))
        isOpen = (200..<300).contains(status ?? 0)
        guard !isOpen else { return context.flush() }
        onRefusal(DeliveryFailure("the proxy refused the tunnel" + (status.map { " with status \($0)" } ?? "")))
        context.close(promise: nil)
    }
}
