import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import Synchronization
import Wire
import WireTransport

/// Posts signed requests to webhooks, each over a new connection.
package struct WebhookClient: Sendable {
    typealias Connection = NIOAsyncChannel<HTTPClientResponsePart, HTTPClientRequestPart>

    private let secret: String?
    private let furtherSecrets: [String]
    private let policy: WebhookPolicy
    let trust: WebhookTrust
    private let access: WebhookAccess

    /// A client that signs with `secret`, if there is one, and also trusts the authorities in the PEM file `authoritiesPath`.
    /// Errors name `authoritiesFlag` as the way to give that file. Throws if it cannot be read.
    package init(
        secret: String?, furtherSecrets: [String] = [], authoritiesPath: String? = nil,
        authoritiesFlag: String = "--webhook-ca",
        policy: WebhookPolicy = WebhookPolicy(), access: WebhookAccess = WebhookAccess()
    ) throws {
        self.secret = secret
        self.furtherSecrets = furtherSecrets
        self.policy = policy
        self.access = access
        trust = WebhookTrust(
            privateAuthorities: try authoritiesPath.map(NIOSSLCertificate.fromPEMFile) ?? [], flag: authoritiesFlag)
    }

    /// Why no HTTPS request can succeed on this host at present, with the remedy; nil if one can.
    package var httpsObstacle: String? { trust.hasAuthorities ? nil : trust.missingAuthorities }

    /// Makes one attempt, following redirects. Throws ``DeliveryFailure`` or `CancellationError`.
    package func post(_ request: WebhookRequest, to url: WebhookURL) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await post(request, to: url, redirects: 0) }
            group.addTask {
                try await Task.sleep(for: .milliseconds(policy.timeoutMs))
                throw DeliveryFailure("no answer within \(policy.timeoutMs) ms")
            }
            try await group.next()
        }
    }

    private func post(_ request: WebhookRequest, to url: WebhookURL, redirects: Int) async throws {
        let head: HTTPResponseHead
        // TLS reports a refused tunnel only as a closed connection.
        let refusal = Mutex<DeliveryFailure?>(nil)
        do {
            head = try await exchange(request, with: url) { failure in refusal.withLock { $0 = failure } }
        } catch {
            if let failure = refusal.withLock({ $0 }) { throw failure }
            if error is DeliveryFailure || error is CancellationError { throw error }
            let way = access.proxy(for: url).map { " (through the proxy \($0))" } ?? ""
            throw DeliveryFailure((trust.explain(error, host: url.host) ?? SocketFailure.text(of: error)) + way)
        }
        let response = WebhookPolicy.Response(
            status: Int(head.status.code), location: head.headers.first(name: "Location"),
            retryAfter: head.headers.first(name: "Retry-After"), date: head.headers.first(name: "Date"))
        switch policy.decide(response, from: url, redirects: redirects, nowMs: Int64(SystemClock.wallMs)) {
        case .delivered: return
        case .redirect(let next): try await post(request, to: next, redirects: redirects + 1)
        case .failed(let failure): throw failure
        }
    }

    private func head(of request: WebhookRequest, to url: WebhookURL) -> HTTPRequestHead {
        var headers: HTTPHeaders = [
            "Host": url.authority, "Content-Length": "\(request.body.count)", "User-Agent": "stormo",
            "Connection": "close",
        ]
        for (name, value) in request.headers { headers.add(name: name, value: value) }
        if let secret {
            let seconds = Int64(SystemClock.wallMs / 1_000)
            headers.add(
                name: "Stormo-Signature",
                value: request.signature(secret: secret, further: furtherSecrets, atSeconds: seconds))
        }
        if let value = access.authorization(for: url) { headers.add(name: "Authorization", value: value) }
        // A proxy forwards plain HTTP itself, and tunnels HTTPS.
        let forwarder = url.isSecure ? nil : access.proxy(for: url)
        if let value = forwarder.flatMap(access.authorization) {
            headers.add(name: "Proxy-Authorization", value: value)
        }
        let target = forwarder == nil ? url.path : "http://\(url.authority)\(url.path)"
        return HTTPRequestHead(version: .http1_1, method: .POST, uri: target, headers: headers)
    }

    private func exchange(
        _ request: WebhookRequest, with url: WebhookURL, onProxyRefusal: @escaping @Sendable (DeliveryFailure) -> Void
    ) async throws -> HTTPResponseHead {
        let connection = try await connect(to: url, onProxyRefusal: onProxyRefusal)
        return try await connection.executeThenClose { responses, requests in
            // A receiver may answer and close before the write returns, so only the read says how the request ended.
            try? await requests.write(contentsOf: [
                .head(head(of: request, to: url)), .body(.byteBuffer(ByteBuffer(bytes: request.body))), .end(nil),
            ])
            for try await part in responses {
                if case .head(let head) = part { return head }
            }
            throw DeliveryFailure("it closed the connection without an answer")
        }
    }

    func connect(
        to url: WebhookURL, onProxyRefusal: @escaping @Sendable (DeliveryFailure) -> Void = { _ in }
    ) async throws -> Connection {
        let proxy = access.proxy(for: url)
        // Without a name, TLS would verify the certificate against the proxy's address.
        guard proxy == nil || !url.isSecure || url.serverName != nil else {
            throw DeliveryFailure("HTTPS through a proxy needs a host name, and \(url.host) is an address")
        }
        let peer = proxy ?? url
        let security = url.isSecure ? try trust.context() : nil
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        // SwiftNIO's own resolver is serial: one name that hangs would hold up every other webhook.
        let addresses = try await HostResolver.system.addresses(
            of: HostPort(host: peer.host, port: peer.port), timeoutMs: policy.timeoutMs, on: loop)
        return try await ClientBootstrap(group: loop)
            .resolver(KnownAddresses(addresses, on: loop))
            .connectTimeout(.milliseconds(policy.timeoutMs))
            .connect(host: peer.host, port: peer.port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let proxy, url.isSecure {
                        try channel.pipeline.syncOperations.addHandler(
                            ProxyTunnel(
                                to: url, authorization: access.authorization(for: proxy), onRefusal: onProxyRefusal))
                    }
                    if let security {
                        let handler = try NIOSSLClientHandler(context: security, serverHostname: url.serverName)
                        try channel.pipeline.syncOperations.addHandler(handler)
                    }
                    try channel.pipeline.syncOperations.addHTTPClientHandlers()
                    return try Connection(wrappingChannelSynchronously: channel)
                }
            }
    }
}
