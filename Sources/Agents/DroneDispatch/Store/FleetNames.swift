package import ApplicationKit
package import StormoClient
package import Wire

/// Where the fleet keeps its documents and publishes its events.
package enum FleetNames {
    /// Topic: a delivery was ordered. Key: the delivery's id. Value: the delivery.
    package static let deliveryRequests = "delivery_requests"
    /// Topic: the city changed, or one of its areas began or ended. Value: `{"at"}`.
    package static let cityUpdates = "city_updates"
    /// Topic: a drone's document changed. Key: the drone's id. Value: the drone.
    package static let droneUpdates = "drone_updates"
    /// Topic: a delivery changed after its order. Key: the delivery's id. Value: the delivery.
    package static let deliveryStatus = "delivery_status"
    /// Topic: every change of a delivery, in order. Key: the delivery's id. Value: the body of its webhooks.
    package static let deliveryEvents = "delivery_events"
    /// Topic: an alert about a drone was raised or cleared. Key: the drone's id. Value: an ``AlertDocument``.
    package static let fleetAlerts = "fleet_alerts"
    /// Topic: the whole fleet every few seconds. Value: a ``FleetSnapshot``, or what a vehicle reports late.
    package static let fleetHistory = "fleet_history"

    /// The topics as whoever comes first makes them. Positions are good for an hour; what was ordered and done is kept as long as
    /// the cluster keeps topics.
    package static let topics: [(name: String, configuration: TopicConfiguration)] = [
        (cityUpdates, TopicConfiguration(partitions: 1, retentionMs: 3_600_000)),
        (deliveryRequests, TopicConfiguration()),
        (deliveryStatus, TopicConfiguration()),
        (deliveryEvents, TopicConfiguration()),
        (fleetAlerts, TopicConfiguration(partitions: 1)),
        (droneUpdates, TopicConfiguration(retentionMs: 3_600_000)),
        (fleetHistory, TopicConfiguration(partitions: 1, retentionMs: 7_200_000)),
    ]

    /// What every drone's key begins with.
    package static let dronePrefix = "drone:"
    /// What every delivery's key begins with.
    package static let deliveryPrefix = "delivery:"
    /// What the keys that remember idempotency keys begin with.
    package static let idempotencyPrefix = "delivery_request:"
    /// What the keys by which simulator processes know of each other begin with.
    package static let simulatorPrefix = "drone_sim:"

    /// The prefix of the keys that hold the areas of a large city.
    package static let cityPartPrefix = "city_part:"

    /// The city.
    package static let zonesConfig = Key("zones_config")
    /// The wind that an operator has set.
    static let wind = Key("fleet_wind")
    /// The command that has stopped the whole fleet.
    static let stop = Key("fleet_stop")
    /// The ids of the registered drones; nothing here reads it but the registration itself.
    package static let dronesIndex = Key("drones_index")
    /// The newest deliveries' ids; nothing here reads it.
    package static let deliveriesIndex = Key("deliveries_index")
    /// The ``OrderCheckpoint``.
    static let openDeliveries = Key("deliveries_open")
    /// How far the playback of recorded orders is.
    package static let orderReplay = Key("order_replay")
    /// The lock of the dispatcher that decides.
    package static let dispatcherLock = "drone-dispatcher"

    /// The key of a drone.
    package static func drone(_ id: String) -> Key { Key(dronePrefix + id) }
    /// The key of a delivery.
    package static func delivery(_ id: String) -> Key { Key(deliveryPrefix + id) }
    /// The key that remembers an idempotency key.
    package static func idempotency(_ key: String) -> Key { Key(idempotencyPrefix + key) }
    /// The lock of one share of the fleet.
    package static func simulatorLock(slot: Int) -> String { "drone-sim-\(slot)" }
}

extension ApplicationCluster {
    /// Makes the topics of the fleet that do not exist.
    package func ensureFleetTopics() async throws(ClientError) {
        for topic in FleetNames.topics { try await ensureTopic(topic.name, topic.configuration) }
    }
}
