import ApplicationKit
import EnergyGuardRules
import JSON
package import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import ServiceLifecycle
import StormoClient
import Wire
import WireTransport

/// Where alerts are sent, and what proves that they come from here.
package struct WebhookConfiguration: Sendable {
    /// Addresses: `https://…`, or `http://…` within one's own network.
    package var urls: [WebhookURL]
    /// The key of the signatures; nil sends none.
    package var secret: String?
    /// How long an answer may take, ms.
    package var timeoutMs: Int64 = 10_000
    /// How often an event is tried before it is put aside. With pauses of up to five seconds that is a day.
    package var attemptsMax = 17_000
    /// The longest `Retry-After` that is honoured, seconds. Later alerts wait as long.
    package var retryAfterSecondsMax: UInt64 = 120
    fileprivate var authorities: [NIOSSLCertificate] = []

    /// Sends to these addresses.
    package init(urls: [WebhookURL], secret: String?) {
        self.urls = urls
        self.secret = secret
    }

    /// Trusts the certificate authorities in a PEM file, too. Throws when it cannot be read.
    package mutating func trust(authoritiesIn path: String) throws {
        authorities = try NIOSSLCertificate.fromPEMFile(path)
    }
}

/// Posts every change of an alert to each webhook, in the order of a floor's alerts, until it is taken (any 2xx). One that the receiver
/// calls wrong is put aside at once, so that the others need not wait for it.
///
/// Each address has a consumer group of its own, so that one that hangs delays nobody else, and nothing is lost while this process or the
/// receiver is away. Receivers may get an event twice: its id and revision name it.
package struct WebhookSender: Service {
    private let store: EnergyStore
    private let configuration: WebhookConfiguration
    private let logger: Logger

    /// A sender; nothing happens before ``run()``.
    package init(store: EnergyStore, configuration: WebhookConfiguration, logger: Logger) {
        self.store = store
        self.configuration = configuration
        self.logger = logger
    }

    /// Sends until it is shut down gracefully or cancelled.
    package func run() async throws {
        let trust = WebhookTrust(privateAuthorities: configuration.authorities)
        if configuration.urls.contains(where: \.isSecure), configuration.authorities.isEmpty,
            !trust.hasSystemAuthorities
        {
            logger.error("alerts for https webhooks have to wait: \(WebhookTrust.missingAuthorities)")
        }
        try await untilEnded {
            try await untilReachable(pausesMs: store.settings.pausesMs, logger) { () throws(ClientError) in
                try await store.makeTopics()
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for url in configuration.urls {
                    let call = WebhookCall(url: url, timeoutMs: configuration.timeoutMs, trust: trust)
                    group.addTask {
                        let consumer = GroupConsumer(
                            client: store.client, topic: EnergyTopics.alerts, group: Self.group(of: url),
                            start: .latest,
                            deadLetters: DeadLetterPolicy(
                                topic: EnergyTopics.deadWebhooks, attemptsMax: configuration.attemptsMax),
                            // Who takes over does not send again what was taken.
                            partMax: 1, isStaticMember: true, logger: logger)
                        try await consumer.run { records in
                            for record in records { try await send(record, by: call) }
                        }
                    }
                }
                try await group.waitForAll()
            }
        }
    }

    /// The consumer group of an address. Another address begins with the alerts to come.
    static func group(of url: WebhookURL) -> String {
        "energyguard-webhook-" + Hex.text(Digests.sha256(Array(url.text.utf8)).prefix(6))
    }

    /// The header that proves a body: `t=SECONDS,v1=HMAC-SHA-256 of "SECONDS.BODY"` in hexadecimal digits.
    static func signature(of body: [UInt8], secret: String, atSeconds seconds: Int64) -> String {
        let code = Digests.hmacSHA256(Array("\(seconds).".utf8) + body, key: Array(secret.utf8))
        return "t=\(seconds),v1=\(Hex.text(code))"
    }

    private func send(_ record: PositionedRecord, by call: WebhookCall) async throws {
        do { try await post(record.record.value, by: call) } catch let refusal as WebhookRefusal where refusal.isOfEvent
        {
            let letter = DeadLetter(
                topic: EnergyTopics.alerts, position: record.position, group: Self.group(of: call.url), attempts: 1,
                reason: "\(refusal)"
            ).record(of: record.record)
            try await store.client.publish(EnergyTopics.deadWebhooks, [letter])
            logger.error("\(refusal); it went to \(EnergyTopics.deadWebhooks)")
        }
    }

    private func post(_ body: [UInt8], by call: WebhookCall) async throws {
        let url = call.url
        var headers: HTTPHeaders = [
            "Host": url.authority,
            "Content-Type": "application/json", "Content-Length": "\(body.count)", "User-Agent": "stormo",
            "Connection": "close",
        ]
        if let secret = configuration.secret {
            let seconds = EnergyTime.nowMs() / 1_000
            headers.add(name: "Stormo-Signature", value: Self.signature(of: body, secret: secret, atSeconds: seconds))
        }
        let answer: HTTPResponseHead
        do { answer = try await call.post(body, headers: headers) } catch {
            if error is WebhookRefusal || error is CancellationError { throw error }
            throw WebhookRefusal(
                url: url, reason: call.trust.explain(error, host: url.host) ?? SocketFailure.text(of: error))
        }
        let status = Int(answer.status.code)
        if (200..<300).contains(status) { return }
        // Chat services limit their rate, and ban callers that do not wait (RFC 9110, section 10.2.3).
        if [429, 503].contains(status), let seconds = answer.headers.first(name: "Retry-After").flatMap({ UInt64($0) })
        {
            try await Task.sleep(for: .seconds(min(seconds, configuration.retryAfterSecondsMax)))
        }
        throw WebhookRefusal(url: url, reason: "it answered \(status)", status: status)
    }
}

