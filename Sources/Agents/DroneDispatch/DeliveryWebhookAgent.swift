import ApplicationKit
import Logging
import ServiceLifecycle
import Settings
import StormoClient
import Synchronization
import Wire
import WireTransport

/// `stormo agent delivery-webhooks`.
enum DeliveryWebhookAgent: OptionalAgent {
    static let name = "delivery-webhooks"
    static let summary = "Post each change of a delivery to webhooks, signed with STORMO_FLEET_DELIVERY_WEBHOOK_SECRET."
    static let settings = [urls.definition] + webhooks.definitions
    static let enablingSetting = urls.definition

    private static let urls = Setting<[WebhookURL]>.list(
        .fleet, "delivery-webhooks", of: "http or https URLs", countMax: 16,
        "URLs that get each change of a delivery as JSON. They need fleet.delivery-webhook-secret."
    ) { WebhookURL($0) }
    private static let webhooks = WebhookSettings(.fleet, name: "delivery-webhook")

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let urls = try context.settings.value(Self.urls)
        _ = try context.settings.value(webhooks.secret)
        return DeliveryWebhooks(
            client: context.client, urls: urls, sender: try webhooks.client(context.settings), logger: context.logger)
    }
}

/// Relays `delivery_events` to each URL.
private struct DeliveryWebhooks: Service {
    private static let groupPrefix = "delivery-webhook-"
    private static let deadLetterTopic = "delivery_events.dead"
    /// A new URL begins this far back, so that it misses nothing while the processes of a cluster start together.
    private static let lookBackMs: UInt64 = 60_000
    /// Ids that are remembered for each URL. Releases up to 0.2.0 may publish an event twice.
    private static let sentIDsMax = 50_000

    let client: StormoClient
    let urls: [WebhookURL]
    let sender: WebhookClient
    let logger: Logger

    func run() async throws {
        if urls.contains(where: \.isSecure), let obstacle = sender.httpsObstacle {
            logger.error("events for https webhooks have to wait: \(obstacle)")
        }
        try await untilEnded {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    try await topicRelay.deleteGroups(withPrefix: Self.groupPrefix, except: urls.map(Self.group))
                }
                for url in urls { group.addTask { try await relay(to: url) } }
                for try await _ in group {}
            }
        }
    }

    private var topicRelay: TopicRelay {
        TopicRelay(
            client: client, topic: FleetNames.deliveryEvents, deadLetterTopic: Self.deadLetterTopic, logger: logger)
    }

    private static func group(of url: WebhookURL) -> String { groupPrefix + TopicRelay.receiverID(of: url.text) }

    private func relay(to url: WebhookURL) async throws {
        let (topic, group) = (FleetNames.deliveryEvents, Self.group(of: url))
        let startMs = ApplicationClock.nowMs - Self.lookBackMs
        try await untilReachable(pausesMs: 100...5_000, logger) { () async throws(ClientError) in
            try await client.ensureFleetTopics()
            try await client.ensureTopic(Self.deadLetterTopic, TopicConfiguration(partitions: 1, retentionMs: 0))
            guard try await client.group(group) == nil else { return }
            try await client.seek(group: group, topic: topic, to: .time(startMs))
        }
        logger.info("sending the changes of deliveries to \(url)", metadata: ["group": "\(group)"])
        let sent = Mutex(RecentIDs(capacity: Self.sentIDsMax))
        try await topicRelay.run(group: group, receiver: "\(url)") { record in
            let id = FleetEvent.header(FleetEvent.idHeader, of: record)
            if let id, sent.withLock({ $0.contains(id) }) { return }
            try await sender.post(WebhookRequest(body: record.value), to: url)
            if let id { sent.withLock { _ = $0.insert(id) } }
        }
    }
}
