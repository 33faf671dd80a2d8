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
    private struct Document<Content: Codable>: Codable {
        let version: Int
        let content: Content

        init(_ content: Content) { (version, self.content) = (1, content) }

        init(from decoder: any Decoder) throws {
            let container = try decoder.container(keyedBy: CodingKeys.self)
            version = try container.decode(Int.self, forKey: .version)
            guard version == 1 else {
                throw DecodingError.dataCorruptedError(
                    forKey: .version, in: container, debugDescription: "expected version 1, found \(version)")
            }
            content = try container.decode(Content.self, forKey: .content)
        }
    }

    let cluster: Cluster
    let logger: Logger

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
    func assign(_ device: String, to floor: Int?) async throws {
        var failure: (any Error)?
        try await cluster.update(EnergyKeys.deviceAssignments) { stored in
            do {
                var assignments = try Self.assignments(in: stored)
                try assignments.assign(device, to: floor)
                return .set(StoredJSON.encode(Document(assignments)))
            } catch {
                failure = error
                return .keep
            }
        }
        if let failure { throw failure }
    }

    /// The state of every device by its id.
    func states() async throws(ClientError) -> [String: DeviceState] { try await documents(EnergyKeys.devicesPrefix) }

    /// Stores and deletes states. Repeating the call changes nothing.
    func save(_ states: [String: DeviceState], deleting deleted: [String] = []) async throws(ClientError) {
        let devices = Array(states.keys) + deleted
        _ = try await pipelined(devices, inFlightMax: Self.inFlightMax) { device throws(ClientError) -> WriteAnswer in
            let key = Key(EnergyKeys.devicesPrefix + device)
            guard let state = states[device] else { return try await cluster.delete(key, if: .none) }
            return try await cluster.put(key, StoredJSON.encode(Document(state)), ttlMs: nil, consistency: .quorum)
        }
    }

    /// The status of every running agent's session, in the order of the sessions' names.
    func brokers() async throws(ClientError) -> [BrokerStatus] {
        let statuses: [String: BrokerStatus] = try await documents(EnergyKeys.brokersPrefix)
        return statuses.sorted { $0.key < $1.key }.map(\.value)
    }

    /// Stores a session's status, which expires with its agent.
    func save(_ status: BrokerStatus, session: String, ttlMs: UInt64) async throws(ClientError) {
        let value = StoredJSON.encode(Document(status))
        try await cluster.put(Key(EnergyKeys.brokersPrefix + session), value, ttlMs: ttlMs, consistency: .quorum)
    }

    private static func assignments(in stored: VersionedValue?) throws(DocumentError) -> DeviceAssignments {
        guard let stored else { return DeviceAssignments() }
        let key = EnergyKeys.deviceAssignments.description
        return try StoredJSON.decode(Document<DeviceAssignments>.self, from: stored.value, key: key).content
    }

    /// The readable documents under a prefix, by the rest of their keys.
    private func documents<Content: Codable>(_ prefix: String) async throws(ClientError) -> [String: Content] {
        var documents: [String: Content] = [:]
        var after: [UInt8]? = []
        while let from = after {
            let page = try await cluster.scan(
                prefix: Array(prefix.utf8), after: from, limit: WireLimits.scanItemsMax, keysOnly: false,
                isDescending: false)
            for item in page.items {
                guard let value = VersionedValue(item.cell)?.value else { continue }
                let name = String(decoding: item.key.bytes.dropFirst(prefix.utf8.count), as: UTF8.self)
                do throws(DocumentError) {
                    documents[name] = try StoredJSON.decode(Document<Content>.self, from: value, key: prefix + name)
                        .content
                } catch {
                    logger.warning("skipped a stored document", metadata: ["error": "\(error)"])
                }
            }
            after = page.resumeAfter
        }
        return documents
    }
}
