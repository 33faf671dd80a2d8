import ApplicationKit
import EnergyGuardRules
import Logging
import ServiceLifecycle
import StormoClient
import Synchronization
import Wire

/// Turns a broker's messages into readings, and acknowledges each batch once the cluster has stored its effects.
///
/// While the cluster is unreachable the subscriber reads nothing, so the backlog stays with the broker. A broker allows one
/// connection per session; further agents with the same session wait for its lock.
final class MQTTSubscriber<Cluster: ApplicationCluster>: Service {
    private let configuration: BrokerConfiguration
    private let library: Mosquitto
    private let zone: CivilZone
    private let store: DeviceStore<Cluster>
    private let leases: LeaseHolder<Cluster>
    private let publish: @Sendable ([Reading]) async throws -> Void
    private let logger: Logger
    private let status: Mutex<BrokerStatus>
    let counters = AgentCounters<MQTTCounter>()

    /// Creates a subscriber. `publish` returns once the readings are durable.
    init(
        _ configuration: BrokerConfiguration, library: Mosquitto, zone: CivilZone, cluster: Cluster, name: String,
        logger: Logger,
        publish: @escaping @Sendable ([Reading]) async throws -> Void
    ) {
        (self.configuration, self.library, self.zone, self.publish, self.logger) = (
            configuration, library, zone, publish, logger
        )
        store = DeviceStore(cluster: cluster, logger: logger)
        leases = LeaseHolder(cluster: cluster, owner: name, ttlMs: configuration.leaseMs)
        status = Mutex(BrokerStatus(url: configuration.url.description))
    }

    var statistics: [AgentStatistics.Statistic] {
        let isConnected = status.withLock { $0.connected }
        return counters.statistics(prefix: "mqtt") + [
            ("mqtt_connected", isConnected ? 1 : 0, "1 while the broker is connected.")
        ]
    }

    /// A name of bounded length for the broker and the client id.
    private var session: String { Hex.fixed(XXH64.hash(Array("\(configuration.url) \(configuration.clientID)".utf8))) }
    private var lock: String { "energy-mqtt-\(session)" }

