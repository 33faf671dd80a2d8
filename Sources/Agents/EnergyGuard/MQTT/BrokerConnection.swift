import CMosquitto
import Glibc
import NIOPosix
import Synchronization
import Wire
import WireTransport

/// One connection to a broker with a persistent session, whose messages are acknowledged only on request.
///
/// In its threaded mode libmosquitto queues each PUBACK until `mosquitto_loop_write` is called, which happens only at the start
/// of ``acknowledgeAndReceive()``. Releasing the connection discards that queue, so the broker delivers those messages again.
final class BrokerConnection: Sendable {
    private let session: Mutex<BlockingSession>

    /// Connects and subscribes.
    init(_ configuration: BrokerConfiguration, library: Mosquitto) async throws {
        session = Mutex(try BlockingSession(configuration, library: library))
        try await run { try $0.connect() }
    }

    /// Acknowledges all messages returned so far, and returns the next ones; none if none arrive within a moment.
    func acknowledgeAndReceive() async throws -> [BrokerMessage] { try await run { try $0.acknowledgeAndReceive() } }

    /// Runs a blocking call on a thread. A cancelled task does not wait for it, since connecting may block for minutes.
    private func run<Value: Sendable>(_ work: @escaping @Sendable (BlockingSession) throws -> Value) async throws
        -> Value
    {
        try Task.checkCancellation()
        let (results, continuation) = AsyncStream<Result<Value, any Error>>.makeStream()
        NIOThreadPool.singleton.submit { _ in
            continuation.yield(self.session.withLock { session in Result { try work(session) } })
        }
        for await result in results { return try result.get() }
        throw CancellationError()
    }
}

/// A client of libmosquitto. Its callbacks run within its own calls, on the caller's thread.
private final class BlockingSession {
    private static let keepAliveSeconds: Int32 = 30
    private static let handshakeMs: UInt64 = 10_000
    /// How long one call waits for a message, ms.
    private static let waitMs: Int32 = 200
    /// The number of messages at which a batch ends. With the bound on payloads a batch has about 32 MiB at most.
    private static let batchMax = 500

    private let configuration: BrokerConfiguration
    private let library: Mosquitto
    private var client: Mosquitto.Client?
    private var messages: [BrokerMessage] = []
    private var isAccepted = false
    /// The topic filters that the broker has not confirmed yet, by the id of their request.
    private var subscribing: [Int32: String] = [:]
    private var refusal: String?
    /// The first error that the library logged. It says more about TLS than the result of a call.
    private var loggedError: String?

    init(_ configuration: BrokerConfiguration, library: Mosquitto) throws(BrokerError) {
        (self.configuration, self.library) = (configuration, library)
        client = library.new(configuration.clientID, false, Unmanaged.passUnretained(self).toOpaque())
        guard let client else { throw BrokerError(description: "the client id \(configuration.clientID) is not valid") }
        try check(library.setThreaded(client, true))
        setCallbacks(of: client)
        if let user = configuration.user {
            try check(configuration.password.withOptionalCString { library.setUser(client, user, $0) })
        }
        if configuration.url.usesTLS { try setTLS(of: client) }
    }

    deinit { if let client { library.destroy(client) } }

    /// Returns once the broker has accepted the session. Subscriptions are confirmed later, possibly after queued messages.
    func connect() throws(BrokerError) {
        guard let client else { return }
        let address = configuration.url.address
        try check(library.connect(client, address.host, Int32(address.port), Self.keepAliveSeconds))
        let deadlineMs = SystemClock.monotonicMs + Self.handshakeMs
        while !isAccepted {
            guard SystemClock.monotonicMs < deadlineMs else {
                throw BrokerError(description: "no MQTT response within \(Self.handshakeMs / 1_000) s")
            }
            try check(library.write(client, 1))
            _ = isReadable(client, withinMs: Self.waitMs)
            try check(library.read(client, 1))
        }
        for topic in configuration.topics {
            var request: Int32 = 0
            try check(library.subscribe(client, &request, topic, 1))
            subscribing[request] = topic
        }
    }

