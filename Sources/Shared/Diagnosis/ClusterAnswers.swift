package import StormoClient
package import Wire

/// What the nodes of a cluster answer when somebody wants to know how they are.
package struct ClusterAnswers: Sendable {
    /// A node that others have not heard for longer is not counted on, in milliseconds: nodes speak several times a second.
    static let silentMsMax: UInt64 = 2_000

    /// The cluster as one node sees it.
    package var cluster: ClusterState
    /// The statistics of every member of the ring, or why it did not give them.
    package var statistics: [NodeReport] = []
    /// How the nodes that answer find each other.
    package var peers: [NodeID: PeerReport] = [:]
    /// Members that the others call dead and that answer from here: nobody should replace one for a firewall.
    package var reachedFromHere: Set<NodeID> = []
    /// For each of those, the nodes that it is connected to, and itself. In a split network that is its side.
    package var farSides: [NodeID: Set<NodeID>] = [:]
    /// What runs on the nodes that answer.
    package var about: [NodeID: About] = [:]
    /// The features of members and connected processes; nil when they were not asked for.
    package var features: ClusterFeatures?
    /// All topics, or why they are not known.
    package var topics: Result<[TopicInfo], ClientError> = .success([])
    /// What is known of the topics if `topics` has failed for lack of a quorum.
    package var survivingTopics: SurvivingTopics?
    /// All work queues; nil when they are not known.
    package var queues: [QueueInfo]? = []
    /// All consumer groups, if they were asked for; nil when they are not known.
    package var groups: [GroupState]? = []
    /// See `ClusterContents.groupsIdleMs`.
    package var groupsIdleMs: [String: UInt64] = [:]
    /// The nodes that did not report on their partitions in time.
    package var lateNodes: Set<NodeID> = []
    /// The backup whose restore has not ended; nil when there is none, or when that is not known.
    package var unfinishedRestore: String?
    /// The topics whose own restore has not ended, as far as that is known.
    package var topicsBeingRestored: [String] = []
    /// Nil when it could not be read.
    package var backups: BackupStatus?

    /// Answers put together by hand.
    package init(cluster: ClusterState) { self.cluster = cluster }

    /// Asks all nodes at the same time.
    package init(from client: StormoClient, includesGroups: Bool = false) async throws(ClientError) {
        guard let cluster = client.cluster else { throw .unreachable("no node has answered yet") }
        self.cluster = cluster
        // Without a ring nobody has anything to say of keys and topics.
        guard cluster.ring != nil else { return }
        let statistics = SideTask { await client.statisticsOfNodes() }
        let peers = SideTask { await Self.peers(client, cluster.dataNodes.filter { cluster.state(of: $0) == .alive }) }
        let listed = SideTask { await ClusterContents(from: client, includesGroups: includesGroups) }
        let restore = SideTask { try? await UnfinishedRestore.backup(in: client) }
        let restoredTopics = SideTask { try? await client.topicsBeingRestored() }
        let backups = SideTask { try? await BackupStatus(from: client) }
        let about = SideTask {
            await client.fromNodes { client, node throws(ClientError) in try await client.about(node) }
        }
        let features = SideTask { await client.features() }
        self.statistics = await statistics.value
        // A moment without an answer makes a member suspect. One that has answered meanwhile lives.
        let heard = Set(self.statistics.filter { (try? $0.statistics.get()) != nil }.map(\.member.id))
        for index in cluster.members.indices where cluster.members[index].state == .suspect {
            if heard.contains(cluster.members[index].identity.id) { self.cluster.members[index].state = .alive }
        }
        self.peers = await peers.value
        let contents = await listed.value
        (topics, queues, groups, lateNodes) = (contents.topics, contents.queues, contents.groups, contents.lateNodes)
        (groupsIdleMs, survivingTopics) = (contents.groupsIdleMs, contents.survivingTopics)
        unfinishedRestore = await restore.value
        topicsBeingRestored = await restoredTopics.value ?? []
        self.backups = await backups.value
        self.about = await about.value
        self.features = await features.value
        let answering = await client.answeringNodes()
        reachedFromHere = Set(
            cluster.members.filter { $0.state == .dead && answering.contains($0.identity.id) }.map(\.identity.id))
        for (node, report) in await Self.peers(client, Array(reachedFromHere)) {
            let connected = report.peers.filter { $0.failure == nil && $0.silentMs < Self.silentMsMax }
            farSides[node] = Set(connected.map(\.node) + [node])
        }
    }

    /// Asks all nodes, and once more after a second, at most so often, while all that is wrong ends by itself: a moment in which a node
    /// was slow is nothing to wake anybody for.
    package static func settled(from client: StormoClient, retries: Int) async throws(ClientError) -> ClusterAnswers {
        try await settled(retries: retries) { () throws(ClientError) in try await ClusterAnswers(from: client) }
    }

    /// The same with answers from `ask`.
    package static func settled<Failure>(retries: Int, _ ask: () async throws(Failure) -> ClusterAnswers)
        async throws(Failure) -> ClusterAnswers
    {
        var answers = try await ask()
        for _ in 0..<retries {
            let problems = ClusterDiagnosis(answers).problems
            guard !problems.isEmpty, problems.allSatisfy(\.isPassing) else { break }
            try? await Task.sleep(for: .seconds(1))
            answers = try await ask()
        }
        return answers
    }

    /// Whether the partition's primary may be serving it, but did not say so in time.
    package func isUnknown(_ partition: PartitionInfo) -> Bool {
        partition.extent == nil && lateNodes.contains(partition.primary)
            && [.alive, .suspect].contains(cluster.state(of: partition.primary))
    }

    /// The nodes that returned their statistics, in the order of their labels.
    var reportingNodes: [(name: String, statistics: NodeStatistics)] {
        let labels = NodeLabels(cluster.ringMembers)
        return statistics.compactMap { report in
            (try? report.statistics.get()).map { (name: labels[report.member.id], statistics: $0) }
        }.sorted { $0.name < $1.name }
    }

    /// Returns 0 if the node does not report the statistic.
    package func statistic(_ statistic: Statistic, of node: NodeID) -> UInt64 {
        statistics.first { $0.member.id == node }.flatMap { try? $0.statistics.get()[statistic] } ?? 0
    }

    private static func peers(_ client: StormoClient, _ nodes: [NodeID]) async -> [NodeID: PeerReport] {
        await withTaskGroup(of: (NodeID, PeerReport?).self) { group in
            for node in nodes {
                group.addTask {
                    let report = try? await client.peers(of: node)
                    return (node, report)
                }
            }
            var found: [NodeID: PeerReport] = [:]
            for await (node, report) in group { found[node] = report }
            return found
        }
    }
}