    func run() async throws {
        try await untilEnded { [self] in
            while true {
                let lease = try await waitForLease()
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { try await self.keep(lease) }
                    group.addTask { try await self.stayConnected() }
                    defer { group.cancelAll() }
                    try await group.next()
                }
                status.withLock { $0.connected = false }
            }
        }
    }

    private func waitForLease() async throws -> HeldLease {
        var hasWaited = false
        while true {
            if let lease = try await patiently({ try await leases.acquire(lock) }) { return lease }
            if !hasWaited { logger.notice("standing by: another agent has this broker and client id") }
            hasWaited = true
            try await Task.sleep(for: .milliseconds(configuration.leaseMs / 12))
        }
    }

    /// Renews the lease and reports the status. Returns when another agent has taken over.
    private func keep(_ first: HeldLease) async throws {
        var lease = first
        do {
            while true {
                try await Task.sleep(for: .milliseconds(configuration.leaseMs / 6))
                // A lease that ran out while the cluster was unreachable is taken again without dropping the connection.
                let held = try await patiently { [lease] in
                    if let renewed = try await leases.renew(lease) { renewed } else { try await leases.acquire(lock) }
                }
                guard let held else { return }
                lease = held
                try await attempt(orLog: "the broker's status was not stored", logger) { () throws(ClientError) in
                    try await store.save(
                        status.withLock { $0 }, session: session, ttlMs: max(1_000, configuration.leaseMs))
                }
            }
        } catch {
            // The next agent need not wait for the lease to run out. A cancelled task could not send the request.
            await Task { [leases, lease] in await leases.release(lease) }.value
            throw error
        }
    }

    private func stayConnected() async throws {
        var backoff = Backoff(pauseMs: configuration.pausesMs)
        var assignments: (DeviceAssignments, Ballot?)?
        while true {
            // Another agent may have had the session since the last connection.
            var table = DeviceTable(states: try await patiently { try await store.states() }, zone: zone)
            do {
                let connection = try await BrokerConnection(configuration, library: library)
                report(problem: nil)
                let connectedMs = EnergyTime.nowMs()
                while true {
                    let messages = try await connection.acknowledgeAndReceive()
                    // A mapping applies to the next message of its script.
                    if messages.contains(where: { $0.topic.hasSuffix("SENSOR") }) {
                        assignments = try await patiently { [assignments] in
                            try await store.assignments(known: assignments)
                        }
                    }
                    for message in messages { add(message, mappings: assignments?.0.mappings, to: &table) }
                    try await commit(&table, &assignments)
                    // A broker that accepts the session and then drops it is not tried faster and faster.
                    if EnergyTime.nowMs() - connectedMs > configuration.pausesMs.upperBound {
                        backoff = Backoff(pauseMs: configuration.pausesMs)
                    }
                }
            } catch let error as BrokerError {
                counters.add(.connectionFailures)
                report(problem: error.description)
                try await commit(&table, &assignments)
                try await Task.sleep(for: .milliseconds(backoff.nextMs()))
            }
        }
    }

    private func add(_ message: BrokerMessage, mappings: [String: FieldMapping]?, to table: inout DeviceTable) {
        do throws(PayloadError) {
            counters.add(try table.add(message, mappings: mappings) ? .messages : .otherMessages)
        } catch {
            counters.add(.unreadableMessages)
            logger.debug("ignored a message", metadata: ["topic": "\(message.topic.prefix(200))", "error": "\(error)"])
        }
    }

    /// Makes everything durable that the table has taken in.
    private func commit(_ table: inout DeviceTable, _ known: inout (DeviceAssignments, Ballot?)?) async throws {
        table.closeDueReadings(nowMs: EnergyTime.nowMs())
        guard table.hasChanges else { return }
        let assignments = try await patiently { [known] in try await store.assignments(known: known) }
        known = assignments
        let changes = table.takeChanges(assignments: assignments.0, nowMs: EnergyTime.nowMs())
        if !changes.readings.isEmpty { try await publish(changes.readings) }
        try await patiently { try await store.save(changes.states, deleting: changes.evicted) }
        counters.add(.readings, UInt64(changes.readings.count))
        counters.add(.unassignedReadings, UInt64(changes.unassigned))
        counters.add(.invalidReadings, UInt64(changes.invalid))
        counters.add(.evictedDevices, UInt64(changes.evicted.count))
    }

    /// Sets the status, and logs it if it has changed.
    private func report(problem: String?) {
        let new = BrokerStatus(url: configuration.url.description, connected: problem == nil, problem: problem)
        let old = status.withLock { status in
            defer { status = new }
            return status
        }
        guard new != old else { return }
        guard let problem else { return logger.notice("connected to the broker", metadata: ["broker": "\(new.url)"]) }
        logger.warning(
            "no connection to the broker; retrying", metadata: ["broker": "\(new.url)", "error": "\(problem)"])
    }

    private func patiently<Value: Sendable>(_ operation: () async throws -> Value) async throws -> Value {
        try await untilReachable(pausesMs: 100...2_000, logger, operation)
    }
}

/// What an MQTT agent counts.
enum MQTTCounter: String, MetricCounter {
    case messages
    case otherMessages = "other_messages"
    case unreadableMessages = "unreadable_messages"
    case readings
    case unassignedReadings = "unassigned_readings"
    case invalidReadings = "invalid_readings"
    case evictedDevices = "evicted_devices"
    case connectionFailures = "connection_failures"

    var help: String {
        switch self {
        case .messages: "Messages of meters."
        case .otherMessages: "Messages that hold no values of a known kind of meter."
        case .unreadableMessages: "Messages that were too long or invalid JSON."
        case .readings: "Readings published."
        case .unassignedReadings: "Readings dropped because their device has no floor."
        case .invalidReadings: "Readings dropped because a sum was out of range."
        case .evictedDevices: "Unassigned devices that were removed from the list to make room."
        case .connectionFailures: "Connections to the broker that failed or were lost."
        }
    }
}
