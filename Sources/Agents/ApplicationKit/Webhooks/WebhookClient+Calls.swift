import NIOCore
import NIOHTTP1
import WireTransport

/// A request without a complete response.
package struct CallFailure: Error, CustomStringConvertible {
    package let description: String
    /// Whether the server may have received it.
    package let wasSent: Bool
}

extension WebhookClient {
    /// Sends one request of any method, and returns its status. It follows no redirect, so a token reaches no other server.
    /// - Parameters:
    ///   - silenceMs: how long the server may send nothing.
    ///   - receive: gets the status with each part of the body, and returns false to stop.
    package func call(
        _ method: String, _ url: WebhookURL, _ request: WebhookRequest, silenceMs: Int64,
        receive: (_ status: Int, [UInt8]) -> Bool
    ) async throws(CallFailure) -> Int {
        var headers: HTTPHeaders = ["Host": url.authority, "User-Agent": "stormo", "Connection": "close"]
        if method != "GET" { headers.add(name: "Content-Length", value: "\(request.body.count)") }
        for (name, value) in request.headers { headers.add(name: name, value: value) }
        let head = HTTPRequestHead(version: .http1_1, method: .init(rawValue: method), uri: url.path, headers: headers)
        var isConnected = false
        do {
            let connection = try await connect(to: url)
            isConnected = true
            let channel = connection.channel
            func deadline() -> Scheduled<Void> {
                channel.eventLoop.scheduleTask(in: .milliseconds(silenceMs)) { channel.close(promise: nil) }
            }
            return try await connection.executeThenClose { responses, requests in
                var (status, timer) = (0, deadline())
                defer { timer.cancel() }
                // A server may refuse and close before the write returns.
                try? await requests.write(contentsOf: [
                    .head(head), .body(.byteBuffer(ByteBuffer(bytes: request.body))), .end(nil),
                ])
                for try await part in responses {
                    timer.cancel()
                    switch part {
                    case .head(let head): status = Int(head.status.code)
                    case .body(let bytes): if !receive(status, Array(buffer: bytes)) { return status }
                    case .end: return status
                    }
                    timer = deadline()
                }
                throw DeliveryFailure("the connection closed, or was silent for \(silenceMs / 1_000) s")
            }
        } catch {
            let handshake = trust.explain(error, host: url.host)
            let reason = handshake ?? (error is DeliveryFailure ? "\(error)" : SocketFailure.text(of: error))
            throw CallFailure(description: "\(url.authority): \(reason)", wasSent: isConnected && handshake == nil)
        }
    }
}
