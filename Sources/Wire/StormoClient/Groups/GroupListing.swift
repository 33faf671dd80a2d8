import Wire

/// Lists consumer groups and describes their lag. Positions in topics that no longer exist are skipped.
struct GroupListing: Sendable {
    let client: StormoClient

    /// A group's register for one partition.
    struct Position: Sendable {
        let key: Key
        let version: Ballot
        let group: String
        let partition: PartitionID
        let register: GroupRegister

        /// Nil for a register that another version wrote.
        init?(_ item: ScanItem) {
            guard let place = GroupRegister.parse(item.key), let value = VersionedValue(item.cell),
                let register = try? GroupRegister(value.value)
            else { return nil }
            (key, version, group, partition) = (item.key, value.version, place.group, place.partition)
            self.register = register
        }
    }

    /// A partition of a topic that a group reads, with the group's register if it has one.
    private struct Row: Sendable {
        let topic: String
        let id: PartitionID
        let info: PartitionInfo
        let register: GroupRegister?

        /// The first unread record, if the partition is known to have one.
        var firstUnread: LogSurvey.Place? {
            guard let log = info.extent, let offset = register?.offset, max(offset, log.firstOffset) < log.highWatermark
            else { return nil }
            return LogSurvey.Place(partition: id, offset: offset)
        }

        /// The primary's answer for the end of the log, derived from its extent.
        var end: OffsetAnswer? {
            info.extent.map {
                OffsetAnswer(
                    epoch: info.epoch, offset: $0.highWatermark, highWatermark: $0.highWatermark,
                    firstOffset: $0.firstOffset, appendedMs: 0)
            }
        }
    }

    /// The positions of one group, or of all.
    func positions(of name: String?) async throws(ClientError) -> [Position] {
        var found: [Position] = []
        try await client.forEachPage(prefix: GroupRegister.keyPrefix.description + (name.map { "\($0)/" } ?? "")) {
            found += $0.compactMap(Position.init).filter { name == nil || $0.group == name }
        }
        return found
    }

    /// See `StormoClient.groups(after:limit:)`.
    func page(after: String, limit: Int) async throws(ClientError) -> [GroupSummary] {
        let registers = NamedRegisters(client: client, base: GroupRegister.keyPrefix.bytes) {
            GroupRegister.parse($0)?.group
        }
        return try await registers.page(after: after, limit: limit, where: { _ in true }, load: summaries)
    }

    private func summaries(_ entries: [NamedRegisters.Entry]) async throws(ClientError) -> [GroupSummary] {
        let groups = entries.map { $0.items.compactMap(Position.init) }
        let existing = Set(
            try await TopicListing(client: client).named(groups.joined().map(\.register.topic)).map(\.id))
        let nowMs = client.router.nowMs
        return zip(entries, groups).compactMap { entry, positions in
            let registers = positions.filter { existing.contains($0.partition.topic) }.map(\.register)
            guard !registers.isEmpty else { return nil }
            return GroupSummary(
                name: entry.name, topics: Set(registers.map(\.topic)).sorted(),
                members: Set(registers.filter { $0.isHeld(atMs: nowMs) }.map(\.owner)).sorted())
        }
    }

    /// See `StormoClient.group`. Programs wait on its result, so it outlasts a failover, and each primary confirms its log's end.
    func state(of name: String) async throws(ClientError) -> GroupState? {
        try GroupDirectory.check(name)
        let positions = try await positions(of: name)
        let rows = Self.rows(
            positions, in: try await TopicListing(client: client).named(positions.map(\.register.topic)))
        guard !rows.isEmpty else { return nil }
        let found = await pipelined(rows, inFlightMax: ListingLimits.inFlightMax) { row in
            try? await client.router.find(
                row.topic, partition: row.id.index, row.register?.offset.map { .offset($0) } ?? .latest,
                incarnation: row.id.topic)
        }
        return state(of: name, rows, found, members: try await GroupMembers.living(in: name, client))
    }

    /// The groups of these positions, in the order of their names. Only a partition with unread records costs a request.
    func states(_ positions: [Position], in survey: LogSurvey) async throws(ClientError) -> [GroupState] {
        let groups = Dictionary(grouping: positions, by: \.group).mapValues { positions in
            Self.rows(positions, in: Set(positions.map(\.register.topic)).sorted().compactMap { survey[$0] })
        }.filter { !$0.value.isEmpty }
        guard !groups.isEmpty else { return [] }
        let members = try await GroupMembers.living(in: nil, client)
        let found = await survey.find(groups.values.joined().compactMap(\.firstUnread))
        return groups.sorted { $0.key < $1.key }.map { name, rows in
            let answers = rows.map { row in if let place = row.firstUnread { found[place] } else { row.end } }
            return state(of: name, rows, answers, members: members)
        }
    }

    /// A member rewrites its positions with each renewal of its lease, also while the topic is quiet.
    func idleMs(_ positions: [Position], in survey: LogSurvey) -> [String: UInt64] {
        let nowMs = client.router.nowMs
        let present = positions.filter { survey[$0.register.topic]?.id == $0.partition.topic }
        return Dictionary(
            present.map { ($0.group, nowMs - min(nowMs, $0.version.time.milliseconds)) }, uniquingKeysWith: min)
    }

    private static func rows(_ positions: [Position], in topics: [TopicInfo]) -> [Row] {
        let registers = Dictionary(positions.map { ($0.partition, $0.register) }) { first, _ in first }
        let read = Set(positions.map(\.partition.topic))
        return topics.filter { read.contains($0.id) }.flatMap { topic in
            topic.partitions.map { info in
                let id = PartitionID(topic: topic.id, index: info.index)
                return Row(topic: topic.name, id: id, info: info, register: registers[id])
            }
        }
    }

    private func state(of name: String, _ rows: [Row], _ found: [OffsetAnswer?], members: [Key: [String]]) -> GroupState
    {
        GroupState(
            name: name, partitions: zip(rows, found).map(partition),
            living: Set(rows.map(\.id.topic)).flatMap { members[GroupMembers.keyPrefix(name, $0)] ?? [] })
    }

    private func partition(_ row: Row, _ found: OffsetAnswer?) -> GroupPartition {
        let register = row.register
        let nowMs = client.router.nowMs
        var lag: GroupPartition.Lag?
        var lost: UInt64?
        if let found, let committed = register?.offset {
            // What retention has taken is not waited for any more.
            let next = max(committed, found.firstOffset)
            let records = found.highWatermark - min(next, found.highWatermark)
            lost = next - committed
            lag = .init(records: records, ms: records > 0 ? nowMs - min(nowMs, found.appendedMs) : 0)
        }
        let isHeld = register?.isHeld(atMs: nowMs) ?? false
        return GroupPartition(
            topic: row.topic, partition: row.id.index,
            holder: isHeld
                ? register.map { .init(member: $0.owner, leaseEndMs: client.timeOfDayMs(ofClusterMs: $0.leaseEndMs)) }
                : nil,
            token: register?.token ?? 0, committed: register?.offset, end: found?.highWatermark, lag: lag,
            lost: lost)
    }
}