/// Why an event was not taken.
struct WebhookRefusal: Error, CustomStringConvertible {
    let url: WebhookURL
    let reason: String
    /// What it answered, if it did.
    var status: Int?

    /// Whether it would refuse this event again and take others: 400 Bad Request, 413 Content Too Large, 415 Unsupported Media Type and
    /// 422 Unprocessable Content speak of the body. Everything else may pass, or is about all events.
    var isOfEvent: Bool { status.map([400, 413, 415, 422].contains) ?? false }

    var description: String { "\(url) did not take an alert: \(reason)" }
}

/// Calls one webhook, each time over a new connection: alerts are rare.
private struct WebhookCall {
    let url: WebhookURL
    let timeoutMs: Int64
    let trust: WebhookTrust

    typealias Connection = NIOAsyncChannel<HTTPClientResponsePart, HTTPClientRequestPart>

    /// Posts a body and gives the head of the answer.
    func post(_ body: [UInt8], headers: HTTPHeaders) async throws -> HTTPResponseHead {
        try await withThrowingTaskGroup(of: HTTPResponseHead.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await exchange(body, headers) }
            group.addTask {
                try await Task.sleep(for: .milliseconds(timeoutMs))
                throw WebhookRefusal(url: url, reason: "no answer within \(timeoutMs) ms")
            }
            guard let head = try await group.next() else { throw CancellationError() }
            return head
        }
    }

    private func exchange(_ body: [UInt8], _ headers: HTTPHeaders) async throws -> HTTPResponseHead {
        let security = url.isSecure ? try trust.context() : nil
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        // SwiftNIO's own resolver is serial: one name that hangs would hold up every other webhook.
        let addresses = try await HostResolver.system.addresses(
            of: HostPort(host: url.host, port: url.port), timeoutMs: timeoutMs, on: loop)
        let connection: Connection = try await ClientBootstrap(group: loop)
            .resolver(KnownAddresses(addresses, on: loop))
            .connectTimeout(.milliseconds(timeoutMs))
            .connect(host: url.host, port: url.port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let security {
                        let handler = try NIOSSLClientHandler(context: security, serverHostname: url.serverName)
                        try channel.pipeline.syncOperations.addHandler(handler)
                    }
                    try channel.pipeline.syncOperations.addHTTPClientHandlers()
                    return try Connection(wrappingChannelSynchronously: channel)
                }
            }
        return try await connection.executeThenClose { answers, requests in
            let head = HTTPRequestHead(version: .http1_1, method: .POST, uri: url.path, headers: headers)
            try await requests.write(.head(head))
            try await requests.write(.body(.byteBuffer(ByteBuffer(bytes: body))))
            try await requests.write(.end(nil))
            for try await part in answers {
                if case .head(let head) = part { return head }
            }
            throw WebhookRefusal(url: url, reason: "it closed the connection without an answer")
        }
    }
}
