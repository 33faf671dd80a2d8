import HTTPTypes
import JSON
import Logging
import NIOCore
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Copies the audit log into a topic: the administrative calls of this gateway with who made them, and what the nodes report,
/// which also has what did not come by a gateway.
final class AuditTrail: Sendable {
    /// An administrative call that was answered.
    struct Entry: Sendable {
        let timeMs: UInt64
        let identity: Identity
        let method: String
        let path: String
        let status: Int
        let outcome: AuditOutcome
        let address: String
        let requestID: String
    }

    /// How often the nodes are asked, in milliseconds. They keep hundreds of events.
    private static let pauseMs: UInt64 = 2_000
    /// Calls that wait to be published. Above it the oldest are dropped, and the log says so.
    private static let waitingMax = 10_000
    /// Up to where the events of the nodes are in the topic, for all gateways.
    private static let progressKey = SystemKeys.gateway.key("audit")
    /// The lock of the gateway that publishes them, and how long it may take, in milliseconds.
    static let lock = "gateway/audit"
    private static let leaseMs: UInt64 = 10_000

    private let topic: String
    private let name: String
    private let client: StormoClient
    private let logger: Logger
    private let waiting = Mutex<[Record]>([])

    init(topic: String, gateway name: String, client: StormoClient, logger: Logger) {
        self.topic = topic
        self.name = name
        self.client = client
        self.logger = logger
    }

    /// Takes in a call, to be published soon.
    func add(_ entry: Entry) {
        var json = JSONWriter()
        json.object { json in
            json.member("time", Timestamp.rfc3339(milliseconds: entry.timeMs))
            json.member("source", name)
            json.member("user", entry.identity.name)
            json.member("role", entry.identity.roleName)
            json.member("call", "\(entry.method) \(entry.path)")
            json.member("status", entry.status)
            json.member("outcome", entry.outcome.rawValue)
            json.member("address", entry.address)
            json.member("request_id", entry.requestID)
        }
        let record = Record(key: Array(name.utf8), value: json.bytes, timestampMs: entry.timeMs)
        let isFull = waiting.withLock { waiting in
            waiting.append(record)
            guard waiting.count > Self.waitingMax else { return false }
            waiting.removeFirst()
            return true
        }
        if isFull { logger.error("an entry of the audit log did not get into its topic: too many wait") }
    }

    /// Publishes until the task is cancelled.
    func run() async {
        while !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(Self.pauseMs))
            await publishCalls()
            await publishEvents()
        }
    }

    private func publishCalls() async {
        let records = waiting.withLock { waiting in
            defer { waiting = [] }
            return waiting
        }
        guard !records.isEmpty else { return }
        let outcome = await client.publishEach(topic, records)
        let left = outcome.failures.flatMap(\.records).sorted().map { records[$0] }
        guard !left.isEmpty else { return }
        waiting.withLock { $0 = left + $0 }
    }

    /// Done by one gateway at a time. When it ends in between, some events are published twice, and none is left out.
    private func publishEvents() async {
        do throws(ClientError) {
            let lease = try await client.acquire(Self.lock, owner: name, ttlMs: Self.leaseMs)
            guard lease.applied, let token = lease.version else { return }
            try await publishNews()
            _ = try await client.release(Self.lock, token: token)
        } catch { logger.debug("the audit log waits to be published: \(error)") }
    }

    private func publishNews() async throws(ClientError) {
        let mark = try await client.get(Self.progressKey)
        let untilMs = mark.flatMap { UInt64(String(decoding: $0.value, as: UTF8.self)) } ?? 0
        let nodes = await client.fromNodes { client, node throws(ClientError) in try await client.events(of: node) }
        // Events of this moment may still follow.
        let nowMs = SystemClock.wallMs - Self.pauseMs
        let news = nodes.flatMap { node, events in
            events.filter { $0.level == .audit && $0.timeMs > untilMs && $0.timeMs <= nowMs }.map { (node, $0) }
        }.sorted { ($0.1.timeMs, $0.0) < ($1.1.timeMs, $1.0) }
        guard let last = news.last else { return }
        try await client.publish(topic, news.map { record(of: $0.0, $0.1) })
        try await client.put(Self.progressKey, Array("\(last.1.timeMs)".utf8))
    }

    private func record(of node: NodeID, _ event: Events.Event) -> Record {
        let source = client.cluster?.members.first { $0.identity.id == node }?.identity.name ?? "\(node)"
        var json = JSONWriter()
        json.object { json in
            json.member("time", Timestamp.rfc3339(milliseconds: event.timeMs))
            json.member("source", source)
            json.member("text", event.text)
        }
        return Record(key: Array(source.utf8), value: json.bytes, timestampMs: event.timeMs)
    }
}

/// What became of an audited call.
enum AuditOutcome: String, Sendable {
    case done
    /// An earlier request with the same `Idempotency-Key` did it.
    case replayed
    case refused
    case unknown

    /// By the HTTP contract, 4xx and 503 change nothing.
    init(status: Int, isReplayed: Bool) {
        switch status {
        case ..<400: self = isReplayed ? .replayed : .done
        case 400..<500, 503: self = .refused
        default: self = .unknown
        }
    }
}

extension RequestRecord {
    /// Notes the call in the audit log and, where there is one, in its topic, whatever has come of it. `subject` and `outcome`
    /// replace the path and the meaning of the status.
    func audit(
        _ identity: Identity, _ status: Int, isReplayed: Bool = false, subject: String? = nil,
        outcome: AuditOutcome? = nil, at channel: any Channel, in trail: AuditTrail?
    ) {
        let address = address(by: channel)
        let path = subject ?? String(path)
        let outcome = outcome ?? AuditOutcome(status: status, isReplayed: isReplayed)
        logger.notice(
            "audit: \(identity.name) (\(identity.roleName)) at \(address): \(method.rawValue) \(path): \(status) \(outcome.rawValue)"
        )
        trail?.add(
            .init(
                timeMs: SystemClock.wallMs, identity: identity, method: method.rawValue, path: path,
                status: status, outcome: outcome, address: address, requestID: id))
    }
}
