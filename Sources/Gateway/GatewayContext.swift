package import Logging
package import StormoClient

/// What a gateway offers to the applications on it.
package final class GatewayContext: Sendable {
    /// How it is configured.
    package let configuration: GatewayConfiguration
    /// The cluster. The client must be running; it is the caller's.
    package let client: StormoClient
    /// Where the gateway logs.
    package let logger: Logger
    /// The requests that wait for something (`wait_ms`). A handler holds a slot while it waits, so that one client's waiting requests
    /// cannot fill `requestsInFlightMax`.
    package let waits: ClientSlots
    let metrics = GatewayMetrics()
    let memory: GatewayMemory
    let attendance: AttendanceDesk
    let keyWaits: KeyWaits
    let feeds: LiveFeeds
    let watches: WatchFeeds
    /// Set when the gateway shuts down and takes no new work.
    let draining = StreamEnd()

    /// Whether the gateway is about to end: what waits for news is answered.
    package var isDraining: Bool { draining.isSet }

    /// A context; nothing is opened.
    package init(configuration: GatewayConfiguration, client: StormoClient, logger: Logger) {
        self.configuration = configuration
        self.client = client
        self.logger = logger
        attendance = AttendanceDesk(client: client, gateway: configuration.name)
        let limits = configuration.limits
        keyWaits = KeyWaits(clientPercent: limits.clientSharePercent)
        memory = GatewayMemory(limits) { [metrics] in metrics.count(.memoryRefusals) }
        feeds = LiveFeeds(
            client: client, limits: limits, metrics: metrics, memory: memory, draining: draining, logger: logger)
        watches = WatchFeeds(feeds)
        waits = ClientSlots(
            "waiting requests", capacity: limits.requestsInFlightMax, clientPercent: limits.clientSharePercent
        ) { [metrics] in metrics.count(.requestsShed) }
    }

    /// Throws 403 for the audit topic, which only gateways write. Call it for every topic that a request makes the gateway publish to.
    package func refuseWrite(toTopic topic: String) throws(Problem) {
        guard topic == configuration.auditTopic else { return }
        throw .forbidden("\(topic) is the audit topic, which only gateways write")
    }

    /// A stream of the events in some topics. The gateway follows them while it has clients. List it in a ``GatewayExtension``
    /// for its metrics.
    /// - Parameters:
    ///   - name: names it in logs and metrics.
    ///   - makeTopics: makes those of the topics that do not exist yet.
    package func stream(
        _ name: String, of sources: [StreamSource],
        makeTopics: @escaping @Sendable () async throws(ClientError) -> Void
    ) -> StreamFeed {
        StreamFeed(name: name, sources: sources, feeds: feeds, makeTopics: makeTopics)
    }
}
