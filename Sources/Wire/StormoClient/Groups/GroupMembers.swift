import Logging
import NIOCore
import Wire

/// The members of a group that read one life of a topic: each keeps a key with a time to live, so that one that dies is
/// missed when that is over.
struct GroupMembers: Sendable {
    private let client: StormoClient
    private let group: String
    private let topic: TopicID
    private let owner: String
    private var writtenAt: NIODeadline?

    /// A member by its name, which no other has.
    init(client: StormoClient, group: String, topic: TopicID, owner: String) {
        self.client = client
        self.group = group
        self.topic = topic
        self.owner = owner
    }

    // By a digest of the name: with the group's the name itself could be longer than a key may be.
    private func key(of member: String) -> Key {
        let digest = Hex.fixed(XXH64.hash(Array(member.utf8)))
        return Key(Self.keyPrefix(group, topic).bytes + Array(digest.utf8))
    }

    /// What the keys of a group's members begin with; their values are the names.
    static func keyPrefix(_ group: String, _ topic: TopicID) -> Key {
        SystemKeys.groupMember.key("\(group)/\(topic)/")
    }

    /// Says that this member is alive, when that is due, and says who else is. Throws when the cluster is away: then
    /// nothing new is known.
    mutating func meet() async throws(ClientError) -> [String] {
        let lengthMs = client.configuration.sessionLeaseMs
        let now = NIODeadline.now()
        if writtenAt.map({ now >= $0 + .milliseconds(Int64(lengthMs / 3)) }) ?? true {
            try await client.put(key(of: owner), Array(owner.utf8), ttlMs: lengthMs)
            writtenAt = now
        }
        let others = try await Self.living(in: group, of: topic, client)
        return others.contains(owner) ? others : others + [owner]
    }

    /// The living members of a group that read a topic.
    static func living(
        in group: String, of topic: TopicID, _ client: StormoClient
    ) async throws(ClientError) -> [String] {
        let start = keyPrefix(group, topic)
        let items = try await client.scanFirst(.max, prefix: start.bytes)
        return items.compactMap { item -> String? in
            guard case .value(let name) = item.cell.content else { return nil }
            return String(decoding: name, as: UTF8.self)
        }
    }

    /// The living members of one group or of all, by the `keyPrefix` of their group and topic.
    static func living(in group: String?, _ client: StormoClient) async throws(ClientError) -> [Key: [String]] {
        var members: [Key: [String]] = [:]
        let prefix = SystemKeys.groupMember.key(group.map { "\($0)/" } ?? "")
        try await client.forEachPage(prefix: prefix.description) { items in
            for item in items {
                guard case .value(let name) = item.cell.content,
                    let end = item.key.bytes.lastIndex(of: UInt8(ascii: "/"))
                else { continue }
                members[Key(Array(item.key.bytes[...end])), default: []].append(String(decoding: name, as: UTF8.self))
            }
        }
        return members
    }

    /// Who holds which partition at this moment.
    func owners(partitions: UInt32) async throws(ClientError) -> [UInt32: String] {
        var owners: [UInt32: String] = [:]
        let start = GroupRegister.key(group: group, topic: topic)
        for item in try await client.scanFirst(WireLimits.partitionsMax, prefix: start.bytes) {
            guard let (_, partition) = GroupRegister.parse(item.key) else { continue }
            owners[partition.index] = holder(in: VersionedValue(item.cell))
        }
        return owners
    }

    private func holder(in stored: VersionedValue?) -> String? {
        stored.flatMap { try? GroupRegister($0.value) }.flatMap {
            $0.isHeld(atMs: client.router.nowMs) ? $0.owner : nil
        }
    }

    /// The living members, and who holds which partition. While no scan finds a quorum, the holders stand for the members: each keeps
    /// its partitions, and they share the free ones.
    mutating func survey(partitions: UInt32) async throws(ClientError) -> (living: [String], owners: [UInt32: String]) {
        do throws(ClientError) {
            let living = try await meet()
            let owners = try await owners(partitions: partitions)
            return (living, owners)
        } catch {
            guard error.lacksQuorum, client.mayLoseKeysInPart else { throw error }
            let keys = (0..<partitions).map {
                GroupRegister.key(group: group, partition: PartitionID(topic: topic, index: $0))
            }
            let results = await client.getEach(keys)
            guard results.contains(where: { if case .success = $0 { true } else { false } }) else { throw error }
            var owners: [UInt32: String] = [:]
            for (index, result) in zip(UInt32(0)..., results) { owners[index] = holder(in: try? result.get()) }
            return (Array(Set(owners.values).union([owner])), owners)
        }
    }

    /// Leaves at once instead of being missed.
    func leave() async { _ = try? await client.delete(key(of: owner)) }

    /// Has members leave that have ended without doing so.
    func remove(_ members: Set<String>) async throws(ClientError) {
        for member in members { try await client.delete(key(of: member)) }
    }
}
