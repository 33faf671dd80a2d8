import Wire

/// Reads which topics exist and where their partitions are. `LogSurvey` adds what only the primaries know.
struct TopicListing: Sendable {
    let client: StormoClient

    /// All topics in the order of their names.
    func all() async throws(ClientError) -> [TopicInfo] {
        let registers = try await client.scanFirst(.max, prefix: TopicRegister.keyPrefix)
            .compactMap { VersionedValue($0.cell).flatMap { TopicRegister($0.value) } }
        guard !registers.isEmpty else { return [] }
        var partitions: [TopicID: [PartitionInfo]] = [:]
        try await client.forEachPage(prefix: SystemKeys.partition.key().description) { items in
            for item in items {
                guard let id = PartitionConfiguration.partition(of: item.key),
                    let configuration = PartitionConfiguration(in: item.cell)
                else { continue }
                partitions[id.topic, default: []].append(configuration.info(index: id.index))
            }
        }
        let topics = registers.map {
            TopicInfo(name: $0.name, id: $0.id, configuration: $0.configuration, partitions: partitions[$0.id] ?? [])
        }
        promptElections(in: topics)
        return topics
    }

    /// The first topics that follow `after` and whose names pass `isIncluded`.
    func page(after: String, limit: Int, where isIncluded: (String) -> Bool) async throws(ClientError) -> [TopicInfo] {
        let base = TopicRegister.keyPrefix
        let names = NamedRegisters(client: client, base: base, hasSuffixes: false, keysOnly: true) {
            String(decoding: $0.bytes.dropFirst(base.count), as: UTF8.self)
        }
        return try await names.page(after: after, limit: limit, where: isIncluded) { entries throws(ClientError) in
            try await named(entries.map(\.name))
        }
    }

    /// Those of the named topics that exist, each once and in the order of their names.
    func named(_ names: [String]) async throws(ClientError) -> [TopicInfo] {
        try await pipelined(Set(names).filter(TopicInfo.isName).sorted(), inFlightMax: ListingLimits.inFlightMax) {
            name throws(ClientError) in
            try await TopicDirectory.describe(name, client.router.engine)
        }.compactMap(\.self)
    }

    /// A node that describes a topic also calls on the replicas that should lead its partitions.
    private func promptElections(in topics: [TopicInfo]) {
        let living = Set((client.cluster?.members ?? []).filter { $0.state == .alive }.map(\.identity.id))
        let waiting = topics.filter { $0.partitions.contains { $0.epoch == 0 || !living.contains($0.primary) } }
        for topic in waiting.shuffled().prefix(ListingLimits.promptedTopicsMax) {
            Task { try? await client.router.topicDirectory.askedNow(topic.name) }
        }
    }
}
