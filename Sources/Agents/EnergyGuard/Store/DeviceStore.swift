import ApplicationKit
import Logging
import StormoClient
import Wire

extension EnergyKeys {
    /// The ``DeviceAssignments``.
    static let deviceAssignments = Key("energy:devices")
    /// The prefix of each device's ``DeviceState``, which its id follows.
    static let devicesPrefix = "energy:device:"
    /// The prefix of each MQTT session's ``BrokerStatus``.
    static let brokersPrefix = "energy:broker:"
}

/// Whether an MQTT agent is connected. The names are stored.
struct BrokerStatus: Equatable, Sendable, Codable {
    var url: String
    var connected = false
    var problem: String?
}

/// The documents about MQTT devices in the cluster.
struct DeviceStore<Cluster: ApplicationCluster>: Sendable {
    private struct Document<Content: Codable & Sendable>: Codable, StoredDocument {
        private var version = 1
        let content: Content

        init(_ content: Content) { self.content = content }
    }

    let cluster: Cluster
    let logger: Logger

    private var store: DocumentStore { DocumentStore(cluster: cluster, logger: logger) }
    private static var inFlightMax: Int { 64 }

    /// Reads the assignments. `known` saves decoding them again while their version is the same.
    /// - Throws: ``DocumentError`` if they cannot be read, since taking that for no assignments would drop readings.
    func assignments(known: (DeviceAssignments, Ballot?)? = nil) async throws -> (DeviceAssignments, Ballot?) {
        let stored = try await cluster.get(EnergyKeys.deviceAssignments, consistency: .quorum)
        if let known, known.1 == stored?.version { return known }
        return (try Self.assignments(in: stored), stored?.version)
    }

    /// Assigns a device to a floor, or with nil ends its assignment. It applies to every reading that is completed afterwards.
    /// - Throws: ``DeviceAssignments/Refusal``, ``DocumentError`` or the client's error.
    func assign(_ device: String, to floor: Int?, mapping: FieldMapping? = nil) async throws {
        let key = EnergyKeys.deviceAssignments
        let failure = try await store.change { change throws(ClientError) -> (any Error)? in
            let stored = try await change.value(at: key)
            do {
                var assignments = try Self.assignments(in: stored)
                try assignments.assign(device, to: floor)
                if let mapping { try assignments.setMapping(mapping, of: device) }
                try change.set(Document(assignments), at: key)
                return nil
            } catch { return error }
        }.result
        if let failure { throw failure }
    }

    /// The state of every device by its id.
    func states() async throws(ClientError) -> [String: DeviceState] { try await documents(EnergyKeys.devicesPrefix) }

    /// Stores and deletes states. Repeating the call changes nothing.
    func save(_ states: [String: DeviceState], deleting deleted: [String] = []) async throws(ClientError) {
        let devices = Array(states.keys) + deleted
        _ = try await pipelined(devices, inFlightMax: Self.inFlightMax) { device throws(ClientError) in
            let key = Key(EnergyKeys.devicesPrefix + device)
            if let state = states[device] { return try await store.overwrite(key, with: Document(state)) }
            try await cluster.delete(key, if: .none)
        }
    }

    /// The status of every running agent's session, in the order of the sessions' names.
    func brokers() async throws(ClientError) -> [BrokerStatus] {
        let statuses: [String: BrokerStatus] = try await documents(EnergyKeys.brokersPrefix)
        return statuses.sorted { $0.key < $1.key }.map(\.value)
    }

    /// Stores a session's status, which expires with its agent.
    func save(_ status: BrokerStatus, session: String, ttlMs: UInt64) async throws(ClientError) {
        try await store.overwrite(Key(EnergyKeys.brokersPrefix + session), with: Document(status), ttlMs: ttlMs)
    }

    private static func assignments(in stored: VersionedValue?) throws(DocumentError) -> DeviceAssignments {
        guard let stored else { return DeviceAssignments() }
        return try Document<DeviceAssignments>.decode(stored.value, at: EnergyKeys.deviceAssignments).content
    }

    /// The readable documents under a prefix, by the rest of their keys.
    private func documents<Content: Codable & Sendable>(_ prefix: String) async throws(ClientError) -> [String: Content]
    {
        var documents: [String: Content] = [:]
        try await store.forEach(Document<Content>.self, in: KeyPages(cluster, prefix: prefix)) { key, document in
            documents[String(decoding: key.bytes.dropFirst(prefix.utf8.count), as: UTF8.self)] = document.content
            return true
        }
        return documents
    }
}
