import ApplicationKit
import Logging
import ServiceLifecycle
import StormoClient

/// Sends every change of an alert to each destination, and runs the tests that gateways request.
///
/// Only detectors know the destinations. They list them in the cluster without their secrets, and a test takes the same way as an
/// alert, from the same host.
struct Notifier: Service {
    let store: EnergyStore
    let client: StormoClient
    let destinations: [Destination]
    let transports: Transports
    /// The time between two postings of all firing alerts to an Alertmanager.
    let resendMs: UInt64
    let logger: Logger

    func run() async throws {
        if destinations.contains(where: \.usesTLS), let obstacle = transports.webhooks.httpsObstacle {
            logger.error("alerts for https webhooks have to wait: \(obstacle)")
        }
        try await untilEnded {
            try await untilReachable(pausesMs: store.settings.pausesMs, logger) { () throws(ClientError) in
                try await store.makeTopics()
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await listDestinations() }
                group.addTask {
                    try await relay.deleteGroups(
                        withPrefix: Destination.groupPrefix, except: destinations.map(\.consumerGroup))
                }
                for destination in destinations {
                    let sender = DestinationSender(destination: destination, transports: transports, store: store)
                    group.addTask { try await relayAlerts(by: sender) }
                    group.addTask { try await runTests(by: sender) }
                    if destination.format == .alertmanager { group.addTask { await resendAlerts(by: sender) } }
                }
                for try await _ in group {}
            }
        }
    }

    private var relay: TopicRelay {
        TopicRelay(
            client: client, topic: EnergyTopics.alerts, deadLetterTopic: EnergyTopics.deadWebhooks, logger: logger)
    }

    private func relayAlerts(by sender: DestinationSender) async throws {
        try await relay.run(group: sender.destination.consumerGroup, receiver: "\(sender.destination)") {
            try await sender.send(event: $0.value)
        }
    }

    private func resendAlerts(by sender: DestinationSender) async {
        await every(ms: resendMs) {
            do { try await sender.resendFiringAlerts() } catch {
                if !Task.isCancelled {
                    logger.warning("firing alerts were not resent to \(sender.destination): \(error)")
                }
            }
        }
    }

    private func listDestinations() async throws {
        try await every(ms: ListedDestination.lifetimeMs / 3) {
            try await attempt(orLog: "the destinations could not be listed", logger) { () throws(ClientError) in
                try await store.list(destinations)
            }
        }
    }

    private func runTests(by sender: DestinationSender) async throws {
        let id = sender.destination.id
        try await every(ms: DestinationTest.pollMs) {
            try await attempt(orLog: "a test of a destination could not be run", logger) { () throws(ClientError) in
                guard try await store.claimTest(of: id) else { return }
                var result = DestinationTest(.delivered)
                do { try await sender.sendTest() } catch {
                    result = DestinationTest(error is DeliveryFailure ? .failed : .unknown, detail: "\(error)")
                }
                try await store.finishTest(of: id, with: result)
            }
        }
    }
}
