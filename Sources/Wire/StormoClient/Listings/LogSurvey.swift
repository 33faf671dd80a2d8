import Wire

/// Topics with what their primaries say about the logs. The nodes are asked side by side. A late node costs one wait, is not asked
/// again, and leaves its partitions unknown.
struct LogSurvey: Sendable {
    /// A record whose age is wanted.
    struct Place: Hashable, Sendable {
        let partition: PartitionID
        let offset: Offset
    }

    private(set) var topics: [TopicInfo]
    /// The nodes that did not answer. A partition of theirs that has no extent may well be served.
    private(set) var lateNodes: Set<NodeID> = []
    private var primaries: [PartitionID: NodeID] = [:]
    private let indices: [String: Int]
    private let engine: RouterEngine

    init(_ topics: [TopicInfo], client: StormoClient) async { await self.init(topics, engine: client.router.engine) }

    /// Asks every replica, because the primary may have changed since the topics were read.
    init(_ topics: [TopicInfo], engine: RouterEngine) async {
        (self.topics, self.engine) = (topics, engine)
        indices = Dictionary(topics.enumerated().map { ($1.name, $0) }) { first, _ in first }
        var held: [NodeID: [PartitionID]] = [:]
        for topic in topics {
            for partition in topic.partitions {
                let id = PartitionID(topic: topic.id, index: partition.index)
                for node in partition.replicas { held[node, default: []].append(id) }
            }
        }
        let requests = Array(held)
        let reports = await pipelined(requests, inFlightMax: requests.count) { request in
            try? await Self.logs(of: request.value, at: request.key, engine)
        }
        var newest: [PartitionID: ServedLog] = [:]
        for (node, logs) in zip(requests.map(\.key), reports) {
            if logs == nil { lateNodes.insert(node) }
            for log in logs ?? [] where log.epoch >= newest[log.partition]?.epoch ?? 0 {
                (newest[log.partition], primaries[log.partition]) = (log, node)
            }
        }
        for (index, topic) in topics.enumerated() {
            self.topics[index].partitions = topic.partitions.map { stored in
                let id = PartitionID(topic: topic.id, index: stored.index)
                var partition = stored
                partition.extent = nil
                if let log = newest[id], let node = primaries[id], log.epoch >= stored.epoch {
                    (partition.epoch, partition.primary, partition.extent) = (log.epoch, node, log.extent)
                }
                return partition
            }
        }
    }

    subscript(name: String) -> TopicInfo? { indices[name].map { topics[$0] } }

    /// Looks records up at their primaries. A place whose primary refuses or is late has no entry.
    func find(_ places: [Place]) async -> [Place: OffsetAnswer] {
        let requests = Array(Dictionary(grouping: Set(places)) { primaries[$0.partition] ?? NodeID.none })
        let found = await pipelined(requests, inFlightMax: requests.count) { await find($0.value, at: $0.key) }
        return found.reduce(into: [:]) { $0.merge($1) { first, _ in first } }
    }

    private func find(_ places: [Place], at node: NodeID) async -> [Place: OffsetAnswer] {
        var found: [Place: OffsetAnswer] = [:]
        let engine = engine
        for start in stride(from: 0, to: places.count, by: ListingLimits.inFlightMax) {
            let batch = Array(places[start...].prefix(ListingLimits.inFlightMax))
            let answers = try? await pipelined(batch, inFlightMax: batch.count) {
                place throws(ClientError) -> Message? in
                let request = OffsetRequest(partition: place.partition, query: .offset(place.offset))
                do throws(ClientError) { return try await Self.ask(.offsetRequest(request), at: node, engine) } catch {
                    // A refusal concerns only its own partition.
                    if error.isOutage { throw error }
                    return nil
                }
            }
            guard let answers else { break }
            for case (let place, .offsetAnswer(let answer)?) in zip(batch, answers) { found[place] = answer }
        }
        return found
    }

    private static func logs(of ids: [PartitionID], at node: NodeID, _ engine: RouterEngine) async throws(ClientError)
        -> [ServedLog]
    {
        var logs: [ServedLog] = []
        for start in stride(from: 0, to: ids.count, by: ListingLimits.extentsMax) {
            let request = ExtentsRequest(partitions: Array(ids[start...].prefix(ListingLimits.extentsMax)))
            guard case .extents(let answer) = try await ask(.extentsRequest(request), at: node, engine) else {
                throw Router.unexpectedAnswer
            }
            logs += answer.logs
        }
        return logs
    }

    private static func ask(_ request: Message, at node: NodeID, _ engine: RouterEngine) async throws(ClientError)
        -> Message
    {
        let waitMs = ListingLimits.extraWaitMs(engine.configuration.operationTimeoutMs)
        return try await engine.send(request, to: .primary(node), safety: .repeatable, waitMs: waitMs)
    }
}