    func acknowledgeAndReceive() throws(BrokerError) -> [BrokerMessage] {
        guard let client else { return [] }
        // Messages that arrived together with the handshake have not been returned, and must not be acknowledged yet.
        if messages.isEmpty {
            try check(library.keepAlive(client))
            try check(library.write(client, 1))
            _ = isReadable(client, withinMs: Self.waitMs)
        }
        for _ in 0..<Self.batchMax where messages.count < Self.batchMax {
            let count = messages.count
            do { try check(library.read(client, 1)) } catch {
                // The broker does not repeat messages of QoS 0, so they are returned first. The next call fails.
                if messages.isEmpty { throw error }
                break
            }
            // TLS may hold decrypted messages that the socket does not show.
            guard messages.count > count || isReadable(client, withinMs: 0) else { break }
        }
        defer { messages = [] }
        return messages
    }

    private func isReadable(_ client: Mosquitto.Client, withinMs: Int32) -> Bool {
        var descriptor = pollfd(fd: library.socket(client), events: Int16(POLLIN), revents: 0)
        return poll(&descriptor, 1, withinMs) > 0
    }

    private func check(_ result: Int32) throws(BrokerError) {
        guard result != 0 || refusal != nil else { return }
        // The text of some results is that of `errno`, so it is read first.
        let text = String(cString: library.errorText(result))
        throw BrokerError(description: refusal ?? loggedError.map { "\(text) (\($0))" } ?? text)
    }

    private func setTLS(of client: Mosquitto.Client) throws(BrokerError) {
        let directory = configuration.authoritiesPath == nil ? "/etc/ssl/certs" : nil
        let result = configuration.authoritiesPath.withOptionalCString { file in
            directory.withOptionalCString { directory in
                configuration.certificatePath.withOptionalCString { certificate in
                    configuration.keyPath.withOptionalCString { key in
                        // An encrypted key fails, where OpenSSL would ask for its password on the terminal.
                        library.setTLS(client, file, directory, certificate, key) { _, _, _, _ in 0 }
                    }
                }
            }
        }
        try check(result)
    }

    private static func session(_ context: Mosquitto.Context?) -> BlockingSession? {
        context.map { Unmanaged<BlockingSession>.fromOpaque($0).takeUnretainedValue() }
    }

    private func setCallbacks(of client: Mosquitto.Client) {
        library.onConnect(client) { _, context, code in
            guard let session = BlockingSession.session(context) else { return }
            session.isAccepted = code == 0
            if code != 0 { session.refusal = String(cString: session.library.refusalText(code)) }
        }
        library.onSubscribe(client) { _, context, request, _, granted in
            guard let session = BlockingSession.session(context),
                let topic = session.subscribing.removeValue(forKey: request),
                granted?.pointee == 0x80
            else { return }
            session.refusal =
                "the broker refuses the subscription to \(topic): set energy.mqtt-topics to topics that it allows"
        }
        library.onMessage(client) { _, context, message in
            guard let message = message?.pointee else { return }
            // One byte over the bound is enough for the payload to be refused.
            let count = min(Int(message.payloadlen), MeterMessage.payloadBytesMax + 1)
            BlockingSession.session(context)?.messages.append(
                BrokerMessage(
                    topic: String(cString: message.topic),
                    payload: Array(UnsafeRawBufferPointer(start: message.payload, count: count)),
                    isRetained: message.retain, receivedMs: EnergyTime.nowMs()))
        }
        library.onLog(client) { _, context, level, text in
            guard level == MOSQ_LOG_ERR, let text, let session = BlockingSession.session(context) else { return }
            session.loggedError = session.loggedError ?? String(cString: text)
        }
    }
}

extension String? {
    fileprivate func withOptionalCString<Result>(_ body: (UnsafePointer<CChar>?) -> Result) -> Result {
        guard let self else { return body(nil) }
        return self.withCString(body)
    }
}
