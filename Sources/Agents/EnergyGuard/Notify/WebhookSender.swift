import ApplicationKit
import Logging
import ServiceLifecycle
import StormoClient
import Wire

/// The addresses that alerts are posted to, and the settings of those requests.
struct WebhookConfiguration: Sendable {
    let urls: [WebhookURL]
    let secret: String?
    fileprivate var client: WebhookClient?

    init(urls: [WebhookURL], secret: String?) {
        self.urls = urls
        self.secret = secret
    }

    /// Also trusts the certificate authorities in a PEM file. Throws when it cannot be read.
    mutating func trust(authoritiesIn path: String) throws {
        client = try WebhookClient(secret: secret, authoritiesPath: path)
    }
}

/// Posts every change of an alert to each webhook.
struct WebhookSender: Service {
    let store: EnergyStore
    let configuration: WebhookConfiguration
    let logger: Logger

    func run() async throws {
        let client = try configuration.client ?? WebhookClient(secret: configuration.secret)
        if configuration.urls.contains(where: \.isSecure), let obstacle = client.httpsObstacle {
            logger.error("alerts for https webhooks have to wait: \(obstacle)")
        }
        let relay = TopicRelay(
            client: store.client, topic: EnergyTopics.alerts, deadLetterTopic: EnergyTopics.deadWebhooks, logger: logger
        )
        try await untilEnded {
            try await untilReachable(pausesMs: store.settings.pausesMs, logger) { () throws(ClientError) in
                try await store.makeTopics()
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for url in configuration.urls {
                    group.addTask {
                        let name = "energyguard-webhook-" + TopicRelay.receiverID(of: url.text)
                        try await relay.run(group: name, receiver: "\(url)") {
                            try await client.post(WebhookRequest(body: $0.value), to: url)
                        }
                    }
                }
                try await group.waitForAll()
            }
        }
    }
}
